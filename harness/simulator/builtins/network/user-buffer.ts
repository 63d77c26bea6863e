/** The socket option `onread`, with which a driver reads into its own buffer and bypasses the stream. */
import type { Socket } from 'node:net';
import { readSymbol } from '../internals.ts';

export class UserBuffer {
  readonly #callback: (length: number, buffer: Uint8Array) => unknown;
  readonly #next: () => Uint8Array;
  #buffer: Uint8Array;

  /** The constructor of a socket keeps the option under symbols. */
  static find(socket: Socket): UserBuffer | undefined {
    const [buffer, callback, next] = ['kBuffer', 'kBufferCb', 'kBufferGen'].map((name) =>
      readSymbol(socket, name),
    ) as [Uint8Array, (() => unknown) | null, (() => Uint8Array) | null];
    return callback ? new UserBuffer(callback.bind(socket), next ?? (() => buffer)) : undefined;
  }

  private constructor(callback: () => unknown, next: () => Uint8Array) {
    this.#callback = callback;
    this.#next = next;
    this.#buffer = next();
  }

  get size(): number {
    return this.#buffer.length;
  }

  push(bytes: Buffer): boolean {
    this.#buffer.set(bytes);
    const wantsMore = this.#callback(bytes.length, this.#buffer) !== false;
    this.#buffer = this.#next();
    return wantsMore;
  }
}
