/** A search for races whose starting state has a hash field that expires, on a real Redis 7.4. */
import { testCases } from '../../support/e2e/cases.ts';
import { requireRedis } from '../../support/programs.ts';

describe('splitbrain races, with a hash field that expires', () => {
  before(function () {
    requireRedis(this, '7.4');
  });

  testCases('verdicts', {
    'should pass if the field is taken atomically': {
      command: 'races ./redis-field-expiry.ts',
      exit: 0,
      says: /no race found.* 1 pair of 1 request/,
    },
    'should find that the field is used twice': {
      command: 'races ./redis-field-expiry.ts --param bug=true',
      exit: 1,
      says: /redeem and redeem at once/,
    },
  });
});
