/** The contract by which the statement proxy lets a server accept any login (project-support.ts). */

/** Stands before the framing of one connection. */
export interface LoginFilter {
  rewrite(this: void, way: 'forth' | 'back', bytes: Buffer): Buffer;
  /** Gets the client's rewritten bytes, which wait for the promise, and the statements in them as they are shown. */
  prepare(bytes: Buffer, statements: readonly string[]): Promise<void> | undefined;
}
