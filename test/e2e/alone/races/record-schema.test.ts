/** `races --record` on tests that change the schema. */
import { testCases } from '../../../support/e2e/cases.ts';
import { requirePrograms } from '../../../support/programs.ts';

describe('races --record with tests that drop their tables', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });

  const command = 'races ./target.ts --record node\ttests.js';
  testCases('recording', {
    'should find a race from before the change': {
      command,
      exit: 1,
      says: /duplicate row \[guest\].* POST \/joinVIP and POST \/joinVIP at once/,
    },
    'should pass once a constraint prevents it': {
      command,
      edits: [['tests.js', 'name text', 'name text UNIQUE']],
      exit: 0,
      says: /2 pairs of 2 requests/,
    },
  });
});
