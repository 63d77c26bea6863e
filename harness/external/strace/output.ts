/**
 * Reads strace's output. strace prints the first half of a line when a call begins, and the rest when it returns. So a
 * call that is being held shows only as an incomplete line, or as `<unfinished ...>` once another thread has printed.
 */
import type { FileCall } from '../../cluster/file-calls.ts';

export const SYSTEM_CALLS: Readonly<Record<FileCall, readonly string[]>> = {
  sync: ['fsync', 'fdatasync', 'msync', 'syncfs', 'sync'],
  rename: ['rename', 'renameat', 'renameat2'],
  unlink: ['unlink', 'unlinkat'],
};

/** A line names its thread only while there are several. */
const BEGUN = /^(?:\[pid +(\d+)\] )?(\w+)\((.*)/;
const RESUMED = /^(?:\[pid +(\d+)\] )?<\.\.\. \w+ resumed>/;
const QUOTED = /"((?:[^"\\]|\\.)*)"/g;
const DESCRIPTOR = /^\d+<([^>]*)>/;
const COMPLAINT = /strace: (.*)/;

export interface TracedCall {
  readonly call: FileCall;
  /** For a rename, the new name. */
  readonly path: string;
  hasReturned: boolean;
}

export class StraceOutput {
  /** The latest of strace's own messages. */
  complaint: string | undefined;
  readonly #begun: (call: TracedCall) => void;
  readonly #unfinished = new Map<string, TracedCall>();
  #line = '';
  /** The call that has begun in the incomplete line. */
  #current: TracedCall | undefined;

  constructor(begun: (call: TracedCall) => void) {
    this.#begun = begun;
  }

  read(chunk: string): void {
    for (const piece of chunk.split(/(?<=\n)/)) {
      this.#line += piece;
      if (this.#current === undefined) {
        this.#current = parseCall(this.#line);
        if (this.#current !== undefined) this.#begun(this.#current);
      }
      if (piece.endsWith('\n')) this.#endLine();
    }
  }

  #endLine(): void {
    const line = this.#line;
    const resumed = RESUMED.exec(line);
    if (resumed !== null) this.#resume(resumed.at(1));
    else if (this.#current === undefined) this.complaint = COMPLAINT.exec(line)?.[1] ?? this.complaint;
    else if (line.endsWith('<unfinished ...>\n'))
      this.#unfinished.set(BEGUN.exec(line)?.[1] ?? '', this.#current);
    else this.#current.hasReturned = true;
    this.#line = '';
    this.#current = undefined;
  }

  #resume(thread: string | undefined): void {
    for (const [owner, call] of this.#unfinished) {
      if (thread !== undefined && owner !== thread) continue;
      call.hasReturned = true;
      this.#unfinished.delete(owner);
    }
  }
}

function parseCall(line: string): TracedCall | undefined {
  const [, , name = '', rest = ''] = BEGUN.exec(line) ?? [];
  const call = (Object.keys(SYSTEM_CALLS) as FileCall[]).find((each) => SYSTEM_CALLS[each].includes(name));
  if (call === undefined) return undefined;
  const path = call === 'sync' ? DESCRIPTOR.exec(rest) : [...rest.matchAll(QUOTED)].at(-1);
  return { call, path: path?.[1] ?? '', hasReturned: false };
}
