/**
 * Judges the answers to `ticket`. A ticket such as `n1/17` promises that every later saga of that node has at least
 * that number. If one had a lower number, the node could forget it and still accept a copy with this ticket.
 */
import type { Problem } from '../../../harness/history/checker.ts';
import type { History, Operation } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';
import { finding, type Finding } from '../../common/findings.ts';
import type { Effect, Request } from './evidence.ts';

export function wrongTickets(
  history: History,
  sagas: ReadonlyMap<string, readonly Request[]>,
  effects: ReadonlyMap<string, readonly Effect[]>,
): Finding {
  const begun = new Map([...sagas].map(([id, [first]]) => [first.call.invoke.index, effects.get(id) ?? []]));
  /** For each node, the saga with the lowest number among those that were first asked for after this point. */
  const lowest = new Map<unknown, Effect>();
  const wrong: (Operation & { readonly why: string })[] = [];
  for (const entry of history.toReversed()) {
    for (const effect of begun.get(entry.index) ?? []) {
      const known = lowest.get(effect.origin);
      if (known === undefined || Number(effect.number) < Number(known.number))
        lowest.set(effect.origin, effect);
    }
    if (entry.f !== 'ticket' || entry.type !== 'ok') continue;
    const match = typeof entry.value === 'string' ? /^(.+)\/(\d+)$/.exec(entry.value) : null;
    const later = lowest.get(match?.[1]);
    if (match === null) wrong.push({ ...entry, why: 'does not name a node and a number' });
    else if (later !== undefined && Number(later.number) < Number(match[2]))
      wrong.push({
        ...entry,
        why: `is ahead of the later saga "${later.saga}", which has ${show(later.number)}`,
      });
  }
  return finding('with a wrong ticket', wrong.reverse(), ({ index, value, why }): Problem => {
    const sentence = `The ticket ${show(value)} ${why}.`;
    return {
      title: 'Wrong ticket',
      explanation: sentence,
      sentence,
      kind: 'wrong ticket',
      operations: [index],
    };
  });
}
