/**
 * Finds the event after which nearly all reruns fail. The run is kept up to a turn, and goes on in several
 * random ways (future.ts). A binary search finds a turn before which some of these futures escape the failure, and
 * after which at most one does.
 */
import { getOrInsert } from '../../base/collections.ts';
import { UsageError, ignoreErrors } from '../../base/errors.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { problemKind } from '../../history/problem-kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Certain } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import { FUTURES, WORST } from '../evaluate/future.ts';
import type { Witnessed } from '../evaluate/witness.ts';

/** An event is named only if no more futures than this escape the failure after it. */
const ESCAPES_MAX = 1;

/** Undefined if no event makes the difference, or if the time is over. Rejects like the evaluator. */
export async function findCertain(
  scenario: Scenario,
  { small: { checker, problem }, turns, wrongRead, hasOnlyStalls }: Witnessed,
  evaluator: Evaluator,
  isOver: () => boolean,
): Promise<Certain | undefined> {
  // A problem in the nodes' logs shows without a client that looks, so the trouble need not end for one.
  const isInLogs =
    problem.place !== undefined || (problem.culprit ?? problem.operations?.at(0)) === undefined;
  const isEndless = isInLogs && !hasOnlyStalls;
  // One checker judges all the invariants of an application.
  const isSame = (kind: string): boolean =>
    checker === INVARIANTS ? kind === `${checker}: ${problemKind(problem)}` : kind.startsWith(`${checker}: `);
  const createTrials = (isSlow: boolean): Trials =>
    new Trials(evaluator.width, async (kept, number) => {
      const future = { kept, number, isEndless, isSlow, wrongRead };
      // If trouble keeps the nodes from serving anything, the harness may blame the target. Such a run escapes.
      const outcome = await evaluator.evaluate(scenario, { future }).catch(ignoreErrors(UsageError));
      return outcome?.symptoms?.kinds.some(isSame) === true;
    });
  const trials = createTrials(false);
  const isCertain = (kept: number): Promise<boolean> =>
    isEndless ? trials.fails(kept, WORST) : trials.isCertain(kept);
  let open = -1;
  let certain = turns.length;
  while (certain - open > 1) {
    if (isOver()) return undefined;
    const middle = (open + certain) >> 1;
    if (await isCertain(turns[middle].number)) certain = middle;
    else open = middle;
  }
  const turn = turns.at(certain);
  // Other things happen between two turns, such as faults and timeouts. If one of those decides, the turn is innocent.
  if (turn === undefined || (await isCertain(turn.number - 1))) return undefined;
  const [{ sighting }, before, after] = await Promise.all([
    evaluator.evaluate(scenario, { witness: turn.number }),
    trials.failures(turn.number - 1),
    trials.failures(turn.number),
  ]);
  if (FUTURES - after > ESCAPES_MAX) return undefined;
  // Any statement uses up the stall of its connection, and so may tip a single future.
  if (hasOnlyStalls && after - before < 2) return undefined;
  // From some innocent event on, the remaining stalls are too short to outlast a fault. Longer ones still escape.
  if (hasOnlyStalls && !(await createTrials(true).isCertain(turn.number))) return undefined;
  return sighting && { ...sighting, futures: { drawn: FUTURES, before, after } };
}

/** Repeats the first `kept` events of the run, goes on with future `number`, and tells whether that run fails. */
type Trial = (kept: number, number: number) => Promise<boolean>;

/** Draws each future once, and no more of them than an answer needs. */
class Trials {
  readonly #width: number;
  readonly #trial: Trial;
  readonly #known = new Map<string, Promise<boolean>>();
  /** A future that has escaped comes first, because it is likely to escape again. */
  #order = [...Array(FUTURES).keys()];

  constructor(width: number, trial: Trial) {
    this.#width = width;
    this.#trial = trial;
  }

  async isCertain(kept: number): Promise<boolean> {
    const left = [...this.#order];
    const escaped: number[] = [];
    const lane = async (): Promise<void> => {
      for (let number; escaped.length <= ESCAPES_MAX && (number = left.shift()) !== undefined;)
        if (!(await this.fails(kept, number))) escaped.push(number);
    };
    await Promise.all(Array.from({ length: this.#width }, lane));
    this.#order = [...new Set([...escaped, ...this.#order])];
    return escaped.length <= ESCAPES_MAX;
  }

  async failures(kept: number): Promise<number> {
    return (await Promise.all(this.#order.map((number) => this.fails(kept, number)))).filter(Boolean).length;
  }

  fails(kept: number, number: number): Promise<boolean> {
    return getOrInsert(this.#known, `${kept} ${number}`, () => this.#trial(kept, number));
  }
}
