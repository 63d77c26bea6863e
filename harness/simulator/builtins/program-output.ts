/** What a simulated node program prints. As on a real node, each line becomes an entry of its log. */
import { Console } from 'node:console';
import { Writable } from 'node:stream';
import type { NodeLog } from '../../node/program.ts';
import { supervisor } from '../guard/supervisor.ts';

export interface ProgramOutput {
  /** Stands for both `process.stdout` and `process.stderr`. */
  readonly stream: Writable;
  readonly console: Console;
}

export function createOutput(log: NodeLog): ProgramOutput {
  let unfinishedLine = '';
  const stream = new Writable();
  // A stream would call back in a tick of its own, and so change the order of the program's continuations.
  stream.write = (chunk: string | Uint8Array, ...others: unknown[]): boolean => {
    const text = typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString();
    // A person at a debugger reads the terminal.
    if (supervisor?.isInteractive === true) process.stdout.write(text);
    const lines = (unfinishedLine + text).split('\n');
    [unfinishedLine] = lines.splice(-1);
    for (const line of lines) if (line !== '') log.info('output', { text: line });
    const done = others.at(-1);
    if (typeof done === 'function') queueMicrotask(done as () => void);
    return true;
  };
  return { stream, console: createConsole(stream, stream) };
}

/** A `Console` with the members that only the global one has. */
export function createConsole(stdout: NodeJS.WritableStream, stderr: NodeJS.WritableStream): Console {
  const { timeStamp, profile, profileEnd } = console;
  const plain = new Console({ stdout, stderr, colorMode: false, ignoreErrors: false });
  return Object.assign(plain, { Console, timeStamp, profile, profileEnd });
}
