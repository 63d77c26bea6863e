/**
 * Checks that a run is repeatable: runs a scenario twice in one process, and compares every event and the histories.
 * This finds causes that the guard cannot see, above all state that outlives nodes and runs.
 */
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import type { History } from '../../history/operation.ts';
import { Journal } from './journal.ts';
import { findDiagnostics } from './diagnostics.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { simulate, type SimulateOptions } from './simulate.ts';

export type Determinism =
  | {
      readonly repeatable: true;
      readonly events: number;
      readonly operations: number;
      readonly checksum: string;
    }
  /** The runs differ; `report` names the first difference, in several lines. */
  | { readonly repeatable: false; readonly report: string };

/** Events shown before the first difference. */
const SHOWN_BEFORE = 19;
/** Events of each run shown from the first difference on. */
const SHOWN_AFTER = 3;

interface Side {
  readonly journal: Journal;
  readonly history: History;
  readonly checksum: string;
}

/** Runs the scenario twice and compares. Both runs end early when the signal aborts. Rejects as `simulate` does. */
export async function verifyDeterminism(
  scenario: Scenario,
  testbed: Testbed,
  signal?: AbortSignal,
  started?: SimulateOptions['started'],
): Promise<Determinism> {
  const first = await sideOf(scenario, testbed, defined({ signal, started }));
  const second = await sideOf(scenario, testbed, defined({ signal, started }));
  const report = differenceOf(first, second);
  const { causes } = await findDiagnostics(testbed, scenario);
  if (report !== undefined) return { repeatable: false, report: [...report, '', ...causes].join('\n') };
  return {
    repeatable: true,
    events: first.journal.length,
    operations: first.history.length,
    checksum: first.checksum,
  };
}

/** `verifyDeterminism` for commands: returns a line to print, and rejects with a UsageError when the runs differ. */
export async function requireDeterminism(
  scenario: Scenario,
  testbed: Testbed,
  signal?: AbortSignal,
  started?: SimulateOptions['started'],
): Promise<string> {
  const found = await verifyDeterminism(scenario, testbed, signal, started);
  // Runs that were interrupted end at different moments.
  if (signal?.aborted === true) return 'interrupted before two runs could be compared';
  if (!found.repeatable)
    throw new UsageError(`two runs of the same scenario, seed ${scenario.seed}, differ.\n${found.report}`);
  const { events, operations, checksum } = found;
  return `repeatable: two runs had the same ${events} events and ${operations} history entries (checksum ${checksum})`;
}

async function sideOf(scenario: Scenario, testbed: Testbed, options: SimulateOptions): Promise<Side> {
  const journal = new Journal();
  const { history, checksum } = await simulate(scenario, testbed, { ...options, journal });
  return { journal, history, checksum };
}

/** The first difference, in lines; undefined when there is none. */
function differenceOf(first: Side, second: Side): string[] | undefined {
  const place = first.journal.firstDifference(second.journal);
  if (place !== undefined) return eventDifference(place, first.journal, second.journal);
  const entry = firstOtherEntry(first.history, second.history);
  if (entry !== undefined)
    return [
      `All ${first.journal.length} events are the same; the histories diverge at entry ${entry}:`,
      `  first run:  ${lineOf(first.history, entry)}`,
      `  second run: ${lineOf(second.history, entry)}`,
    ];
  // Only the final checksum shows a difference in the random draws after the last event.
  if (first.checksum !== second.checksum)
    return [
      'Both runs have the same events and history, but used different random numbers after the last event ' +
        `(checksums ${first.checksum}, ${second.checksum}).`,
    ];
  return undefined;
}

function eventDifference(place: number, first: Journal, second: Journal): string[] {
  const from = Math.max(0, place - SHOWN_BEFORE);
  const shared = Array.from(
    { length: place - from },
    (_, index) => `  ${first.describe(from + index) ?? ''}`,
  );
  const after = (journal: Journal): string[] =>
    Array.from({ length: SHOWN_AFTER }, (_, index) => `  ${journal.describe(place + index) ?? '(the end)'}`);
  return [
    `The two runs diverge at event ${place + 1}. The preceding events in both runs:`,
    ...(shared.length === 0 ? ['  (nothing)'] : shared),
    'then in the first run:',
    ...after(first),
    'and in the second:',
    ...after(second),
    ...hintsOn(place, first, second),
  ];
}

/** Hints at the difference between two events that have the same description. */
function hintsOn(place: number, first: Journal, second: Journal): string[] {
  if (first.describe(place) !== second.describe(place)) return [];
  return first.carriesOther(place, second)
    ? ['Both runs have the same event here, but its data (the message, request or response) differs.']
    : [
        'Both runs have the same event here, but the previous event used the random number generator differently.',
      ];
}

function firstOtherEntry(first: History, second: History): number | undefined {
  const most = Math.max(first.length, second.length);
  for (let entry = 0; entry < most; entry++) if (lineOf(first, entry) !== lineOf(second, entry)) return entry;
  return undefined;
}

function lineOf(history: History, entry: number): string {
  const operation = history.at(entry);
  return operation === undefined ? '(the end)' : formatLine(operation).trimEnd();
}
