/** The contract by which the statement proxy lets a server accept any login (project-support.ts). */

/** Gets the bytes of one connection before the framing does. */
export interface LoginFilter {
  /** Returns the bytes to forward. `forth` is from the client to the server, and `back` the other direction. */
  rewrite(this: void, way: 'forth' | 'back', bytes: Buffer): Buffer;
  /** Prepares the server for the client's next bytes. The proxy holds those bytes until the promise has settled. */
  prepare(bytes: Buffer, statements: readonly string[]): Promise<void> | undefined;
}
