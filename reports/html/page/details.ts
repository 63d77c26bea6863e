/**
 * Shows one operation in full: request, answer, times, node, and the faults that were active meanwhile.
 */
import type { Json } from '../../../harness/base/json.ts';
import { nodeOf } from '../../../harness/history/words.ts';
import type { FaultRecord } from '../../../harness/store/results.ts';
import type { PlacedCall } from './call-table.ts';
import { callWords, OUTCOME_WORDS } from './calls.ts';
import { facts, make, type Fact } from './dom.ts';
import { formatNanos } from './view.ts';

/** Fills `place` with the operation, or with a hint if none is selected. */
export function showDetails(
  place: HTMLElement,
  call: PlacedCall | undefined,
  faults: readonly FaultRecord[],
): void {
  if (call === undefined) {
    place.replaceChildren('Click an operation, or press n, to see its details.');
    return;
  }
  place.replaceChildren(make('strong', {}, callWords(call)), facts(rows(call, faults)));
}

export function tipWords(call: PlacedCall): string {
  const { outcome, start, end, invoke } = call;
  return `${callWords(call)} · ${outcome} · ${formatNanos(end - start)} · process ${invoke.process}`;
}

function rows(call: PlacedCall, faults: readonly FaultRecord[]): Fact[] {
  const { invoke, completion, outcome } = call;
  const inForce = faults.filter((fault) => fault.start <= call.end && call.start <= (fault.end ?? Infinity));
  const text = (value: Json | undefined): string | undefined =>
    value === undefined || typeof value === 'string' ? value : JSON.stringify(value);
  const until = completion === undefined ? 'no completion was recorded' : `${(call.end / 1e9).toFixed(6)} s`;
  return [
    ['Outcome', OUTCOME_WORDS[outcome]],
    ['Function', invoke.f],
    ['Key', text(invoke.key)],
    ['Argument', text(invoke.value)],
    ['Result', outcome === 'ok' ? text(completion?.value) : undefined],
    ['Error', text(completion?.error)],
    ['Process', `${invoke.process} (client ${call.lane})`],
    ['Node', text(nodeOf(call))],
    ['Began', `${(call.start / 1e9).toFixed(6)} s`],
    ['Ended', until],
    ['Took', completion && formatNanos(call.end - call.start)],
    [
      'In the history',
      completion === undefined ? `entry ${invoke.index}` : `entries ${invoke.index} and ${completion.index}`,
    ],
    ['Active faults', inForce.map((fault) => `${fault.family}: ${fault.description}`).join('; ') || 'none'],
  ];
}
