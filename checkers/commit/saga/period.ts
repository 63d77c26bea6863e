/**
 * The period of a flawed saga: from its request until the flaw was complete. Reports blame no fault that began later.
 * The services' logs tell that moment. Where they do not, the period lasts until the audit.
 */
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { hasUnknownOutcome } from '../../common/calls.ts';
import { lastTimeOf } from '../../common/sketch.ts';
import { lineOf } from './figures.ts';
import type { Flawed } from './repeats.ts';
import type { LoggedEntry } from '../../common/logs.ts';

export function findPeriod(
  flawed: Flawed,
  lines: readonly LoggedEntry[],
  audit: Call,
  startedMs: number | undefined,
): readonly [number, number] {
  const from = flawed.saga.call.invoke.time;
  const to = lastTimeOf(audit);
  if (startedMs === undefined || lines.length === 0) return [from, to];
  const toHistoryTime = (line?: LoggedEntry): number =>
    ((line?.entry.time ?? Infinity) - startedMs) * NANOS_PER_MS;
  const end = findEnd(flawed, lines, toHistoryTime);
  // Only a wrong clock logs an effect before its request.
  return [from, end < from ? to : Math.min(end, to)];
}

/** The time at which the flaw was complete. Infinity if the logs do not tell. */
function findEnd(
  { saga, flaw }: Flawed,
  lines: readonly LoggedEntry[],
  timeOf: (line?: LoggedEntry) => number,
): number {
  const { kind, wrong } = flaw;
  const effects = [...saga.effects.values()].flat();
  const isInLedger = ({ entry }: LoggedEntry): boolean =>
    effects.some((effect) => effect.step === entry['step'] && effect.kind === entry['kind']);
  const isRefusal = (line?: LoggedEntry): boolean => line?.entry['kind'] === 'refused';
  // If a ledger lacks an effect that was logged, it can have lost it at any time.
  if (lines.some((line) => !isRefusal(line) && !isInLedger(line))) return Infinity;

  // Most flaws are complete with their first wrong effect, and a repetition with its second.
  if (kind !== 'half done' && kind !== 'reported wrongly') {
    const needed = wrong.slice(0, kind === 'with a repeated effect' ? 2 : 1);
    return Math.max(...needed.map((effect) => timeOf(lineOf(effect, lines))));
  }

  // The other two are complete when the saga has ended and its requests have their responses.
  const lastStep = Math.max(...lines.map(timeOf));
  const calls = flaw.call === undefined ? [saga.call, ...saga.calls] : [flaw.call];
  if (!calls.some(hasUnknownOutcome)) return Math.max(lastStep, ...calls.map(lastTimeOf));
  // Without a response the saga may continue, unless a service has refused a step that it had done before.
  const wasRefusedLater = wrong.some(({ step }) =>
    isRefusal(lines.findLast(({ entry }) => entry['step'] === step)),
  );
  return wasRefusedLater ? lastStep : Infinity;
}
