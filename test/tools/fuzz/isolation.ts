/**
 * Compares the checker of isolation levels with brute force, on as many small random histories as you like.
 *
 *   npx node test/tools/fuzz/isolation.ts [--histories 100000] [--seed n]
 *
 * Prints the smallest history of each disagreement. The exit code is 1 if there is one.
 */
import { parseArgs } from 'node:util';
import { compare, oneLevel } from '../../unit/checkers/isolation/agreement.ts';

const { values: options } = parseArgs({
  options: {
    histories: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(Date.now()) },
  },
});

let disagreements = 0;
for (let number = 0; number < Number(options.histories); number++) {
  const seed = `${options.seed}/${number}`;
  const disagreement = (await compare(seed)) ?? (await compare(seed, oneLevel(seed)));
  if (disagreement === undefined) continue;
  disagreements++;
  process.stdout.write(`${disagreement}\n`);
}
process.stdout.write(
  `seed ${options.seed}: ${options.histories} histories, ${disagreements} disagreements\n`,
);
if (disagreements > 0) process.exitCode = 1;
