// SPDX-License-Identifier: LGPL-2.1-or-later
// Debian 12 has Node.js 18, which lacks these parts of version 20 that undici uses.
import { Buffer, File } from 'node:buffer';

globalThis.File ??= File;
String.prototype.toWellFormed ??= function () {
  return Buffer.from(String(this)).toString();
};
