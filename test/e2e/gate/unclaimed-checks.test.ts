/** A check that no claim names fails a run, but only after the claims have their verdicts. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const OPTIONS = './target.ts --runtime sim --nemesis none --time-limit 4s --rate 50 --no-shrink';
const TEST = `test ${OPTIONS} --seed 1 --fail-fast`;
const UNCLAIMED =
  /failed the check "linearizable" \(no claim names this check; to opt out, remove it from `checkers`\)/;

const readResults = (store) => JSON.parse(readFileSync(join(store, 'latest/results.json'), 'utf8'));

function assertClaimKept(_output, store): void {
  const { stopped, claims } = readResults(store);
  assert.deepEqual([stopped, claims.map(({ valid }) => valid)], [undefined, [true]]);
}

describe('a check that no claim names', () => {
  shareCommandProcess();

  testCases('unclaimed-checker', {
    'should fail a run with --fail-fast at its end': {
      command: TEST,
      exit: 1,
      says: UNCLAIMED,
      check: assertClaimKept,
    },
    'should fail the run of a search at its end': {
      command: `explore ${OPTIONS} --seeds 1..1 --jobs 1`,
      exit: 1,
      says: /Found linearizable/,
      check: assertClaimKept,
    },
    'should say so in a suite @full': {
      command: 'suite --seed 1 --jobs 1',
      config: {
        tests: [
          {
            target: './target.ts',
            runtime: 'sim',
            nemesis: 'none',
            timeLimit: '4s',
            rate: 50,
            seed: 1,
            runs: 1,
            shrink: false,
          },
        ],
      },
      exit: 1,
      says: /no claim names this check/,
    },
    'should stop the run of a target without claims': {
      command: TEST,
      edits: [['target.ts', /claims: .*/, '']],
      exit: 1,
      says: /failed the check "linearizable"\./,
      check: (_output, store) => assert.equal(readResults(store).stopped.checker, 'linearizable'),
    },
    'should not count once it is removed from the checkers': {
      command: TEST,
      edits: [
        ['target.ts', /^/, "import { durability } from 'splitbrain/checkers';\n"],
        ['target.ts', '[readWrite]', '[{ ...readWrite, checkers: [durability()] }]'],
      ],
      exit: 0,
      says: /PASS/,
      check: assertClaimKept,
    },
  });
});
