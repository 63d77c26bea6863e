/**
 * Finds the event at which a failure became certain. The run is kept up to a turn of a node, and the rest is drawn anew
 * several times (future.ts). A binary search finds two neighbouring turns: after the first, some futures escape the
 * failure, and after the second nearly none does.
 */
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Certain } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import { FUTURES, WORST, type FuturePlan } from '../evaluate/future.ts';
import type { Witnessed } from '../evaluate/witness.ts';

/** A failure is certain if no more futures escape it. */
const ESCAPES_MAX = 1;

/** A search: what makes a future fail, and how long its trouble lasts. */
interface Aim extends Pick<FuturePlan, 'isEndless'> {
  readonly checker: string;
}

/** The searches, in the order in which they are tried. */
function aimsOf({ small: { checker, problem }, invariant }: Witnessed): Aim[] {
  return [
    // A run has failed once it breaks an invariant. Its clients may need much more bad luck to notice that.
    ...(invariant === undefined ? [] : [{ checker: ASSERTIONS, isEndless: true }]),
    // An error or a failed assertion shows without the final operations.
    ...(problem.place === undefined ? [{ checker, isEndless: false }] : []),
    // If the failure is certain from the start, the final operations bring it about, so they must meet trouble too.
    { checker, isEndless: true },
  ];
}

/** Undefined if no event makes the difference, or if the time is over. Rejects like the evaluator. */
export async function findCertain(
  scenario: Scenario,
  witnessed: Witnessed,
  evaluator: Evaluator,
  isOver: () => boolean,
): Promise<Certain | undefined> {
  const { turns, booting, wrongRead, invariant } = witnessed;
  for (const { checker, isEndless } of aimsOf(witnessed)) {
    const trials = new Trials(evaluator.width, async (place, number) => {
      const future = { kept: turns[place], number, isEndless, wrongRead };
      const outcome = await evaluator.evaluate(scenario, { future }).catch(unlessBroken);
      return outcome?.symptoms?.kinds.some((kind) => kind.startsWith(`${checker}: `)) === true;
    });
    const first = Math.max(0, booting - 1);
    let [open, certain] = [first - 1, turns.length];
    while (certain - open > 1) {
      if (isOver()) return undefined;
      const middle = (open + certain) >> 1;
      if (await (isEndless ? trials.fails(middle, WORST) : trials.isCertain(middle))) certain = middle;
      else open = middle;
    }
    if (certain === first || certain === turns.length) continue;
    const [{ sighting }, before, after] = await Promise.all([
      evaluator.evaluate(scenario, { witness: turns[certain] }),
      trials.failures(open),
      trials.failures(certain),
    ]);
    if (FUTURES - after > ESCAPES_MAX) continue;
    const futures = { drawn: FUTURES, before, after };
    return sighting && { ...sighting, futures, ...(checker === ASSERTIONS && defined({ invariant })) };
  }
  return undefined;
}

/** A node whose start hangs serves nothing, which the harness takes for a mistake in the target. Such a run escapes. */
function unlessBroken(error: unknown): undefined {
  if (!(error instanceof UsageError)) throw error;
}

/** Whether the future with this number fails, if it begins after the turn at this place. */
type Trial = (place: number, number: number) => Promise<boolean>;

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

  async isCertain(place: number): Promise<boolean> {
    const left = [...this.#order];
    const escaped: number[] = [];
    const lane = async (): Promise<void> => {
      for (let number; escaped.length <= ESCAPES_MAX && (number = left.shift()) !== undefined;)
        if (!(await this.fails(place, number))) escaped.push(number);
    };
    await Promise.all(Array.from({ length: this.#width }, lane));
    this.#order = [...new Set([...escaped, ...this.#order])];
    return escaped.length <= ESCAPES_MAX;
  }

  async failures(place: number): Promise<number> {
    return (await Promise.all(this.#order.map((number) => this.fails(place, number)))).filter(Boolean).length;
  }

  fails(place: number, number: number): Promise<boolean> {
    const fails = this.#known.get(`${place} ${number}`) ?? this.#trial(place, number);
    this.#known.set(`${place} ${number}`, fails);
    return fails;
  }
}
