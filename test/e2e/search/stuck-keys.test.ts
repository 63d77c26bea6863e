/** Keys that take no write after a restart, in workloads that do not say that their writes may be repeated. */
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const test = (param, timeLimit) =>
  'test ./target.ts --runtime sim --schedule kill.json --rate 40 --recovery-limit 10s --seed 1 --no-shrink ' +
  `--time-limit ${timeLimit} --param ${param}`;

describe('the audit of writes that are not repeatable', () => {
  shareCommandProcess();
  testCases('stuck-keys', {
    'should fail old keys that are unavailable, and say that there may be more': {
      command: test('behaviour=unavailable', '3s'),
      exit: 1,
      says: /No node served write on \d\d keys .* At least these keys are stuck: the audit could not try \d\d more/,
    },
    'should pass a server that rejects the repeats as duplicates': {
      command: test('behaviour=rejects-duplicates', '3s'),
      exit: 0,
      says: /PASS/,
    },
    'should fail keys that keep giving a refusal which the healthy server gives now and then': {
      command: test('behaviour=locked,keys=4,inherits=false', '6s'),
      exit: 1,
      says: /No node served write on the keys 1 and 3 /,
    },
    'should pass that healthy server': {
      command: test('behaviour=contended,keys=4,inherits=false', '6s'),
      exit: 0,
      says: /PASS/,
    },
  });
});
