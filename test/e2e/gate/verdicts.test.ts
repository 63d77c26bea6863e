/** Small simulated applications with ordinary bugs and slips. ../alone/verdicts.test.ts has those on processes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../support/programs.ts';
import { listFiles } from '../../../harness/store/list.ts';

const simulate = (name, options) => `test ${name}.ts --runtime sim --seed 1 ${options}`;
const suite = (name, entry = {}) => ({
  tests: [
    { target: `./${name}.ts`, runtime: 'sim', nemesis: 'statements:delay', runs: 1, shrink: false, ...entry },
  ],
});

const DOUBLE_CHARGE = {
  config: suite('double-charge'),
  copies: { 'regressions/double-charge.json': 'kept/double-charge.json' },
};
const START_RACE =
  'explore start-race.ts --runtime sim --seeds 1..3 --nemesis statements:delay --time-limit 2s';
const RESTARTS = /The supervisor restarted app-1 \d+ times.*TypeError/;
/** The case has one more, which only an error of PostgreSQL quotes, without any name. */
const NAMED_SECRETS = /SEKRET(?!pgerror)/;

describe('the verdict of a simulated application', () => {
  shareCommandProcess();
  before(function () {
    requirePrograms(this, 'cc', 'pg_createcluster');
  });

  testCases('verdicts', {
    'should not pass exactly-once for a queue that redelivers after 30 s': {
      command: simulate('exactly-once', '--rate 10 --nemesis steps:kill --time-limit 10s'),
      exit: 1,
      says: /Job \d+ ran 2 times/,
    },
    'should not pass it under the default faults, with redelivery after 60 s @full': {
      command: simulate('exactly-once', '--rate 10 --param timeoutS=60'),
      exit: 1,
      says: /Job \d+ ran 2 times/,
    },
    'should fail it with redelivery after 2 s @full': {
      command: simulate('exactly-once', '--rate 10 --nemesis steps:kill --time-limit 10s --param timeoutS=2'),
      exit: 1,
      says: /Job \d+ ran 2 times/,
    },
    'should not pass a pool in which most connections stay dead': {
      command: simulate('dead-pool', '--rate 30 --nemesis statements:commit --time-limit 4s'),
      exit: 1,
      says: /failed the check "recovery"/,
    },
    'should fail a pool that is wholly dead @full': {
      command: simulate(
        'dead-pool',
        '--rate 30 --nemesis statements:commit --time-limit 4s --param size=1 --recovery-limit 10s',
      ),
      exit: 1,
      says: /failed the check "recovery"/,
    },
    'should not pass if 40% of the requests get a 500': {
      command: simulate('errors-500', '--rate 30 --nemesis none --time-limit 5s --param percent=40'),
      exit: 1,
      says: /failed the check "errors"/,
    },
    'should fail if 90% do @full': {
      command: simulate('errors-500', '--rate 30 --nemesis none --time-limit 5s'),
      exit: 1,
      says: /failed the check "errors"/,
    },
    'should fail an invariant that returns false': {
      command: simulate('invariant-slips', '--rate 30 --nemesis statements:delay --time-limit 2s'),
      exit: 1,
      says: /"never oversold" is violated/,
    },
    'should not pass an invariant that throws a plain Error': {
      command: simulate(
        'invariant-slips',
        '--rate 30 --nemesis statements:delay --time-limit 2s --param style=throw',
      ),
      exit: 1,
      says: /"never oversold" is violated/,
    },
    'should not pass an invariant that returns nothing': {
      command: simulate(
        'invariant-slips',
        '--rate 30 --nemesis statements:delay --time-limit 2s --param style=noreturn',
      ),
      exit: 2,
      says: /"never oversold" was not tested, because it returns nothing/,
    },
    'should not pass an invariant that does not await its query': {
      command: simulate(
        'invariant-slips',
        '--rate 30 --nemesis statements:delay --time-limit 2s --param style=noawait',
      ),
      exit: 254,
      says: /did not wait for the result of a read/,
    },
    'should lose the reply to an INSERT': {
      command: simulate(
        'double-charge',
        '--rate 30 --nemesis statements:commit --time-limit 4s --param write=insert',
      ),
      exit: 1,
      says: /"charged once" is violated/,
    },
    'should lose the reply to WITH … INSERT … SELECT': {
      command: simulate(
        'double-charge',
        '--rate 30 --nemesis statements:commit --time-limit 4s --param write=cte',
      ),
      exit: 1,
      says: /"charged once" is violated/,
    },
    'should lose the reply to the SELECT of a function that writes': {
      command: simulate(
        'double-charge',
        '--rate 30 --nemesis statements:commit --time-limit 4s --param write=function',
      ),
      exit: 1,
      says: /"charged once" is violated/,
    },
    'should lose the reply to a CALL': {
      command: simulate(
        'double-charge',
        '--rate 30 --nemesis statements:commit --time-limit 4s --param write=call',
      ),
      exit: 1,
      says: /"charged once" is violated/,
    },
    'should fail the regression of an unchanged bug': {
      command: 'suite --jobs 1 --grep regression',
      ...DOUBLE_CHARGE,
      exit: 1,
      says: /"charged once" is violated/,
    },
    'should not pass that regression without its invariant': {
      command: 'suite --jobs 1 --grep regression',
      ...DOUBLE_CHARGE,
      edits: [['double-charge.ts', /'charged once'.*/, '']],
      exit: 2,
      says: /"charged once" was not tested/,
    },
    'should not let a known failure hide that another invariant was not tested': {
      command: 'suite --jobs 1 --seed 1',
      config: {
        ...suite('known-hides-untested', { timeLimit: '2s', rate: 20 }),
        knownFailures: [
          {
            target: './known-hides-untested.ts',
            failure: 'invariants: never oversold',
            reason: 'no stock check',
            expires: '2099-01-01',
          },
        ],
      },
      exit: 2,
      says: /refunded once/,
    },
    'should not pass an invariant whose table stayed empty': {
      command: simulate('other-schema', '--rate 30 --nemesis none --time-limit 1s'),
      exit: 2,
      says: /the table sale stayed empty/,
    },
    'should fail that invariant if the table is written': {
      command: simulate('other-schema', '--rate 30 --nemesis none --time-limit 1s --param schema=public'),
      exit: 1,
      says: /"never oversold" is violated/,
    },
    'should say that it hides races inside a statement': {
      command: simulate('statement-race', '--rate 30 --nemesis statements:delay --time-limit 3s'),
      exit: 0,
      says: /Races inside a statement were not tested/,
    },
    'should say in every report that a supervisor restarted instances': {
      command: 'suite --jobs 1 --seed 1',
      config: suite('supervised', { timeLimit: '4s', rate: 30 }),
      check(_output, store) {
        for (const name of ['index.html', 'summary.md', 'junit.xml'])
          assert.match(readFileSync(join(store, name), 'utf8'), RESTARTS);
      },
      exit: 0,
      says: RESTARTS,
    },
    'should pass the regression of an uncaught error after its fix @full': {
      command: 'suite --jobs 1 --grep regression',
      config: suite('fixed-pool'),
      copies: { 'regressions/pool-crash.json': 'kept/pool-crash.json' },
      exit: 0,
      says: /PASS/,
    },
    'should pass a log that mentions SAML assertions': {
      command: simulate('assertion-word', '--rate 30 --nemesis none --time-limit 1s'),
      exit: 0,
      says: /PASS/,
    },
    'should pass that log with another word @full': {
      command: simulate('assertion-word', '--rate 30 --nemesis none --time-limit 1s --param word=logins'),
      exit: 0,
      says: /PASS/,
    },
    'should not fail a shop that responds with 409 once it is sold out': {
      command: simulate(
        'sold-out',
        '--rate 10 --nemesis statements:delay --time-limit 5s --recovery-limit 10s',
      ),
      exit: 0,
      says: /PASS/,
    },
    'should pass that shop if it responds with 200 @full': {
      command: simulate(
        'sold-out',
        '--rate 10 --nemesis statements:delay --time-limit 5s --param status=200',
      ),
      exit: 0,
      says: /PASS/,
    },
    'should pass a table that one transaction truncates and fills': {
      command: simulate('truncate', '--rate 30 --nemesis statements:delay --time-limit 3s'),
      exit: 0,
      says: /PASS/,
    },
    'should pass it with DELETE @full': {
      command: simulate(
        'truncate',
        '--rate 30 --nemesis statements:delay --time-limit 3s --param clear=DELETE',
      ),
      exit: 0,
      says: /PASS/,
    },
    'should fail a race between starting instances @full': {
      command: START_RACE,
      exit: 1,
      says: /although it starts alone/,
    },
    'should pass that start with one instance @full': {
      command: `${START_RACE} --param instances=1`,
      exit: 0,
      says: /PASS/,
    },
    'should keep secrets out of the store': {
      command: simulate('secrets', '--rate 50 --nemesis none --time-limit 1s'),
      check(output, store) {
        const files = listFiles(store);
        assert.ok(files.some((name) => name.endsWith('report.html')));
        for (const name of files)
          assert.doesNotMatch(readFileSync(join(store, name), 'utf8'), NAMED_SECRETS, name);
        assert.doesNotMatch(output, NAMED_SECRETS);
      },
      exit: 1,
      says: /is violated/,
    },
    'should not explain a failed cas by a value that no operation returned': {
      command: 'check cas-false.jsonl --model cas-register',
      check: (output) => assert.doesNotMatch(output, /got 68/),
      exit: 1,
      says: /Expected a match with 70/,
    },
  });
});
