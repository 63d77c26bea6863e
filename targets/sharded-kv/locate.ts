/** Reads the moves of a key's shard from the logs. Only leaders log them, so an election can hide a step. */
import type { Locator, Move } from '../../checkers/placement/key-moves.ts';
import type { LogEntry } from '../../harness/history/checker.ts';
import { shardOf } from './configuration.ts';

const STEPS = new Map([
  ['shard-given-up', 'gives up the shard'],
  ['shard-sent', 'sends the shard'],
  ['moved', 'takes over the shard'],
]);

export const locate: Locator = (logs) => {
  const entries = Object.values(logs).flatMap((log) => log.filter(({ event }) => STEPS.has(event)));
  const shards = entries.find(({ event }) => event === 'shard-given-up')?.of;
  if (typeof shards !== 'number') return undefined;
  entries.sort((a, b) => a.time - b.time);
  const byShard = Map.groupBy(entries, ({ shard }) => shard);
  return {
    rangeOf: (key) => `shard ${shardOf(key, shards)}`,
    movesOf: (key) =>
      [...Map.groupBy(byShard.get(shardOf(key, shards)) ?? [], ({ epoch }) => epoch).values()].map(moveOf),
  };
};

/** A shard is sent until it arrives, and a new leader may apply an entry again. The first entry of each step counts. */
function moveOf(entries: readonly LogEntry[]): Move {
  return [...STEPS].flatMap(([step, label]) => {
    const first = entries.find(({ event }) => event === step);
    return typeof first?.service === 'string' ? [{ owner: first.service, time: first.time, label }] : [];
  });
}
