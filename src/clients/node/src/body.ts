// SPDX-License-Identifier: LGPL-2.1-or-later
import { ERROR_PAGE_MAX } from './browser.js';
import { HeadwayError } from './errors.js';

const ANSWER_BYTES_MAX = 256 << 20;
const EMPTY: Buffer = Buffer.alloc(0);

/**
 * Collects the body of an answer up to its limit. It copies the pieces into one buffer, because a
 * list of tiny pieces would take many times their size.
 */
export class Body {
  readonly #status: number;
  readonly #limit: number;
  #bytes = EMPTY;
  #length = 0;
  #isCut = false;

  constructor(status: number) {
    this.#status = status;
    this.#limit = status < 300 ? ANSWER_BYTES_MAX : ERROR_PAGE_MAX;
  }

  /** Returns false if the body is above the limit. The caller then closes the connection. */
  add(piece: Buffer): boolean {
    const length = Math.min(this.#length + piece.length, this.#limit);
    this.#isCut ||= length < this.#length + piece.length;
    if (this.#length === 0) this.#bytes = piece;
    else {
      if (length > this.#bytes.length) {
        const old = this.#bytes;
        this.#bytes = Buffer.allocUnsafe(Math.min(4 * length, this.#limit));
        old.copy(this.#bytes, 0, 0, this.#length);
      }
      piece.copy(this.#bytes, this.#length);
    }
    this.#length = length;
    return !this.#isCut;
  }

  /** An error page may be cut, but any other answer must be whole. */
  text(): string {
    if (!this.#isCut || this.#status >= 300) return this.#bytes.toString('utf8', 0, this.#length);
    throw new HeadwayError(
      'invalid_answer',
      'the answer is larger than 256 MiB; ask for less, or check that this is the address of headwayd',
      { status: this.#status },
    );
  }
}
