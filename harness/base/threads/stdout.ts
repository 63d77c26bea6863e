/** With `--json`, standard output belongs to the result. What a user's module prints then goes to standard error. */
import { Console } from 'node:console';

let isReserved = false;

export function reserveStdout(): void {
  isReserved = true;
  Object.assign(console, new Console({ stdout: process.stderr, stderr: process.stderr }));
}

/** The descriptor that a child process of the harness gets as its standard output. */
export function findChildStdout(): number {
  return isReserved ? 2 : 1;
}
