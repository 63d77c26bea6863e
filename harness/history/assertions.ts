/**
 * Assertions in the record of a run. Node programs log their own (harness/node/assertions.ts), and those of servers are
 * translated (harness/external/assertions). Invariants over all nodes are tested by the harness, which writes only
 * broken ones into the history. `CheckContext.watched` names the tested ones.
 */
import type { JsonObject } from '../base/json.ts';
import type { CheckContext, LogEntry } from './checker.ts';
import type { History, Operation } from './operation.ts';
import { isMark, type Marked } from './recovery.ts';
import { CLIENT_BUG } from './errors.ts';

/** Name of the checker, and of the nemesis entries about assertions. Their value is `Broken`. */
export const ASSERTIONS = 'assertions';

/** An invariant that broke: one over the `statuses` of all nodes, or an `always` of one `node`. */
export type Broken = {
  readonly broken: string;
  readonly statuses?: JsonObject;
  readonly node?: string;
  /** Present if the statuses kept changing while they were read, so they may never have held at the same time. */
  readonly unconfirmed?: true;
};

export function brokenTitle(name: string): string {
  return `Broken invariant: ${name}`;
}

/**
 * The log entry of an `always` or a `sometimes`. It may have these further fields:
 *
 * - `at` (file and line) and `details`, if an `always` failed.
 * - `trueTime`, in a node program: `time` without the effect of clock faults.
 * - `isFromSdk`, in an external system.
 * - `since`, if the exact time is unknown: the assertion failed between `since` and `time`.
 */
export type AssertionEntry = LogEntry & { readonly name: string; readonly held: boolean };

export function isAssertion(entry: LogEntry): entry is AssertionEntry {
  const { event } = entry;
  return (
    (event === 'always' || event === 'sometimes') &&
    typeof entry['name'] === 'string' &&
    typeof entry['held'] === 'boolean'
  );
}

/** The event of an assertion that an external system has, and that has not run or has not been true so far. */
export const DECLARED = 'declared';

export type Declaration = LogEntry & {
  readonly kind: 'always' | 'sometimes';
  readonly name: string;
  readonly at?: string;
};

export function isDeclaration(entry: LogEntry): entry is Declaration {
  const { event, kind, name } = entry;
  return event === DECLARED && (kind === 'always' || kind === 'sometimes') && typeof name === 'string';
}

/** The event of a record of an SDK that could not be read. Its `message` has the text. */
export const UNREADABLE = 'unknown-sdk-line';

export function listAssertions(
  logs: CheckContext['logs'],
  event: 'always' | 'sometimes',
): { readonly node: string; readonly entry: AssertionEntry }[] {
  return Object.entries(logs).flatMap(([node, log]) =>
    log
      .filter((entry): entry is AssertionEntry => entry.event === event && isAssertion(entry))
      .map((entry) => ({ node, entry })),
  );
}

/** The broken invariants that the harness saw during the run. */
export function listBrokenInvariants(history: History): Marked<Broken>[] {
  return history.filter((entry): entry is Marked<Broken> => isMark(entry, ASSERTIONS, 'broken'));
}

/** The error of an operation whose client failed an `always`, which throws outside a node. */
const IN_CLIENT = new RegExp(`^${CLIENT_BUG}the invariant "(.*)" is broken$`, 's');

export function brokenInClient({ error }: Operation): string | undefined {
  return typeof error === 'string' ? IN_CLIENT.exec(error)?.[1] : undefined;
}
