/**
 * Compares algorithms with the oracle on random histories. A history follows from seed, subject and number, so a
 * command can repeat any disagreement.
 */
import {
  checkLinearizable,
  linearizable,
  type Algorithm,
  type LinearizableResult,
} from '../../../checkers/index.ts';
import { REDUCTIONS, type Reduction } from '../../../checkers/linearizable/search.ts';
import { messageOf } from '../../../harness/base/errors.ts';
import type { History } from '../../../harness/history/operation.ts';
import { createRandom, type Random } from '../../../harness/base/random.ts';
import { findFalseCores } from '../../support/proofs/cores.ts';
import { findFalseClaims } from '../../support/proofs/index.ts';
import { isLinearizable } from '../../unit/checkers/linearizable/oracle.ts';
import { SUBJECTS, type Subject } from '../../unit/checkers/linearizable/subjects.ts';
import { randomHistory } from './random-history.ts';
import { shrunk } from './shrink.ts';

export interface Batch {
  /** Name of the subject. */
  readonly subject: string;
  readonly seed: string;
  /** Numbers of the histories. */
  readonly first: number;
  readonly count: number;
  readonly algorithms: readonly Algorithm[];
}

/** Verdicts of one algorithm on the histories of one subject. */
export interface Tally {
  readonly algorithm: Algorithm;
  readonly subject: string;
  linearizable: number;
  not: number;
  /** Histories without a verdict, because the conditions of a monitor do not hold. */
  undecided: number;
  /** Each disagreement in words, with its history. */
  readonly disagreements: string[];
}

/** How a history is checked. */
interface Way {
  readonly algorithm: Algorithm;
  readonly split: boolean;
  readonly explain: boolean;
  readonly without: readonly Reduction[];
}

/** `why` says what is wrong with the evidence, or why there is no verdict. */
interface Answer {
  readonly valid: boolean | undefined;
  readonly why: string;
}

/** An algorithm that disagrees often has usually one bug, and a few histories show it. */
const SHOWN_MAX = 3;

/** Only monitors may have no verdict, because their conditions need not hold. */
const MAY_DECLINE: readonly string[] = ['monitor'];
/** Algorithms with reductions that can be switched off. */
const REDUCED: readonly string[] = ['auto', 'frontier', 'stream'];

/** Returns a tally for each algorithm. */
export async function compare(batch: Batch): Promise<Tally[]> {
  const { seed, first, count, algorithms } = batch;
  const subject = subjectOf(batch);
  const tallies = algorithms.map((algorithm) => newTally(algorithm, batch.subject));
  for (let number = first; number < first + count; number++) {
    const random = createRandom(`${seed}/${batch.subject}/${number}`);
    const history = randomHistory(subject, random);
    const expected = oracle(subject, history);
    const split = subject.product !== undefined || random.chance(0.5);
    for (const tally of tallies) {
      const way = {
        algorithm: tally.algorithm,
        split,
        // A bare verdict takes shortcuts of its own.
        explain: number % 5 !== 0,
        without: switchedOff(tally.algorithm, number, random),
      };
      const actual = await verdict(subject, history, way);
      record(tally, actual);
      if (agree(actual, expected, way) || tally.disagreements.length >= SHOWN_MAX) continue;
      tally.disagreements.push(await told(batch, number, way, actual, history));
    }
  }
  return tallies;
}

function subjectOf({ subject }: Batch): Subject {
  const found = SUBJECTS[subject];
  if (found === undefined) throw new RangeError(`there is no subject "${subject}"`);
  return found;
}

function newTally(algorithm: Algorithm, subject: string): Tally {
  return { algorithm, subject, linearizable: 0, not: 0, undecided: 0, disagreements: [] };
}

function record(tally: Tally, answer: Answer): void {
  if (answer.valid === true) tally.linearizable++;
  else if (answer.valid === false) tally.not++;
  else tally.undecided++;
}

/** Every second history is checked with all reductions. The others go without one, without all, or without some. */
function switchedOff(algorithm: Algorithm, number: number, random: Random): readonly Reduction[] {
  if (!REDUCED.includes(algorithm) || number % 2 === 0) return [];
  const turn = ((number - 1) / 2) % (REDUCTIONS.length + 2);
  if (turn < REDUCTIONS.length) return REDUCTIONS.slice(turn, turn + 1);
  return turn === REDUCTIONS.length ? REDUCTIONS : REDUCTIONS.filter(() => random.chance(0.5));
}

function oracle({ model, product = model, init }: Subject, history: History): boolean {
  return isLinearizable(history, product, init);
}

async function verdict(subject: Subject, history: History, way: Way): Promise<Answer> {
  const { model, init } = subject;
  try {
    const result = await checkLinearizable(history, { model, init, ...way });
    const { valid, why, keys } = result;
    if (valid !== 'unknown')
      return {
        valid,
        why: way.explain ? (await findFalseEvidence(subject, history, way, result)).join('; ') : '',
      };
    const reason = why ?? keys.find((key) => key.valid === 'unknown')?.why ?? 'it does not say why';
    return { valid: undefined, why: reason };
  } catch (error) {
    return { valid: undefined, why: `it threw: ${messageOf(error)}` };
  }
}

async function findFalseEvidence(
  { model, product = model, init }: Subject,
  history: History,
  way: Way,
  { valid, keys }: LinearizableResult,
): Promise<string[]> {
  const specification = { model: product, init };
  // All algorithms share the sentences, and only the checker writes them.
  if (valid !== false || way.algorithm !== 'auto') return findFalseCores(history, keys, specification);
  const checked = await linearizable(model, { init, ...way }).check(history, { logs: {}, timeoutMs: 60_000 });
  return findFalseClaims(history, checked, specification);
}

function agree({ valid, why }: Answer, expected: boolean, { algorithm }: Way): boolean {
  if (valid !== undefined) return valid === expected && why === '';
  return MAY_DECLINE.includes(algorithm) && !why.startsWith('it threw');
}

function inWords({ valid, why }: Answer): string {
  if (valid === undefined) return why;
  return why === '' ? String(valid) : `${valid} but ${why}`;
}

/** Describes the disagreement: the smallest history that shows it, and the command that repeats it. */
async function told(
  batch: Batch,
  number: number,
  way: Way,
  found: Answer,
  history: History,
): Promise<string> {
  const subject = subjectOf(batch);
  const fails = async (candidate: History): Promise<boolean> =>
    !agree(await verdict(subject, candidate, way), oracle(subject, candidate), way);
  const small = await shrunk(history, fails);
  const now = await verdict(subject, small, way);
  const again = agree(now, oracle(subject, small), way) ? ' (but not when asked again)' : '';
  const reductions = way.without.length === 0 ? '' : ` without ${way.without.join(', ')}`;
  const name = `${way.algorithm}${reductions}${way.split ? '' : ', not split'}`;
  return [
    `${name} says ${inWords(again === '' ? now : found)}${again}, and the oracle ${oracle(subject, small)}, ` +
      `of ${batch.subject}, init ${JSON.stringify(subject.init)}:`,
    ...small.map((entry) => JSON.stringify(entry)),
    `node test/tools/fuzz/run.ts --seed ${batch.seed} --subject '${batch.subject}' --algorithm ${way.algorithm} ` +
      `--first ${number} --histories 1`,
  ].join('\n');
}
