/**
 * Reads from the nodes' logs when a key changed its owners, for the figures of a failure. Nodes log their views, and
 * not each key, so this file builds the rings again. It finds nothing if the nodes use another kind of ring.
 */
import type { Locator, Move } from '../../checkers/placement/key-moves.ts';
import type { LogEntry } from '../../harness/history/checker.ts';
import { canonical, isJsonObject } from '../../harness/base/json.ts';
import { OWNERS } from '../abd-register/owners.ts';
import { inOrder } from '../lib/node-order.ts';
import { hash32, HashRing } from '../lib/rings/ring.ts';
import { isView, type View } from './views.ts';

const RANGE_PERCENT = 10;

interface Change {
  readonly rings: readonly HashRing[];
  readonly begun: number;
  readonly copied: number | undefined;
  readonly switched: number | undefined;
}

export const locate: Locator = (logs) => {
  const entries = Object.values(logs).flat();
  const firstInEachEpoch = (name: string): Map<unknown, LogEntry> => {
    const latestFirst = entries.filter(({ event }) => event === name).sort((a, b) => b.time - a.time);
    return new Map(latestFirst.map((entry) => [entry.epoch, entry]));
  };
  if (![...firstInEachEpoch('placement').values()].every(isByHashRing)) return undefined;
  const copies = firstInEachEpoch('moved');
  const views = [...firstInEachEpoch('view-adopted').values()]
    .filter((entry): entry is LogEntry & View => isView(entry))
    .sort((a, b) => a.epoch - b.epoch);
  const changes = views.flatMap(({ epoch, members, next, time }, place): Change[] => {
    if (next === null) return [];
    const rings = [new HashRing(members), new HashRing(next)];
    return [{ rings, begun: time, copied: copies.get(epoch)?.time, switched: views.at(place + 1)?.time }];
  });
  return {
    rangeOf(key) {
      const from = RANGE_PERCENT * Math.floor((hash32(canonical(key)) / 2 ** 32) * (100 / RANGE_PERCENT));
      return `ring ${from}–${from + RANGE_PERCENT}%`;
    },
    movesOf: (key) =>
      changes.map((change) => stepsOf(canonical(key), change)).filter(({ length }) => length > 0),
  };
};

function isByHashRing({ members, owners }: LogEntry): boolean {
  if (!isJsonObject(members) || !isJsonObject(owners)) return false;
  const ring = new HashRing(Object.keys(members));
  return Object.entries(owners).every(([key, owner]) => ring.ownersOf(key, 1).at(0) === owner);
}

function stepsOf(key: string, { rings, begun, copied, switched }: Change): Move {
  const [old, owner] = rings.map((ring) => `owners ${ring.ownersOf(key, OWNERS).sort(inOrder).join(' ')}`);
  if (old === owner) return [];
  const steps = [{ owner: old, time: begun, label: 'begin to hand over' }];
  if (copied !== undefined) steps.push({ owner, time: copied, label: 'get a copy' });
  if (switched === undefined) return steps;
  return copied === undefined
    ? [...steps, { owner, time: switched, label: 'take over, no copy logged', look: 'wrong' }]
    : [...steps, { owner, time: switched, label: 'take over' }];
}
