/**
 * Compares the checker with the brute-force oracle on random histories, and verifies its proofs. A history follows from
 * its seed, so a seed is enough to repeat a disagreement.
 */
import { isolation } from '../../../../checkers/isolation/checker.ts';
import type { IsolationOptions } from '../../../../checkers/isolation/index.ts';
import { LEVELS, levels, strongerThan, type Level } from '../../../../checkers/isolation/levels.ts';
import { pairCalls, type History } from '../../../../harness/history/operation.ts';
import { createRandom, type Random } from '../../../../harness/base/random.ts';
import { findFalseClaims } from '../../../support/proofs/index.ts';
import { bruteForce } from '../../../support/isolation/brute-force.ts';

/** The checker's verdicts on one level. Those that differ from the oracle's count only as `wrong`. */
export type Tally = Record<'true' | 'false' | 'unknown' | 'wrong', number>;

/** One line for each disagreement and each false claim. `options` asks for one level alone, or else for all. */
async function listObjections(history: History, options: IsolationOptions, tallies?: Map<Level, Tally>) {
  const { consistency = levels, isTimed = true, assume } = options;
  const verdict = await isolation({ ...options, consistency }).check(history, {
    logs: {},
    timeoutMs: Infinity,
  });
  const objections = findFalseClaims(history, verdict, { assume });
  // The oracle knows no assumptions.
  if (assume !== undefined) return objections;
  const expected = isTimed
    ? bruteForce(history, undefined, consistency)
    : timeless(bruteForce(history, 'session'));
  for (const level of consistency) {
    const found = verdict.details.levels[level];
    const tally = tallies?.get(level) ?? { true: 0, false: 0, unknown: 0, wrong: 0 };
    tally[found === expected[level] || found === 'unknown' ? found : 'wrong']++;
    tallies?.set(level, tally);
    if (found !== expected[level]) objections.push(`${level} should be ${expected[level]} and is ${found}`);
  }
  return objections;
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

/** A question with assumptions about the order of versions, which add arrows to the proofs. */
export function withAssumptions(seed: string | number): IsolationOptions {
  const random = createRandom(`assumptions ${seed}`);
  const names = random.shuffle([
    'writesFollowReads',
    'sequentialKeys',
    'linearizableKeys',
    'transactionOrder',
  ]);
  const assumed = names.slice(random.int(names.length));
  const valueOf = (name: string) => name !== 'transactionOrder' || random.shuffle([1, 2, 3, 4]);
  return {
    consistency: ['strict-serializable'],
    assume: Object.fromEntries(assumed.map((name) => [name, valueOf(name)])),
  };
}

/** The history without one transaction, or without one step. */
function* smaller(history: History): Generator<History> {
  for (const { invoke, completion } of pairCalls(history)) {
    const isIts = (entry) => entry === invoke || entry === completion;
    yield history.filter((entry) => !isIts(entry));
    for (const place of Array.isArray(invoke.value) ? invoke.value.keys() : [])
      yield history.map((entry) =>
        isIts(entry) ? { ...entry, value: entry.value.toSpliced(place, 1) } : entry,
      );
  }
}

/** The smallest history that still has this objection. */
async function shrunk(history: History, objection: string, options: IsolationOptions): Promise<History> {
  for (const candidate of smaller(history)) {
    const numbered = candidate.map((entry, index) => ({ ...entry, index }));
    if ((await listObjections(numbered, options)).includes(objection))
      return shrunk(numbered, objection, options);
  }
  return history;
}

/** Describes what is wrong about the history of this seed, and counts its verdicts. Undefined if nothing is. */
export async function compare(
  generate: (random: Random) => History,
  seed: string | number,
  options: IsolationOptions = {},
  tallies?: Map<Level, Tally>,
): Promise<string | undefined> {
  const history = generate(createRandom(seed));
  const objections = await listObjections(history, options, tallies).catch((cause) => {
    throw new Error(`${generate.name}, seed ${seed} ${JSON.stringify(options)}`, { cause });
  });
  if (objections.length === 0) return undefined;
  const entries = (await shrunk(history, objections[0], options)).map(
    ({ process, type, value }) => `  ${process} ${type} ${JSON.stringify(value)}`,
  );
  const title = `${generate.name}, seed ${seed} ${JSON.stringify(options)}: ${objections.join(', ')}`;
  return [title, ...entries].join('\n');
}
