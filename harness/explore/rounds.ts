/**
 * Rounds: the strategy for real clusters. Five minutes hold about a dozen runs, which is too few to leave anything to
 * chance. So the runs follow a round in which every workload meets every family, the most fruitful ones first. The seed
 * is the position in that round, and picks the details.
 *
 * A cluster takes seconds to start, so one run has several families, each in a stretch of time of its own. Some
 * stretches hold a single long fault: only then does a follower need a snapshot, or a lease run out.
 */
import assert from 'node:assert';
import { type Random, logBetween } from '../base/random.ts';
import { splitKind } from '../cluster/fault.ts';
import type { NodeId } from '../node/program.ts';
import type { NemesisPart } from '../run/faults/nemesis-spec.ts';
import { type ScheduledFault, generateSchedule } from '../run/faults/schedule.ts';
import { parseSettings } from '../simulator/options.ts';
import { type AttackRequest, followWith, listAttackParts, planFirstAttacks, planChain } from './attacks.ts';
import { drawFailoverClients, drawServerClients } from './draw-clients.ts';
import type { Conditions, Load, SearchSpace, Strategy } from './strategy.ts';
import { forkSearch, mergeFaults, planStalls } from './strategy.ts';
import { WEIGHTS, familyWeights } from './weights.ts';

interface Stretch {
  readonly part: NemesisPart;
  /** Its share of the time limit, if that is not the usual one. */
  readonly length?: number | undefined;
  /** Whether a single fault fills it. */
  readonly isLong?: boolean | undefined;
  /** Present if that fault hits the leader, and its time counts from the failover. */
  readonly attack?: AttackRequest | undefined;
}

interface PlannedRun {
  /** Present if the run is a chain of attacks on the leader. Its stretches then only name the families. */
  readonly chain?: AttackRequest;
  readonly workload: string;
  readonly nodes: readonly NodeId[];
  readonly stretches: readonly Stretch[];
  /** The families that may occur inside the faults of the stretches. */
  readonly inner: readonly NemesisPart[];
  /** The families that may go on during the whole run. */
  readonly beside: readonly NemesisPart[];
}

export interface RoundRequest extends Pick<SearchSpace, 'attacks'> {
  readonly workloads: readonly string[];
  readonly nodes: readonly NodeId[];
  /** The smallest cluster that the target allows. */
  readonly fewestNodes: readonly NodeId[];
  readonly parts: readonly NemesisPart[];
  /** The further families under which this workload tests only some of the claims. */
  readonly listRare: (workload: string) => readonly NemesisPart[];
  readonly hasLeader: boolean;
  /** The user has named the faults, so every run has some. */
  readonly isNamed: boolean;
}

type Theme = Omit<PlannedRun, 'workload'>;

type DrawLoad = (space: SearchSpace, run: Conditions & PlannedRun, random: Random) => Load;

export function createRounds(space: SearchSpace, request: RoundRequest, drawLoad: DrawLoad): Strategy {
  const round = planRound(request);
  return {
    turns: round.length,
    hasFewRuns: true,
    needsWholeRuns: true,
    listPlanned: (workload) =>
      round.flatMap((run) => (run.workload === workload ? run.stretches.map(({ part }) => part) : [])),
    draw(seed) {
      const random = forkSearch(seed);
      const run = round.at((Number(seed) - 1) % round.length);
      assert(run !== undefined, 'a round has a run for each workload');
      const { faults, timeLimitMs } = scheduleRun(run, space.fixed.timeLimitMs, random.fork('turn'));
      const { workload, nodes } = run;
      const conditions = { workload, nodes, settings: parseSettings({}), faults: mergeFaults(faults) };
      const fixed = { ...space.fixed, timeLimitMs };
      const load = drawLoad({ ...space, fixed }, { ...run, ...conditions }, random);
      return { ...fixed, seed, ...conditions, failFast: true, ...load };
    },
  };
}

/** A server has no options and no rare paths, and the requests of its clients are lost only by faults. */
export const drawServerLoad: DrawLoad = (space, run, random) => {
  const timely = { ...space, isTimely: true };
  // At full speed, the clients take the CPU time that a node needs to rejoin before the next failover.
  const clients =
    run.chain === undefined
      ? drawServerClients(timely, run, random.fork('clients'))
      : drawFailoverClients(timely, run.nodes, random.fork('clients'));
  return { ...clients, ...planStalls(run.faults, space) };
};

export function planRound(request: RoundRequest): PlannedRun[] {
  const { workloads, nodes, listRare } = request;
  const { first, calm, others, last } = planThemes(request);
  const columns = workloads.map((workload, at) => {
    const rare = listRare(workload).map((part) => ({ nodes, stretches: [{ part }], inner: [], beside: [] }));
    // Each workload begins with another theme, so that a short search has seen them all.
    const faulty = [...rotate(first, at), ...rotate(others, at), ...rotate(rare, at), ...rotate(last, at)];
    const hasCalm = !request.isNamed || faulty.length === 0;
    const themes = hasCalm ? faulty.toSpliced(Math.max(1, first.length), 0, calm) : faulty;
    return themes.map((theme): PlannedRun => ({ ...theme, workload }));
  });
  const depth = Math.max(...columns.map(({ length }) => length));
  return Array.from({ length: depth }, (_, row) => columns.flatMap((column) => column.at(row) ?? [])).flat();
}

function planThemes(request: RoundRequest): Record<'first' | 'others' | 'last', Theme[]> & { calm: Theme } {
  const { parts, nodes, fewestNodes } = request;
  const { round } = WEIGHTS;
  const named = (names: readonly string[]): NemesisPart[] =>
    names.flatMap((name) => parts.filter(({ family }) => family.name === name));
  const alone = named(round.alone);
  const toTheme = (stretches: readonly Stretch[]): Theme => {
    const isDamage = stretches.some(({ part }) =>
      round.undisturbed.some((name) => name === part.family.name),
    );
    return { nodes, stretches, inner: named(isDamage ? [] : round.inner), beside: named(round.beside) };
  };
  const inSequence = (own: readonly NemesisPart[]): Theme => toTheme(own.map((part) => ({ part })));
  const resolve = (wanted: readonly WantedStretch[]): Theme =>
    toTheme(wanted.flatMap((stretch) => resolveStretch(stretch, request) ?? []));
  const isSmaller = fewestNodes.length < nodes.length;
  const crashes = {
    ...resolve(round.crashes),
    ...(isSmaller && { nodes: fewestNodes, inner: [] }),
  };
  const attack = { parts: [], ...request.attacks, nodes };
  const attacks = listAttackParts(attack);
  const toAttack = (wanted: Omit<Stretch, 'part'>, part: NemesisPart): Theme =>
    toTheme([{ ...wanted, part, attack: { ...attack, parts: [part] } }]);
  /** A long fault of any node hits the leader, if an attack can find it. */
  const resolveLong = (wanted: readonly WantedStretch[]): Theme => {
    const part = attacks.find(({ family }) => family.name === wanted[0].family);
    return part === undefined ? resolve(wanted) : toAttack(wanted[0], part);
  };
  const [cut, ...later] = round.first;
  // If the leader cannot be cut off, the first run attacks it in another way.
  const opening = attacks.slice(0, 1).map((part) => toAttack(cut[0], part));
  const isCutReplaced = attacks.at(0)?.family.name === cut[0].family;
  const first = [...opening, crashes, ...(isCutReplaced ? later : round.first).map(resolve)];
  const chain = { ...toTheme(attacks.map((part) => ({ part, isLong: true }))), chain: attack };
  const covered = first
    .filter((theme) => !isSmaller || theme !== crashes)
    .flatMap(({ stretches }) => stretches.map(({ part }) => part));
  const share = ({ family }: NemesisPart): number => familyWeights(family).searchShare ?? 0;
  const rest = parts
    .filter((part) => ![...covered, ...alone].some(({ family }) => family === part.family))
    .sort((a, b) => share(b) - share(a));
  const groups = Map.groupBy(rest, (_, at) => Math.floor(at / round.stretchesMax)).values();
  const hasFaults = ({ stretches }: Theme): boolean => stretches.length > 0;
  return {
    first: first.filter(hasFaults),
    calm: { nodes, stretches: [], inner: [], beside: [] },
    others: [
      ...[chain].filter(hasFaults),
      ...alone.map((part) => toTheme([{ part, length: round.aloneLength }])),
      ...Array.from(groups, inSequence),
    ],
    last: nodes.length === 1 ? [] : round.last.map(resolveLong).filter(hasFaults),
  };
}

interface WantedStretch extends Omit<Stretch, 'part'> {
  readonly family: string;
  readonly kind?: string;
}

/** Undefined if the search does not have that kind of fault. */
function resolveStretch(
  { family, kind, length, isLong }: WantedStretch,
  request: RoundRequest,
): Stretch | undefined {
  const part = request.parts.find((one) => one.family.name === family);
  if (part === undefined || kind === undefined) return part && { part };
  if (!part.kinds.includes(splitKind(kind).kind)) return undefined;
  const kinds = [request.hasLeader ? kind : kind.replace('leader', 'one')];
  // A lone node serves nothing during a fault, so its stretches stay short.
  return { part: { ...part, kinds }, isLong, length: request.nodes.length > 1 ? length : undefined };
}

function rotate<T>(items: readonly T[], by: number): T[] {
  return items.map((_, at) => items[(at + by) % items.length]);
}

/** The faults of a run, and the time that they need. That is at most `limitMs`. */
export function scheduleRun(
  run: PlannedRun,
  limitMs: number,
  random: Random,
): { faults: ScheduledFault[]; timeLimitMs: number } {
  if (run.chain !== undefined) {
    const { faults, endMs } = planChain(run.chain, limitMs, random);
    return { faults, timeLimitMs: endMs };
  }
  const { short, margin, runMsMin, besideChance } = WEIGHTS.round;
  const total = run.stretches.reduce((sum, { length = short }) => sum + length, margin.before + margin.after);
  const timeLimitMs = Math.round(Math.min(limitMs, Math.max(runMsMin, total * limitMs)));
  const unitMs = timeLimitMs / total;
  const isFree = ({ family }: NemesisPart): boolean =>
    run.stretches.every(({ part }) => part.family !== family);
  // Faults of one family must not overlap.
  const inner = random.shuffle(run.inner.filter(isFree));
  let end = margin.before * unitMs;
  const faults = run.stretches.flatMap((stretch, at) => {
    const span = { start: end, end: (end += (stretch.length ?? short) * unitMs) };
    const own = random.fork(`stretch ${at}`);
    const outer = planStretch(stretch, span, run, own);
    const around = stretch.isLong === true ? outer[outer.length - 1] : own.pick(outer);
    return [...outer, ...nestFault(inner.at(at), around, run, own)];
  });
  const beside = run.beside
    .filter((part) => isFree(part) && random.chance(besideChance))
    .flatMap((part) => repeatFault(part, { start: 0, end }, run, random));
  return { faults: [...beside, ...faults], timeLimitMs };
}

type Span = Pick<ScheduledFault, 'start' | 'end'>;

function planStretch(
  { part, isLong, attack }: Stretch,
  span: Span,
  run: PlannedRun,
  random: Random,
): ScheduledFault[] {
  if (attack === undefined)
    return isLong === true ? [planFault(part, span, run, random)] : repeatFault(part, span, run, random);
  const { faults } = planFirstAttacks(attack, span.end - span.start, random);
  const moved = followWith({ faults: [], endMs: Math.round(span.start) }, faults, Infinity);
  // The last victim stays away, and so falls far behind.
  return moved.with(-1, { ...moved[moved.length - 1], end: Math.round(span.end) });
}

function planFault(
  { family, kinds }: NemesisPart,
  span: Span,
  { nodes }: PlannedRun,
  random: Random,
): ScheduledFault {
  const { kind, aim } = splitKind(random.pick(kinds));
  const plan = family.plan(kind, nodes, random, aim);
  return { id: 0, start: Math.round(span.start), end: Math.round(span.end), plan };
}

/** At least one fault, because the first begins within an interval. */
function repeatFault(part: NemesisPart, span: Span, { nodes }: PlannedRun, random: Random): ScheduledFault[] {
  const offsetMs = Math.round(span.start);
  const limitMs = span.end - span.start;
  const { intervalMsMin = 0 } = familyWeights(part.family);
  const intervalMs = Math.min(limitMs, Math.max(logBetween(random, WEIGHTS.round.intervalMs), intervalMsMin));
  return generateSchedule([part], nodes, random, { limitMs, intervalMs }).map((fault) => ({
    ...fault,
    start: fault.start + offsetMs,
    end: fault.end + offsetMs,
  }));
}

/** Sometimes a fault within the outer one. It comes late, because it may stop the work that the outer one needs. */
function nestFault(
  part: NemesisPart | undefined,
  outer: Span,
  run: PlannedRun,
  random: Random,
): ScheduledFault[] {
  const { chance, from, to } = WEIGHTS.round.nested;
  if (part === undefined || !random.chance(chance)) return [];
  const at = (share: number): number => outer.start + share * (outer.end - outer.start);
  return [planFault(part, { start: at(random.between(...from)), end: at(to) }, run, random)];
}
