/**
 * Compares the checker with the brute-force oracle on random histories. A history follows from its seed, so a seed is
 * enough to repeat a disagreement.
 */
import { checkIsolation, type IsolationOptions } from '../../../../checkers/isolation/index.ts';
import { LEVELS, levels, strongerThan } from '../../../../checkers/isolation/levels.ts';
import { pairCalls, type History } from '../../../../harness/history/operation.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { bruteForce } from './brute-force.ts';
import { randomTransactions } from './random-transactions.ts';

/** Where the order of writes is unknown, the checker tries only one for these levels. It may then not decide them. */
const GUESSED = ['monotonic-view', 'update-serializable'];

/** One line for each level on which the two disagree. `options` asks for one level alone, or else for all. */
async function disagreements(history: History, options: IsolationOptions): Promise<string[]> {
  const { consistency = levels, isTimed = true } = options;
  const { levels: found } = await checkIsolation(history, { ...options, consistency });
  const expected = isTimed ? bruteForce(history) : timeless(bruteForce(history, 'session'));
  return consistency
    .filter(
      (level) => found[level] !== expected[level] && !(found[level] === 'unknown' && GUESSED.includes(level)),
    )
    .map((level) => `${level} should be ${expected[level]} and is ${found[level]}`);
}

/** Without times, read committed means monotonic atomic view. */
function timeless(holds) {
  const needing = strongerThan('read-committed');
  return Object.fromEntries(
    levels.map((level) => [
      level,
      holds[level] && (holds['monotonic-atomic-view'] || !needing.includes(level)),
    ]),
  );
}

/** A question about one level alone, with or without times. */
export function oneLevel(seed: string | number): IsolationOptions {
  const random = createRandom(`level ${seed}`);
  const level = random.pick(random.chance(0.5) ? levels : ['read-committed', 'read-atomic', 'causal']);
  return {
    consistency: [level],
    othersMs: 0,
    isTimed: LEVELS[level].order === 'real-time' || random.chance(0.5),
  };
}

/** The history without one transaction, or without one step. */
function* smaller(history: History): Generator<History> {
  for (const { invoke, completion } of pairCalls(history)) {
    const isIts = (entry) => entry === invoke || entry === completion;
    yield history.filter((entry) => !isIts(entry));
    for (const place of Object.keys(invoke.value))
      yield history.map((entry) =>
        isIts(entry) ? { ...entry, value: entry.value.toSpliced(place, 1) } : entry,
      );
  }
}

/** The smallest history that still shows this disagreement. */
async function shrunk(history: History, disagreement: string, options: IsolationOptions): Promise<History> {
  for (const candidate of smaller(history)) {
    const numbered = candidate.map((entry, index) => ({ ...entry, index }));
    if ((await disagreements(numbered, options)).includes(disagreement))
      return shrunk(numbered, disagreement, options);
  }
  return history;
}

/** Describes a disagreement about the history of this seed. Undefined if there is none. */
export async function compare(
  seed: string | number,
  options: IsolationOptions = {},
): Promise<string | undefined> {
  const history = randomTransactions(createRandom(seed));
  const [first, ...others] = await disagreements(history, options);
  if (first === undefined) return undefined;
  const entries = (await shrunk(history, first, options)).map(
    ({ process, type, value }) => `  ${process} ${type} ${JSON.stringify(value)}`,
  );
  return [`seed ${seed} ${JSON.stringify(options)}: ${[first, ...others].join(', ')}`, ...entries].join('\n');
}
