/**
 * Histories with the verdicts that Jepsen's own tests assert for its checkers. `splitbrain check --checker` must give
 * the same, except where `DIFFERENT` says why not.
 */
import assert from 'node:assert/strict';
import { join, resolve } from 'node:path';
import { runCommandLines } from '../support/e2e/command-lines.ts';
import { describeCorpus, rowsWithMore } from './corpus.ts';

const EXIT_CODES: Readonly<Record<string, number>> = { true: 0, false: 1, unknown: 2 };

/** Options that the table does not name. */
const OPTIONS: Readonly<Record<string, readonly string[]>> = {
  'elle-cli/bank.json': ['--total', '100'],
  'elle-cli/bank-tidb.json': ['--total', '100'],
  // Its only read shows nothing without the total.
  'elle-cli/bank-neg.json': ['--total', '30'],
  // The entries name no process. One client reads while another one writes.
  'elle-cli/comments.json': ['--field', 'process=f,f=f'],
  // The file's adds have values [key, element], and Jepsen's checker took these pairs for elements.
  'elle-cli/set_full.json': ['--key', 'field'],
};

const VERDICTS: Readonly<Record<string, string>> = {
  // Jepsen passes this history, which has 287 additions and no read.
  'elle-cli/counter.json': 'unknown',
  // Jepsen passes these, whose only addition crashed or failed. No acknowledged write was tested.
  'counter/incomplete.json': 'unknown',
  'counter/ignore-failed.json': 'unknown',
  // The table has no verdict, and its note names the violation.
  'elle-cli/comments.json': 'false',
};

/** Further command lines on which the verdict differs on purpose, or must not depend on an option. */
const DIFFERENT: readonly (readonly [file: string, args: string, code: number, why: string])[] = [
  ['elle-cli/set_full.json', '--checker set-full', 0, 'as a set with the key 0, it has all elements'],
  ['elle-cli/bank-tidb.json', '--checker bank', 1, 'the first read tells the total'],
  ['long-fork/three.json', '--checker long-fork', 1, 'groups need not be known'],
  ['set-full/present-missing.json', '--checker set', 1, 'the last read lacks both elements'],
];

describe('splitbrain check', () => {
  describeCorpus("Jepsen's checkers", {
    'should give the recorded verdicts': async (directory) => {
      const rows = rowsWithMore('jepsen-checkers').map(
        ({ file = '', path, checker = '', jepsen_valid: valid = '' }) => {
          const [name = '', ...group] = checker.replace(/.*\((.*)\)/, '$1').split(' ');
          const args = ['--checker', name, ...group.map((word) => word.replace('group', '--group'))];
          return {
            file: path,
            args: [...args, ...(OPTIONS[file] ?? [])],
            code: EXIT_CODES[VERDICTS[file] ?? valid],
            why: 'recorded',
          };
        },
      );
      assert.ok(rows.length > 0);
      const others = DIFFERENT.map(([file, args, code, why]) => ({ file, args: args.split(' '), code, why }));
      const all = [...rows, ...others];
      const place = join(directory, 'jepsen-checkers');
      const results = await runCommandLines(
        all.map(({ file, args }) => ['check', resolve(place, file), ...args]),
      );
      for (const [number, { file, args, code, why }] of all.entries()) {
        const { stdout = '', stderr = '', ...result } = results[number] ?? {};
        assert.equal(result.code, code, `${file} ${args.join(' ')} (${why})\n${stdout}${stderr}`);
      }
    },
  });
});
