/**
 * Placement of keys by consistent hashing (Karger and others, "Consistent Hashing and Random Trees", STOC 1997). The
 * evidence is in the nodes' own logs. A node that adopts a new list of members logs `placement` with
 *
 * - `epoch`: the number of that list; a later list has a higher number,
 * - `members`: the number of virtual nodes of each member,
 * - `owners`: the owner of each of some sample keys, the same keys on every node; null for a key without an owner.
 *
 * A ring must keep four rules. In one epoch, all nodes place the keys alike. A join moves keys only to the newcomer,
 * and a leave moves only the keys of the leaver. Every key has an owner that is a member, even a key past the last
 * point of the ring. And the load is as balanced as random points can make it.
 *
 * Epochs may be missing between two that were logged. This does not matter, because the owner depends only on the
 * members, and not on how they came about.
 */
import { formatCount } from '../../harness/base/words.ts';
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { Checker, LogEntry, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import type { Cell, TableFigure } from '../../harness/history/figure.ts';
import { firstProblems } from '../common/findings.ts';
import { listLogged } from '../common/logs.ts';

const EVENT = 'placement';
const PROBLEMS_MAX = 10;
const EXAMPLES = 3;
/** A load is too high if a correct ring gives a member this load or more with at most this probability. */
const OVERLOAD_PROBABILITY = 1e-9;

interface Placement {
  readonly node: string;
  readonly time: number;
  readonly epoch: number;
  /** The number of virtual nodes of each member. */
  readonly members: ReadonlyMap<string, number>;
  /** The owner of each sample key; null if the ring finds none. */
  readonly owners: ReadonlyMap<string, string | null>;
}

function placementsIn(logs: Readonly<Record<string, readonly LogEntry[]>>): Placement[] {
  return listLogged(logs, EVENT).flatMap(({ node, entry: { time, epoch, members, owners } }) => {
    if (typeof epoch !== 'number' || !isJsonObject(members) || !isJsonObject(owners)) return [];
    return { node, time, epoch, members: mapOf(members, Number), owners: mapOf(owners, nameOrNull) };
  });
}

const nameOrNull = (value: Json): string | null => (typeof value === 'string' ? value : null);

function mapOf<Value>(entries: JsonObject, parse: (value: Json) => Value): Map<string, Value> {
  return new Map(Object.entries(entries).map(([name, value]) => [name, parse(value)]));
}

const listMembers = ({ members }: Placement): string => [...members.keys()].join(' ');

const shareOf = (keys: readonly string[], { owners }: Placement): string =>
  `${keys.length} of ${owners.size} sample keys`;

function describeKeys(keys: readonly string[], placements: readonly Placement[]): string {
  const examples = keys.slice(0, EXAMPLES).map((key) => {
    const owners = placements.map(({ owners: known }) => known.get(key) ?? 'no owner');
    return `${key} (${owners.join(', then ')})`;
  });
  return `${shareOf(keys, placements[0])}, such as ${examples.join(', ')}`;
}

/** A table of the owners of the first few keys in each placement. The last placement is the wrong one. */
function sideBySide(
  keys: readonly string[],
  placements: readonly Placement[],
): Pick<Problem, 'nodes' | 'figures'> {
  const ownersOf = (key: string): Cell[] =>
    placements.map(({ owners }, place) => {
      const owner = owners.get(key) ?? 'none';
      return place === placements.length - 1 ? { wrong: owner } : owner;
    });
  const table: TableFigure = {
    shape: 'table',
    title: 'The owners of some sample keys',
    columns: ['Placement', ...placements.map(({ node, epoch }) => `Epoch ${epoch} on ${node}`)],
    rows: [
      ['Adopted', ...placements.map(({ time }) => ({ at: { logged: time } }))],
      ['Members', ...placements.map(listMembers)],
      ...keys.slice(0, EXAMPLES).map((key) => [`Owner of ${key}`, ...ownersOf(key)]),
    ],
  };
  return { nodes: [...new Set(placements.map(({ node }) => node))], figures: [table] };
}

function differences(a: Placement, b: Placement): string[] {
  return [...a.owners.keys()].filter((key) => a.owners.get(key) !== b.owners.get(key));
}

function findDisagreements([first, ...others]: readonly Placement[]): Problem[] {
  return others.flatMap((other) => {
    const keys = differences(first, other);
    if (keys.length === 0) return [];
    const nodes = first.node === other.node ? `${first.node}, twice` : `${first.node} and ${other.node}`;
    const cause =
      listMembers(first) === listMembers(other)
        ? 'Both know the same members, so their rings differ.'
        : `The nodes know different members: ${listMembers(first)}, and ${listMembers(other)}.`;
    return {
      title: `Different owners in epoch ${first.epoch}: ${nodes}`,
      explanation: `Two placements of one epoch differ for ${describeKeys(keys, [first, other])}. ${cause}`,
      kind: 'different owners',
      sentence: `In one epoch, ${other.node} assigned ${shareOf(keys, first)} differently from ${first.node}.`,
      ...sideBySide(keys, [first, other]),
    };
  });
}

/** Finds keys that moved although their new owner did not join and their old owner did not leave. */
function findNeedlessMoves(before: Placement, after: Placement): Problem | undefined {
  const keys = differences(before, after).filter((key) => {
    const from = before.owners.get(key);
    const to = after.owners.get(key);
    if (typeof from !== 'string' || typeof to !== 'string') return false;
    // A change of weight counts as a join or a leave of some of the member's virtual nodes.
    const added = (name: string): number => (after.members.get(name) ?? 0) - (before.members.get(name) ?? 0);
    return added(to) <= 0 && added(from) >= 0;
  });
  if (keys.length === 0) return undefined;
  return {
    title: `Keys moved between old members from epoch ${before.epoch} to ${after.epoch}`,
    explanation:
      `The members changed from ${listMembers(before)} (by ${before.node}) to ${listMembers(after)} ` +
      `(by ${after.node}). This moved ${describeKeys(keys, [before, after])}. ` +
      'A join may move keys only to the newcomer, and a leave only the keys of the member that left.',
    kind: 'needless moves',
    sentence: `A membership change moved ${shareOf(keys, before)} between nodes that neither joined nor left.`,
    ...sideBySide(keys, [before, after]),
  };
}

/** Finds keys without an owner, or with one that is not a member. */
function findUnowned(placement: Placement): Problem | undefined {
  const { node, epoch, members, owners } = placement;
  const keys = [...owners].flatMap(([key, owner]) => (owner !== null && members.has(owner) ? [] : [key]));
  if (keys.length === 0 || members.size === 0) return undefined;
  return {
    title: `Keys without an owner in epoch ${epoch}, on ${node}`,
    explanation:
      `${node} finds no member for ${describeKeys(keys, [placement])}. Every key must belong to a member. ` +
      'After the last point, the hash ring must wrap around.',
    kind: 'keys without an owner',
    sentence: `${node} found no owner among the members for ${shareOf(keys, placement)}.`,
    ...sideBySide(keys, [placement]),
  };
}

function findOverloads(placement: Placement): Problem[] {
  const { node, epoch, members, owners } = placement;
  const total = [...members.values()].reduce((sum, weight) => sum + weight, 0);
  const loads = Map.groupBy(owners.keys(), (key) => owners.get(key));
  return [...members].flatMap(([member, weight]) => {
    const keys = loads.get(member) ?? [];
    if (chanceOfLoad(keys.length, owners.size, weight, total) >= OVERLOAD_PROBABILITY) return [];
    const fair = ((owners.size * weight) / total).toFixed(0);
    return {
      title: `${member} has too many keys in epoch ${epoch}`,
      explanation:
        `${node} gives ${member} ${shareOf(keys, placement)}. With ${weight} of ${total} virtual nodes, ` +
        `about ${fair} are expected. A correct ring has such a load with a ` +
        `probability below ${OVERLOAD_PROBABILITY}.`,
      kind: 'unbalanced ring',
      sentence: `${node} gave ${member} ${shareOf(keys, placement)}, but its fair share is about ${fair}.`,
      ...sideBySide(keys, [placement]),
    };
  });
}

/**
 * The probability that a member gets at least `keys` of the sample keys. Random points give it a share of the ring that
 * follows the beta distribution, so the number of its keys follows the beta-binomial distribution.
 */
function chanceOfLoad(keys: number, samples: number, weight: number, totalWeight: number): number {
  const others = totalWeight - weight;
  if (weight === 0) return keys === 0 ? 1 : 0;
  if (others === 0) return 1;
  // Logarithms, because with thousands of keys the chance of getting none is too small for a floating-point number.
  let logChance = 0;
  for (let key = 0; key < samples; key++) logChance += Math.log((others + key) / (totalWeight + key));
  // Each step turns the chance of exactly `count` keys into that of `count + 1`.
  let sum = 0;
  for (let count = 0; count <= samples; count++) {
    if (count >= keys) sum += Math.exp(logChance);
    logChance += Math.log(
      ((samples - count) * (weight + count)) / ((count + 1) * (others + samples - count - 1)),
    );
  }
  return sum;
}

/**
 * Checks how keys are assigned to nodes. It fails if nodes disagree within one epoch, if a membership change moved keys
 * unnecessarily, if a key has no owner, or if a member has far more than its share. `unknown` if no node logged a
 * placement.
 */
export const placement: Checker = {
  name: 'placement',
  check(_history, { logs }) {
    const placements = placementsIn(logs).filter(({ owners }) => owners.size > 0);
    const epochs = [...Map.groupBy(placements, ({ epoch }) => epoch).values()].sort(
      ([a], [b]) => a.epoch - b.epoch,
    );
    const firsts = epochs.map(([first]) => first);
    const problems = [
      ...epochs.flatMap(findDisagreements),
      ...firsts.slice(1).map((after, at) => findNeedlessMoves(firsts[at], after)),
      ...firsts.map(findUnowned),
      ...firsts.flatMap(findOverloads),
    ].filter((problem) => problem !== undefined);
    const outcome = problems.length === 0 ? 'every key is where it belongs' : `${problems.length} problems`;
    return requireEvidence({
      valid: problems.length === 0,
      summary: `${formatCount(placements.length)} placements in ${epochs.length} epochs: ${outcome}.`,
      problems: firstProblems(problems, PROBLEMS_MAX),
      examined: {
        judged: placements.length,
        what: 'key placements',
        remedy: `Nodes must log "${EVENT}" with an epoch, the members, and the owners of some keys.`,
      },
      details: { placements: placements.length, epochs: epochs.length },
    });
  },
};
