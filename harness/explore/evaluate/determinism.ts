/**
 * Checks that a simulated run is repeatable, which replays and shrinking rely on. It runs one scenario twice in the
 * same process, and compares all events and the two histories.
 *
 * The simulator refuses the sources of nondeterminism that it can intercept, such as real I/O. This comparison finds
 * the others, above all state that outlives a run, such as a module-level counter in a workload.
 */
import { UsageError } from '../../base/errors.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import type { History } from '../../history/operation.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { findDiagnostics } from './diagnostics.ts';
import { Journal } from './journal.ts';
import { simulate, type SimulateOptions } from './simulate.ts';

/** The report lists this many events before the first difference, because the cause is usually among them. */
const EVENTS_SHOWN_BEFORE = 19;
const EVENTS_SHOWN_AFTER = 3;

interface JournaledRun {
  readonly journal: Journal;
  readonly history: History;
  readonly checksum: string;
}

/** Returns a line to print. Rejects with a UsageError that shows the first difference and its likely causes. */
export async function requireDeterminism(
  scenario: Scenario,
  testbed: Testbed,
  signal?: AbortSignal,
  onStart?: SimulateOptions['onStart'],
): Promise<string> {
  const runWithJournal = async (): Promise<JournaledRun> => {
    const journal = new Journal();
    const { history, checksum } = await simulate(scenario, testbed, { signal, onStart, journal });
    return { journal, history, checksum };
  };
  const first = await runWithJournal();
  const second = await runWithJournal();
  // Interrupted runs end at different moments, so a difference between them means nothing.
  if (signal?.aborted === true) return 'interrupted before two runs could be compared';
  const difference = describeFirstDifference(first, second);
  if (difference !== undefined) {
    const report = [...difference, '', ...findDiagnostics(testbed).nondeterminismAdvice].join('\n');
    throw new UsageError(`two runs of the same scenario, seed ${scenario.seed}, differ.\n${report}`);
  }
  const sizes = `${first.journal.length} events and ${first.history.length} history entries`;
  return `repeatable: two runs had the same ${sizes} (checksum ${first.checksum})`;
}

function describeFirstDifference(first: JournaledRun, second: JournaledRun): string[] | undefined {
  const eventIndex = first.journal.findFirstDifference(second.journal);
  if (eventIndex !== undefined) return describeDifferentEvents(eventIndex, first.journal, second.journal);
  const entryIndex = findFirstDifferentEntry(first.history, second.history);
  if (entryIndex !== undefined)
    return [
      `All ${first.journal.length} events are the same; the histories diverge at entry ${entryIndex}:`,
      `  first run:  ${formatEntry(first.history, entryIndex)}`,
      `  second run: ${formatEntry(second.history, entryIndex)}`,
    ];
  // Only the final checksum shows a difference in the random numbers after the last event.
  if (first.checksum !== second.checksum)
    return [
      'Both runs have the same events and history, but used different random numbers after the last event ' +
        `(checksums ${first.checksum}, ${second.checksum}).`,
    ];
  return undefined;
}

function describeDifferentEvents(index: number, first: Journal, second: Journal): string[] {
  const sharedCount = Math.min(index, EVENTS_SHOWN_BEFORE);
  return [
    `The two runs diverge at event ${index + 1}. The preceding events in both runs:`,
    ...(sharedCount === 0 ? ['  (nothing)'] : formatEvents(first, index - sharedCount, sharedCount)),
    'then in the first run:',
    ...formatEvents(first, index, EVENTS_SHOWN_AFTER),
    'and in the second:',
    ...formatEvents(second, index, EVENTS_SHOWN_AFTER),
    ...explainHiddenDifference(index, first, second),
  ];
}

function formatEvents(journal: Journal, startIndex: number, count: number): string[] {
  return Array.from(
    { length: count },
    (_, offset) => `  ${journal.describe(startIndex + offset) ?? '(the end)'}`,
  );
}

/** A line that says what differs if the two events are printed alike. Empty if the difference is visible. */
function explainHiddenDifference(index: number, first: Journal, second: Journal): string[] {
  if (first.describe(index) !== second.describe(index)) return [];
  const difference = first.hasSameChecksum(index, second)
    ? 'its data (the message, request or response) differs'
    : 'the previous event used the random number generator differently';
  return [`Both runs have the same event here, but ${difference}.`];
}

function findFirstDifferentEntry(first: History, second: History): number | undefined {
  const length = Math.max(first.length, second.length);
  for (let index = 0; index < length; index++)
    if (formatEntry(first, index) !== formatEntry(second, index)) return index;
  return undefined;
}

function formatEntry(history: History, index: number): string {
  const entry = history.at(index);
  return entry === undefined ? '(the end)' : formatLine(entry).trimEnd();
}
