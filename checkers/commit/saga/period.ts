/**
 * The time of a flawed saga: from its request until the flaw was complete. Reports blame no fault that began later. The
 * services' logs tell that moment. Where they cannot, the saga had until the audit.
 */
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { lastTimeOf } from '../../common/sketch.ts';
import { lineOf, type Line } from './figures.ts';
import type { Flawed } from './repeats.ts';

/** @param lines the `step` entries of this saga */
export function periodOf(
  flawed: Flawed,
  lines: readonly Line[],
  audit: Call,
  startedMs: number | undefined,
): readonly [number, number] {
  const [from, to] = [flawed.saga.call.invoke.time, lastTimeOf(audit)];
  if (startedMs === undefined || lines.length === 0) return [from, to];
  const end = endOf(flawed, lines, (line) => ((line?.entry.time ?? Infinity) - startedMs) * NANOS_PER_MS);
  // Only a wrong clock logs an effect before its request.
  return [from, end < from ? to : Math.min(end, to)];
}

/** Infinity if the logs do not tell. */
function endOf({ saga, flaw }: Flawed, lines: readonly Line[], timeOf: (line?: Line) => number): number {
  const { kind, wrong } = flaw;
  const isLost = ({ entry }: Line): boolean =>
    entry['kind'] !== 'refused' &&
    ![...saga.effects.values()]
      .flat()
      .some((kept) => kept.step === entry['step'] && kept.kind === entry['kind']);
  // A ledger can have lost an effect at any time.
  if (lines.some(isLost)) return Infinity;
  if (kind !== 'half done' && kind !== 'reported wrongly') {
    const needed = wrong.slice(0, kind === 'with a repeated effect' ? 2 : 1);
    return Math.max(...needed.map((effect) => timeOf(lineOf(effect, lines))));
  }
  const last = Math.max(...lines.map(timeOf));
  const calls = flaw.call === undefined ? [saga.call, ...saga.calls] : [flaw.call];
  if (calls.every(({ completion }) => completion !== undefined && completion.type !== 'info'))
    return Math.max(last, ...calls.map(lastTimeOf));
  // A saga without an answer can still go on, unless a service has disowned a step that it had done.
  const isDisowned = wrong.some(
    ({ step }) => lines.findLast(({ entry }) => entry['step'] === step)?.entry['kind'] === 'refused',
  );
  return isDisowned ? last : Infinity;
}
