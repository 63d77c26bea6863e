/**
 * Rounds: the strategy for real clusters. Five minutes hold about a dozen runs, which is too few to leave anything to
 * chance. So the runs follow a round in which every workload meets every family, the most fruitful ones first. The seed
 * is the position in that round, and picks the details.
 *
 * Most runs go in steps (draw-real-steps.ts). The other runs have a schedule, in which each family has a stretch of
 * time of its own. They are for the faults that need a cluster of their own, and for systems without failovers.
 */
import assert from 'node:assert';
import { defined } from '../../base/json.ts';
import { type Random, logBetween } from '../../base/random.ts';
import { requiredAbilities, splitKind } from '../../cluster/fault.ts';
import { LATEST_RULES } from '../../cluster/rules.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { type ScheduledFault, generateSchedule } from '../../run/faults/schedule.ts';
import { parseSettings } from '../../simulator/options.ts';
import { listAttackParts } from './attacks.ts';
import { drawServerClients, drawStepClients } from './draw-clients.ts';
import { type Deck, type StepsRequest, drawRealSteps } from './draw-real-steps.ts';
import { UNPREPARED } from '../evaluate/kept-cluster.ts';
import type { Conditions, Load, SearchSpace, Strategy } from './strategy.ts';
import { forkSearch, mergeFaults, planStalls } from './strategy.ts';
import { WEIGHTS, familyWeights } from './weights.ts';

interface Stretch {
  readonly part: NemesisPart;
  /** Its share of the time limit, if that is not the usual one. */
  readonly length?: number | undefined;
  /** Whether a single fault fills it. */
  readonly isLong?: boolean | undefined;
}

interface PlannedRun {
  /** Present if the run goes in steps. Its stretches then only name the families. */
  readonly inSteps?: StepsRequest;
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
      const { workload, nodes, inSteps } = run;
      const common = { ...space.fixed, seed, workload, nodes, settings: parseSettings({}), failFast: true };
      const { timeLimitMs: limitMs } = space.fixed;
      if (inSteps !== undefined) {
        const isLong = inSteps.deck === 'long' && space.allowsLongRuns === true;
        const timeLimitMs = isLong ? WEIGHTS.realSteps.longFactor * limitMs : limitMs;
        // A user who names a rate wants the workload's own operations.
        const shape = { nodes, limitMs: timeLimitMs, isSteady: space.rate !== undefined };
        const drawn = { ...drawRealSteps(inSteps, shape, random.fork('steps')), timeLimitMs };
        const { options, rarePaths } = drawLoad(space, { ...run, ...common, ...drawn }, random);
        return {
          ...common,
          ...drawn,
          ...defined({ options, rarePaths }),
          ...drawStepClients(space, run),
          rules: LATEST_RULES,
        };
      }
      const { faults, timeLimitMs } = scheduleRun(run, limitMs, random.fork('turn'));
      const scheduled = { ...common, timeLimitMs, faults: mergeFaults(faults), awaitsInjections: true };
      const fixed = { ...space.fixed, timeLimitMs };
      return { ...scheduled, ...drawLoad({ ...space, fixed }, { ...run, ...scheduled }, random) };
    },
  };
}

/** A server has no options and no rare paths, and the requests of its clients are lost only by faults. */
export const drawServerLoad: DrawLoad = (space, run, random) => ({
  ...drawServerClients({ ...space, isTimely: true }, run, random.fork('clients')),
  ...planStalls(run.faults, space),
});

export function planRound(request: RoundRequest): PlannedRun[] {
  const { workloads, nodes, listRare } = request;
  const { first, others, last } = planThemes(request);
  const calm: Theme = { nodes, stretches: [], inner: [], beside: [] };
  const long = [planSteps('long', request) ?? []].flat();
  const planRare = (part: NemesisPart): Theme =>
    planSteps('mixed', { ...request, parts: [part], attacks: { ...request.attacks, parts: [part] } }) ?? {
      ...calm,
      stretches: [{ part }],
    };
  const columns = workloads.map((workload, at) => {
    // Each workload begins with another theme, so that a short search has seen them all.
    const rest = [others, listRare(workload).map(planRare), last].flatMap((themes) => rotate(themes, at));
    const faulty = [...rotate(first, at), ...long, ...rest];
    const hasCalm = !request.isNamed || faulty.length === 0;
    const themes = hasCalm ? faulty.toSpliced(Math.max(1, first.length + long.length), 0, calm) : faulty;
    return themes.map((theme): PlannedRun => ({ ...theme, workload }));
  });
  return alternate(columns);
}

/** The first item of each list, then the second item of each list, and so on. */
function alternate<T>(lists: readonly (readonly T[])[]): T[] {
  const depth = Math.max(...lists.map(({ length }) => length));
  return Array.from({ length: depth }, (_, row) => lists.flatMap((list) => list.slice(row, row + 1))).flat();
}

/** Undefined if the search cannot attack a leader. */
function planSteps(deck: Deck, request: RoundRequest): Theme | undefined {
  const { nodes } = request;
  const attacks = listAttackParts({ parts: [], ...request.attacks, nodes });
  if (attacks.length === 0) return undefined;
  const parts = selectKinds(request.parts, suitsSteps);
  return {
    nodes,
    stretches: parts.map((part) => ({ part })),
    inner: [],
    beside: [],
    inSteps: { deck, attacks, parts },
  };
}

/** Whether the fault can hit a kept cluster, and leaves it whole. */
function suitsSteps({ family }: NemesisPart, kind: string): boolean {
  const isAlone = WEIGHTS.round.alone.some((name) => name === family.name);
  return (
    !isAlone &&
    !requiredAbilities(family, splitKind(kind).kind).some((ability) => UNPREPARED.includes(ability))
  );
}

function isDamage(stretches: readonly Stretch[]): boolean {
  return stretches.some(({ part }) => WEIGHTS.round.undisturbed.some((name) => name === part.family.name));
}

function selectKinds(parts: readonly NemesisPart[], isWanted: typeof suitsSteps): NemesisPart[] {
  return parts
    .map((part) => ({ ...part, kinds: part.kinds.filter((kind) => isWanted(part, kind)) }))
    .filter(({ kinds }) => kinds.length > 0);
}

function planThemes(request: RoundRequest): Record<'first' | 'others' | 'last', Theme[]> {
  const { parts, nodes, fewestNodes } = request;
  const { round } = WEIGHTS;
  const named = (names: readonly string[]): NemesisPart[] =>
    names.flatMap((name) => parts.filter(({ family }) => family.name === name));
  const alone = named(round.alone);
  const toTheme = (stretches: readonly Stretch[]): Theme => ({
    nodes,
    stretches,
    inner: named(isDamage(stretches) ? [] : round.inner),
    beside: named(round.beside),
  });
  const inSequence = (own: readonly NemesisPart[]): Theme => toTheme(own.map((part) => ({ part })));
  const resolve = (wanted: readonly WantedStretch[]): Theme =>
    toTheme(wanted.flatMap((stretch) => resolveStretch(stretch, request) ?? []));
  const steps = (['opening', 'lagging'] as const).flatMap((deck) => planSteps(deck, request) ?? []);
  const hasSteps = steps.length > 0;
  const isSmaller = fewestNodes.length < nodes.length;
  const crashes = { ...resolve(round.crashes), ...(isSmaller && { nodes: fewestNodes, inner: [] }) };
  const [cut, ...last] = round.long.map(resolve);
  // Steps have the short faults already.
  const addsToSteps = (theme: Theme): boolean =>
    theme.nodes !== nodes || theme.stretches.some(({ length }) => length !== undefined);
  const special = [crashes, ...round.first.map(resolve)];
  const scheduled = hasSteps ? special.filter(addsToSteps) : special.toSpliced(1, 0, cut);
  const covered = scheduled
    .filter((theme) => theme.nodes === nodes)
    .flatMap(({ stretches }) => stretches.map(({ part }) => part));
  const share = ({ family }: NemesisPart): number => familyWeights(family).searchShare ?? 0;
  const rest = selectKinds(parts, (part, kind) => !hasSteps || !suitsSteps(part, kind))
    .filter((part) => ![...covered, ...alone].some(({ family }) => family === part.family))
    .sort((a, b) => share(b) - share(a));
  const groups = Map.groupBy(rest, (_, at) => Math.floor(at / round.stretchesMax)).values();
  const hasFaults = ({ stretches }: Theme): boolean => stretches.length > 0;
  // The opening gives most faults their turn. What it lacks comes next: the other faults, and the smaller cluster.
  const isLacking = ({ nodes: own, stretches: [{ part }] }: Theme): boolean =>
    hasSteps && (own !== nodes || !suitsSteps(part, part.kinds[0]));
  const { lacking = [], deeper = [] } = Object.groupBy(scheduled.filter(hasFaults), (theme) =>
    isLacking(theme) ? 'lacking' : 'deeper',
  );
  const readBackDamage = (theme: Theme): Theme =>
    isDamage(theme.stretches)
      ? {
          ...theme,
          inSteps: { deck: 'damaging', attacks: [], parts: theme.stretches.map(({ part }) => part) },
        }
      : theme;
  return {
    first: [...steps.toSpliced(1, 0, ...lacking.map(readBackDamage)), ...deeper],
    others: [
      ...alone.map((part) => toTheme([{ part, length: round.aloneLength }])),
      ...Array.from(groups, inSequence),
    ],
    last: hasSteps || nodes.length === 1 ? [] : last.filter(hasFaults),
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
    const outer =
      stretch.isLong === true
        ? [planFault(stretch.part, span, run, own)]
        : repeatFault(stretch.part, span, run, own);
    return [...outer, ...nestFault(inner.at(at), own.pick(outer), run, own)];
  });
  const beside = run.beside
    .filter((part) => isFree(part) && random.chance(besideChance))
    .flatMap((part) => repeatFault(part, { start: 0, end }, run, random));
  return { faults: [...beside, ...faults], timeLimitMs };
}

type Span = Pick<ScheduledFault, 'start' | 'end'>;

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
