/**
 * A first start that failed, although the system can start. Such a run ends before its first operation, and this entry
 * is its whole history.
 */
import { type Uncaught, backgroundEntries } from './background.ts';
import type { History, Operation } from '../operation.ts';

/** The name of the checker, and of the entry. The value is a `StartFailure`. */
export const STARTUP = 'startup';

/** How a program ended, such as `exit code 1`, and the error or the line of output that explains it. */
export type Exit = { readonly ending: string } & Partial<Uncaught>;

export type StartFailure = {
  readonly node: string;
  /** What the harness saw, with the program's output. */
  readonly message: string;
  /** Absent if the program kept running, but never got ready. */
  readonly exit?: Exit;
};

export function findFailedStart(
  history: History,
): (Operation & { readonly value: StartFailure }) | undefined {
  return backgroundEntries<StartFailure>(history.slice(0, 1), STARTUP).at(0);
}
