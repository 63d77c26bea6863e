/**
 * Compares the checker of isolation levels with brute force, and verifies its proofs, on as many small random histories
 * as you like. `predicates` have predicate reads and deletions, and `plain` ones are lists or registers.
 *
 *   npx node test/tools/fuzz/isolation.ts [--histories 100000] [--seed n] [--kind predicates|plain]
 *
 * Prints the smallest history of each disagreement, and the verdicts on each level. The exit code is 1 if a verdict is
 * wrong or unknown, or if a proof is false.
 */
import { parseArgs } from 'node:util';
import type { Level } from '../../../checkers/isolation/levels.ts';
import { formatTable } from '../../../harness/base/words.ts';
import { compare, oneLevel, withAssumptions, type Tally } from '../../unit/checkers/isolation/agreement.ts';
import { randomPredicates } from '../../unit/checkers/isolation/random-predicates.ts';
import { randomTransactions } from '../../unit/checkers/isolation/random-transactions.ts';

const KINDS = { predicates: randomPredicates, plain: randomTransactions };
/** Each history is checked for all levels. One in this many is also checked for one level, and with assumptions. */
const OTHER_QUESTIONS = 4;

const { values: options } = parseArgs({
  options: {
    histories: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(Date.now()) },
    kind: { type: 'string', multiple: true, default: Object.keys(KINDS) },
  },
});

for (const kind of options.kind) {
  const generate = KINDS[kind];
  if (generate === undefined) throw new RangeError(`--kind must be predicates or plain, not ${kind}`);
  const tallies = new Map<Level, Tally>();
  let disagreements = 0;
  for (let number = 0; number < Number(options.histories); number++) {
    const seed = `${options.seed}/${number}`;
    let objection = await compare(generate, seed, {}, tallies);
    for (const ask of number % OTHER_QUESTIONS === 0 ? [oneLevel, withAssumptions] : [])
      objection ??= await compare(generate, seed, ask(seed));
    if (objection === undefined) continue;
    disagreements++;
    process.stdout.write(`${objection}\n`);
  }
  const rows = [...tallies].map(([level, tally]) => [level, ...Object.values(tally).map(String)]);
  const summary = `${kind}, seed ${options.seed}: ${options.histories} histories, ${disagreements} disagreements`;
  process.stdout.write(
    `${[...formatTable(['', 'valid', 'invalid', 'unknown', 'wrong'], ...rows), summary].join('\n')}\n`,
  );
  if (disagreements > 0) process.exitCode = 1;
}
