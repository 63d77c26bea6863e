/**
 * Decides whether the calls of one part are linearizable. The model's monitors go first. If none applies, several
 * searches race in alternating time slices, because it is not known in advance which will be quick. A time slice is a
 * number of steps and not of milliseconds, so the same search wins every time.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import { guarded } from '../models/guard.ts';
import { Bounds } from './additive/bounds.ts';
import { readLedger } from './additive/ledger.ts';
import { AdditiveSearch } from './additive/search.ts';
import { type Calls, NEVER } from './calls.ts';
import { BreadthFirst } from './frontier/breadth-first.ts';
import { DepthFirst } from './frontier/depth-first.ts';
import { Refining } from './frontier/refining.ts';
import type { MonitorVerdict } from './monitors/monitor.ts';
import type { Algorithm, Decision, Reduction, Search, SearchLimits } from './search.ts';
import type { StartedModel } from './split.ts';
import { StateMachine } from './state-machine.ts';
import { WingGongLowe } from './wgl/search.ts';

export interface DecideOptions extends SearchLimits {
  readonly algorithm: Algorithm;
  readonly without: ReadonlySet<Reduction>;
  /** True if the caller needs no longest order, so a search may stop as soon as it knows that it will fail. */
  readonly verdictOnly?: boolean;
}

export interface MonitorFound {
  readonly kind: 'monitor';
  readonly by: string;
  readonly verdict: Exclude<MonitorVerdict, { readonly valid: 'inapplicable' }>;
}

export type Limit = 'deadline' | 'memory' | 'steps';

export interface SearchFound {
  readonly kind: 'search';
  readonly by: string;
  readonly decision: Decision | Limit;
  readonly configurations: number;
  readonly steps: number;
  /** The search that decided, or the one that got furthest. */
  readonly search: Search;
}

/** No verdict: the algorithm allows only monitors, and none applies. */
export interface NoVerdict {
  readonly kind: 'none';
  readonly why: string;
}

/**
 * Reductions that are switched off when calls are optional. They assume that a completed call took effect and that its
 * answer is known.
 */
export const UNSOUND_WITH_OPTIONAL_CALLS: ReadonlySet<Reduction> = new Set([
  'look-ahead',
  'commuting',
  'additive',
]);

export class Decider {
  readonly #started: StartedModel;
  #machine: StateMachine | undefined;

  constructor(started: StartedModel) {
    this.#started = started;
  }

  /**
   * A state machine without a `Foresight`. It prunes nothing, so it can be used for any history. It is built on demand,
   * because monitors need none.
   */
  get machine(): StateMachine {
    return (this.#machine ??= new StateMachine(this.#started.model, this.#started.init));
  }

  /** Throws a ModelError if the model is at fault. */
  decide(calls: Calls, options: DecideOptions): MonitorFound | SearchFound | NoVerdict {
    const { algorithm } = options;
    if (algorithm === 'auto' || algorithm === 'monitor') {
      const found = askMonitors(calls, this.#started);
      if (found.kind === 'monitor' || algorithm === 'monitor') return found;
    }
    const machine = this.machineFor(calls);
    const found = race(listContenders(calls, machine, options), machine, options);
    // A model that is not deterministic can make a correct history fail.
    if (found.decision === 'not-linearizable') machine.recheck();
    return found;
  }

  /** Like `decide`, but calls may be optional, which monitors do not support. */
  search(calls: Calls, limits: SearchLimits): SearchFound {
    const machine = this.machineFor(calls);
    const options = { ...limits, algorithm: 'auto', without: UNSOUND_WITH_OPTIONAL_CALLS } as const;
    return race(listContenders(calls, machine, options), machine, options);
  }

  /** A state machine that prunes with the model's `Foresight` for these calls (`Model.foresee`). */
  machineFor(calls: Calls): StateMachine {
    const { model, init } = this.#started;
    return model.foresee === undefined ? this.machine : new StateMachine(model, init, calls.operations());
  }
}

function askMonitors(calls: Calls, { model, init }: StartedModel): MonitorFound | NoVerdict {
  const initial = guarded(model, 'init', undefined, () => model.init(init));
  const reasons: string[] = [];
  for (const monitor of model.monitors ?? []) {
    const verdict = monitor.check(calls, initial);
    if (verdict.valid !== 'inapplicable') return { kind: 'monitor', by: monitor.name, verdict };
    reasons.push(`${monitor.name}: ${verdict.why}`);
  }
  const why = reasons.length === 0 ? `the model ${model.name} has none` : reasons.join('; ');
  return { kind: 'none', why: `no monitor (a fast algorithm for one model) supports this history (${why})` };
}

interface Contender {
  readonly make: () => Search;
  /** Whether the search can do work that the searches so far have not done already. Default: always. */
  readonly mayStart?: (searches: ReadonlyMap<Contender, Search>) => boolean;
  /** Its time slices are this many times longer. Default 1. */
  readonly weight?: number;
}

/** The searches that an algorithm runs. A search is built only when it gets its first time slice. */
function listContenders(calls: Calls, machine: StateMachine, options: DecideOptions): Contender[] {
  const { algorithm, without } = options;
  if (algorithm === 'wgl') return [{ make: () => new WingGongLowe(calls, machine) }];
  if (algorithm === 'frontier') return frontierContenders(DepthFirst, calls, machine, without);
  if (algorithm === 'stream') return frontierContenders(BreadthFirst, calls, machine, without);
  return [
    ...additiveContenders(calls, machine, without),
    ...frontierContenders(DepthFirst, calls, machine, without),
    ...frontierContenders(BreadthFirst, calls, machine, without),
  ];
}

/** The exact search and, if calls have crashed, a relaxed one. */
function frontierContenders(
  ExactSearch: typeof DepthFirst | typeof BreadthFirst,
  calls: Calls,
  machine: StateMachine,
  without: ReadonlySet<Reduction>,
): Contender[] {
  const hasCrashed = calls.completed < calls.length;
  // A thrifty search first tries the orders with few crashed calls. A register has too few states for that to pay.
  const thrifty = hasCrashed && machine.model.cell === undefined && !without.has('thrift');
  const exact = { make: () => new ExactSearch(calls, machine, { relaxed: false, thrifty, without }) };
  if (!hasCrashed || without.has('relaxation')) return [exact];
  const RelaxedSearch = ExactSearch === BreadthFirst && !without.has('refinement') ? Refining : ExactSearch;
  // A relaxed search repeats the exact one until the first crashed call begins, so it waits until then.
  const firstCrashPosition = returnsBeforeCrashes(calls);
  const relaxed: Contender = {
    make: () => new RelaxedSearch(calls, machine, { relaxed: true, without }),
    mayStart: (searches) => (searches.get(exact)?.position ?? 0) >= firstCrashPosition,
  };
  return [relaxed, exact];
}

/** Where the additive search applies, the four general ones seldom finish first. So it gets most of the time. */
const ADDITIVE_WEIGHT = 16;

/** The searches for an additive model. Without crashed calls, the general searches are fast enough. */
function additiveContenders(
  calls: Calls,
  machine: StateMachine,
  without: ReadonlySet<Reduction>,
): Contender[] {
  const { model } = machine;
  const applies =
    model.additive !== undefined && model.foresee === undefined && calls.completed < calls.length;
  const ledger = applies ? readLedger(calls, machine) : undefined;
  if (ledger === undefined) return [];
  const bounds = without.has('bounds') ? [] : [{ make: () => new Bounds(ledger) }];
  if (without.has('additive')) return bounds;
  const exact: Contender = {
    make: () => new AdditiveSearch(ledger, machine, { isRelaxed: false }),
    weight: ADDITIVE_WEIGHT,
  };
  const relaxed: Contender = {
    make: () => new AdditiveSearch(ledger, machine, { isRelaxed: true }),
    // Once the model has refused an update, the exact search can no longer prove that there is no order.
    mayStart(searches) {
      const search = searches.get(exact);
      return search instanceof AdditiveSearch && search.hasRefused;
    },
    weight: ADDITIVE_WEIGHT / 2,
  };
  return [...bounds, exact, relaxed];
}

/** Number of calls that return before the first crashed call begins. There must be one. */
function returnsBeforeCrashes({ columns: { invoked, returned } }: Calls): number {
  const crashed = returned.indexOf(NEVER);
  const first = invoked[crashed];
  return returned.subarray(0, crashed).reduce((count, at) => (at < first ? count + 1 : count), 0);
}

/** Steps of the first time slice. In each round, slices are SLICE_GROWTH times longer. */
const FIRST_SLICE = 10_000;
const SLICE_GROWTH = 2;
/**
 * Each return that a search gets past extends its slice by this many steps. So on an easy history the first search
 * finishes before the others are even built, and on a hard one the extra work is linear.
 */
const STEPS_PER_RETURN = 200;

/** Runs searches on one machine in alternating time slices, until one decides or a limit is reached. */
function race(contenders: readonly Contender[], machine: StateMachine, limits: DecideOptions): SearchFound {
  const stepsAtStart = machine.stepsTaken;
  const searches = new Map<Contender, Search>();
  let running = [...contenders];
  const toResult = (search: Search, decision: SearchFound['decision']): SearchFound => {
    const configurations = [...searches.values()].reduce((sum, each) => sum + each.configurations, 0);
    const steps = machine.stepsTaken - stepsAtStart;
    return { kind: 'search', by: search.name, decision, configurations, steps, search };
  };
  const exceededLimit = (): Limit | undefined => {
    let { bytes } = machine;
    searches.forEach((search) => (bytes += search.bytes));
    if (bytes > limits.memoryBytes) return 'memory';
    if (machine.stepsTaken - stepsAtStart > (limits.steps ?? Infinity)) return 'steps';
    return limits.remainingMs() < 0 ? 'deadline' : undefined;
  };
  // A single search is never interrupted.
  for (let slice = contenders.length === 1 ? Infinity : FIRST_SLICE; ; slice *= SLICE_GROWTH) {
    for (const contender of running.filter((each) => each.mayStart?.(searches) ?? true)) {
      const search = getOrInsert(searches, contender, () => contender.make());
      const isKnownToFail = limits.verdictOnly === true && search.isKnownToFail === true;
      if (isKnownToFail && exceededLimit() === undefined) return toResult(search, 'not-linearizable');
      const sliceEnd = machine.stepsTaken + slice * (contender.weight ?? 1);
      const startPosition = search.position;
      let limit: Limit | undefined;
      const decision = search.advance(() => {
        limit = exceededLimit();
        const bonusSteps = STEPS_PER_RETURN * Math.max(0, search.position - startPosition);
        return limit !== undefined || machine.stepsTaken > sliceEnd + bonusSteps;
      });
      if (decision === 'linearizable' || decision === 'not-linearizable') return toResult(search, decision);
      if (decision === 'undecided') {
        running = running.filter((other) => other !== contender);
        if (running.length === 0) return toResult(search, decision);
      } else if (limit !== undefined) {
        return toResult(furthest([...searches.values()]), limit);
      }
    }
  }
}

/** The search that got furthest, or the first of them in a tie. Its findings are reported if no search decides. */
function furthest(searches: readonly Search[]): Search {
  return searches.reduce((best, search) => (search.position > best.position ? search : best));
}
