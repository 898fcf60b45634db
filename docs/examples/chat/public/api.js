// SPDX-License-Identifier: LGPL-2.1-or-later
// Calls the back end of the chat, and shows what goes wrong.

export async function call(name, body) {
  const response = await fetch(`/api/${name}`, { method: 'POST', body });
  const { ok, status } = response;
  if (!ok) throw Object.assign(new Error(`${name} failed with the status ${status}`), { status });
  return response.json();
}

export function complain(error) {
  document.querySelector('#error').textContent = `Please reload the page: ${error.message}`;
}
