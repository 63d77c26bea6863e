/**
 * One search for the event at which a failure became certain. The run is kept up to a turn, and the rest is drawn anew
 * several times (future.ts). A binary search finds a turn before which some futures escape the failure, and after
 * which nearly none does.
 */
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Certain } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import { FUTURES, WORST, type FuturePlan } from '../evaluate/future.ts';
import type { Turn } from '../evaluate/witness.ts';

/** A failure is certain if no more futures escape it. */
const ESCAPES_MAX = 1;

/** The trouble of the futures, and what makes one fail. With `alsoLost`, only an event of that kind is found. */
export interface Aim extends Omit<FuturePlan, 'kept' | 'number'> {
  /** The candidates. */
  readonly turns: readonly Turn[];
  readonly checker: string;
  /** If present, futures are judged by this invariant, and not by the checker. */
  readonly invariant?: string;
}

/** Undefined if none of the turns makes the difference, or if the time is over. Rejects like the evaluator. */
export async function bisect(
  scenario: Scenario,
  { turns, checker, invariant, ...trouble }: Aim,
  evaluator: Evaluator,
  isOver: () => boolean,
): Promise<Certain | undefined> {
  const isWanted = ({ what }: Turn): boolean => (trouble.alsoLost ?? what) === what;
  if (!turns.some(isWanted)) return undefined;
  const trials = new Trials(evaluator.width, async (kept, number) => {
    const future = { ...trouble, kept, number };
    const outcome = await evaluator.evaluate(scenario, { future }).catch(unlessBroken);
    const { kinds = [] } = outcome?.symptoms ?? {};
    return invariant === undefined
      ? kinds.some((kind) => kind.startsWith(`${checker}: `))
      : kinds.includes(`${ASSERTIONS}: ${invariant}`);
  });
  const isCertain = (kept: number): Promise<boolean> =>
    trouble.isEndless ? trials.fails(kept, WORST) : trials.isCertain(kept);
  let [open, certain] = [-1, turns.length];
  while (certain - open > 1) {
    if (isOver()) return undefined;
    const middle = (open + certain) >> 1;
    if (await isCertain(turns[middle].number)) certain = middle;
    else open = middle;
  }
  const turn = turns.at(certain);
  // Other things happen between two turns, such as faults and timeouts. If one of those decides, the turn is innocent.
  if (turn === undefined || !isWanted(turn) || (await isCertain(turn.number - 1))) return undefined;
  const [{ sighting }, before, after] = await Promise.all([
    evaluator.evaluate(scenario, { witness: turn.number }),
    trials.failures(turn.number - 1),
    trials.failures(turn.number),
  ]);
  if (FUTURES - after > ESCAPES_MAX) return undefined;
  return sighting && { ...sighting, futures: { drawn: FUTURES, before, after }, ...defined({ invariant }) };
}

/** A node whose start hangs serves nothing, which the harness takes for a mistake in the target. Such a run escapes. */
function unlessBroken(error: unknown): undefined {
  if (!(error instanceof UsageError)) throw error;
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
    const fails = this.#known.get(`${kept} ${number}`) ?? this.#trial(kept, number);
    this.#known.set(`${kept} ${number}`, fails);
    return fails;
  }
}
