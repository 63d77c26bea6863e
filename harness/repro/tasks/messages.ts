/** The sentences that `splitbrain replay` prints about repetitions. */
import { plural, printable } from '../../base/words.ts';
import type { Failure } from '../../explore/evaluate/evaluate.ts';
import type { HistoryComparison } from '../run/compare-histories.ts';
import type { StoredRun } from '../run/stored-run.ts';
import type { Validity } from '../../history/checker.ts';
import { DEFAULT_SETTINGS, type SimSettings } from '../../simulator/options.ts';
import { equal, type Json } from '../../base/json.ts';

const LINE_MAX = 160;

export interface Repeated {
  readonly runs: number;
  readonly failed: number;
  readonly same: boolean;
}

/** Tells whether the history equals the recorded one, or where they first differ and why that may be. */
export function formatComparison(
  comparison: HistoryComparison,
  { versions, complete }: Pick<StoredRun, 'versions' | 'complete'>,
): string[] {
  if (comparison.same) {
    const entries = plural(comparison.entries, 'entry', 'entries');
    return complete
      ? [`the same history as the recorded run, byte for byte: ${entries}`]
      : [`the same history as the recorded run, up to the end of the recording: ${entries}`];
  }
  const { entry, before, now } = comparison;
  return [
    `NOT the recorded history, from entry ${entry} on:`,
    `  then: ${formatEntry(before)}`,
    `  now:  ${formatEntry(now)}`,
    'The target or splitbrain changed since the recording',
    `(made with splitbrain ${versions.splitbrain}, Node.js ${versions.node}),`,
    'or the target is not deterministic: check with --verify-determinism.',
  ];
}

/** Tells whether the run under a debugger was the same as the one without, and came to its stop. */
export function formatDebugged(comparison: HistoryComparison, isReached: boolean): string[] {
  const missed = isReached ? [] : ['The run did not stop at the chosen point.'];
  if (comparison.same)
    return [
      `the same history as without a debugger, byte for byte: ${plural(comparison.entries, 'entry', 'entries')}`,
      ...missed,
    ];
  return [
    `NOT the same history as without a debugger, from entry ${comparison.entry} on:`,
    `  without: ${formatEntry(comparison.before)}`,
    `  with:    ${formatEntry(comparison.now)}`,
    'The verdict is therefore unknown. An expression in the debugger changed a node,',
    'or the target is not deterministic: check with --verify-determinism.',
    ...missed,
  ];
}

export function formatEntry(line: string | undefined): string {
  if (line === undefined) return 'nothing, it ended before';
  return printable(line.length <= LINE_MAX ? line : `${line.slice(0, LINE_MAX - 1)}…`);
}

/** Tells whether the recorded failure showed again. `found` is the failure of the repetition, if it failed. */
export function formatFailure(recorded: Failure, found: Failure | undefined): string[] {
  if (found?.kind === recorded.kind) return [`reproduced: ${recorded.kind} fails`];
  const instead = found === undefined ? '' : `; ${found.kind} fails instead`;
  return [
    `not reproduced: ${recorded.kind} failed in the recorded run, but not in this replay${instead}`,
    printable(recorded.summary),
  ];
}

export function formatRepeated({ runs, failed, same }: Repeated): string[] {
  return [
    `${failed} of ${runs} runs failed, ` +
      (same ? 'all with the same history' : 'NOT all with the same history: the target is not deterministic'),
  ];
}

export interface RealRun {
  readonly valid: Validity;
  readonly failure?: Failure | undefined;
}

export function formatFailureRate(
  recorded: Failure | undefined,
  runs: readonly RealRun[],
  runtime: string,
): string {
  const failed = runs.filter(({ valid }) => valid === false);
  const reproduced =
    recorded === undefined ? failed : failed.filter(({ failure }) => failure?.kind === recorded.kind);
  const what = recorded === undefined ? 'A violation' : `The violation (${recorded.kind})`;
  const others = failed.length - reproduced.length;
  const unknown = runs.filter(({ valid }) => valid === 'unknown').length;
  return [
    `${what} showed in ${reproduced.length} of ${plural(runs.length, 'run')} on ${runtime}`,
    ...(others === 0 ? [] : [`a different violation in ${others}`]),
    ...(unknown === 0 ? [] : [`${unknown} without a verdict`]),
  ].join('; ');
}

export function listIgnoredSettings(settings: SimSettings): string[] {
  const changed = Object.entries(settings).filter(
    ([name, value]) => !equal(value as Json, DEFAULT_SETTINGS[name as keyof SimSettings] as Json),
  );
  return changed.map(([name]) => name);
}
