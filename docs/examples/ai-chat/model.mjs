// SPDX-License-Identifier: LGPL-2.1-or-later
// A stand-in for your provider's model, which counts up to the number in the last message.
import { setTimeout } from 'node:timers/promises';
import { MockLanguageModelV4 } from 'ai/test';

/** Each line has ten numbers, and every second line is indented. */
function token(number) {
  if (number % 10 !== 0) return `${number} `;
  return number % 20 === 0 ? `${number}\n` : `${number}\n    `;
}

async function* generate({ prompt, abortSignal }) {
  const count = Number(prompt.at(-1).content[0].text.match(/\d+/)?.[0] ?? 500);
  yield { type: 'text-start', id: 'text' };
  for (let number = 1; number <= count; number++) {
    await setTimeout(20, null, { signal: abortSignal });
    yield { type: 'text-delta', id: 'text', delta: token(number) };
  }
  yield { type: 'text-end', id: 'text' };
  const usage = { inputTokens: {}, outputTokens: {} };
  yield { type: 'finish', finishReason: { unified: 'stop' }, usage };
}

export const model = new MockLanguageModelV4({
  async doStream(options) {
    const parts = generate(options);
    async function pull(controller) {
      const { done, value } = await parts.next();
      if (done) controller.close();
      else controller.enqueue(value);
    }
    return { stream: new ReadableStream({ pull }) };
  },
});
