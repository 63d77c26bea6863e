/**
 * How a replicated log decided its clients' commands: the kind of round, the number of message delays, and the slots in
 * which votes collided. The numbers come from the nodes' logs. Any target can provide them by writing these entries:
 *
 * - `decisions`, with `decided`: a list of `{round, delays, commands, ms}` for the commands decided since the node's
 *   last `decisions` entry. `round` names the kind of round (fast, classic, recovered). `ms` sums up all the commands.
 * - `collision`, with `slot`: the votes in this slot differed, so that they could not choose a value.
 * - `applied`, with `index`: the last index that the node has applied.
 */
import type { LogEntry } from '../harness/history/checker.ts';
import { isJsonObject, type Json, asList } from '../harness/base/json.ts';
import { sum } from '../harness/base/collections.ts';

/** Commands of one kind of round that took the same number of message delays. */
export interface DelayBucket {
  readonly delays: number;
  readonly commands: number;
  readonly meanMs: number;
}

export interface RoundKind {
  readonly round: string;
  readonly commands: number;
  /** Fewest message delays first. */
  readonly byDelays: readonly DelayBucket[];
}

export interface Decisions {
  readonly kinds: readonly RoundKind[];
  /** Undefined if there was no fast round: only there can votes collide. */
  readonly collisions: Collisions | undefined;
}

export interface Collisions {
  readonly collided: number;
  /** All slots up to the highest index that a node applied. */
  readonly slots: number;
}

const ORDER = ['fast', 'classic', 'recovered'];

type Logs = Readonly<Record<string, readonly LogEntry[]>>;

/** An item of the list in a `decisions` entry. */
interface Decided {
  readonly round: string;
  readonly delays: number;
  readonly commands: number;
  readonly ms: number;
}

export function readDecisions(logs: Logs): Decisions | undefined {
  const decided = Object.values(logs).flatMap((entries) =>
    entries
      .filter(({ event }) => event === 'decisions')
      .flatMap(({ decided: list = null }) => parseDecided(list)),
  );
  if (decided.length === 0) return undefined;
  const kinds = [...Map.groupBy(decided, ({ round }) => round)].map(([round, ofRound]) =>
    summarizeRound(round, ofRound),
  );
  const rank = ({ round }: RoundKind): number =>
    ORDER.includes(round) ? ORDER.indexOf(round) : ORDER.length;
  const collisions = countCollisions(logs);
  const couldCollide = collisions.collided > 0 || kinds.some(({ round }) => round === 'fast');
  return {
    kinds: kinds.sort((a, b) => rank(a) - rank(b) || (a.round < b.round ? -1 : 1)),
    collisions: couldCollide ? collisions : undefined,
  };
}

export function countCollisions(logs: Logs): Collisions {
  const collided = new Set<Json>();
  let slots = 0;
  for (const entry of Object.values(logs).flat()) {
    if (entry.event === 'collision') collided.add(entry['slot'] ?? null);
    if (entry.event === 'applied') slots = Math.max(slots, Number(entry['index']));
  }
  return { collided: collided.size, slots };
}

/** The quantile `share` of the message delays: 0.5 gives the median. */
export function delayQuantile(
  { commands, byDelays }: Pick<RoundKind, 'commands' | 'byDelays'>,
  share: number,
): number {
  let seen = 0;
  for (const bucket of byDelays) {
    seen += bucket.commands;
    if (seen >= share * commands) return bucket.delays;
  }
  return 0;
}

function summarizeRound(round: string, decided: readonly Decided[]): RoundKind {
  const total = (items: readonly Decided[], field: 'commands' | 'ms'): number =>
    sum(items.map((item) => item[field]));
  const byDelays = [...Map.groupBy(decided, ({ delays }) => delays)].map(([delays, items]): DelayBucket => {
    const commands = total(items, 'commands');
    return { delays, commands, meanMs: total(items, 'ms') / commands };
  });
  return {
    round,
    commands: total(decided, 'commands'),
    byDelays: byDelays.sort((a, b) => a.delays - b.delays),
  };
}

function parseDecided(list: Json): Decided[] {
  return asList(list).flatMap((item): Decided[] => {
    const { round, delays, commands, ms } = isJsonObject(item) ? item : {};
    const isNumbered = [delays, commands, ms].every((value) => typeof value === 'number' && value >= 0);
    if (typeof round !== 'string' || !isNumbered || commands === 0) return [];
    return [{ round, delays: Number(delays), commands: Number(commands), ms: Number(ms) }];
  });
}
