/**
 * Judges the responses to `ticket`. A ticket such as `n1/17` guarantees that every later saga of that node has at least
 * that number. If one had a lower number, the node could forget it and still accept a copy with this ticket.
 */
import type { Problem } from '../../../harness/history/checker.ts';
import type { History, Operation } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';
import { finding, type Finding } from '../../common/findings.ts';
import type { Effect, Request } from './evidence.ts';

export function findWrongTickets(
  history: History,
  sagas: ReadonlyMap<string, readonly Request[]>,
  effects: ReadonlyMap<string, readonly Effect[]>,
): Finding {
  const effectsByFirstRequest = new Map(
    [...sagas].map(([id, [first]]) => [first.call.invoke.index, effects.get(id) ?? []]),
  );
  /** The loop goes backwards. For each node, this is the lowest-numbered saga that was requested after `entry`. */
  const lowest = new Map<unknown, Effect>();
  const wrong: (Operation & { readonly why: string })[] = [];
  for (const entry of history.toReversed()) {
    for (const effect of effectsByFirstRequest.get(entry.index) ?? []) {
      const known = lowest.get(effect.origin);
      if (known === undefined || Number(effect.number) < Number(known.number))
        lowest.set(effect.origin, effect);
    }
    if (entry.f !== 'ticket' || entry.type !== 'ok') continue;
    const match = typeof entry.value === 'string' ? /^(.+)\/(\d+)$/.exec(entry.value) : null;
    const later = lowest.get(match?.[1]);
    if (match === null) wrong.push({ ...entry, why: 'does not name a node and a number' });
    else if (later !== undefined && Number(later.number) < Number(match[2])) {
      const why = `is ahead of the later saga "${later.saga}", which has ${show(later.number)}`;
      wrong.push({ ...entry, why });
    }
  }
  return finding('with a wrong ticket', wrong.reverse(), ({ index, value, why }): Problem => {
    const sentence = `The ticket ${show(value)} ${why}.`;
    const operations = [index];
    return { title: 'Wrong ticket', explanation: sentence, sentence, kind: 'wrong ticket', operations };
  });
}
