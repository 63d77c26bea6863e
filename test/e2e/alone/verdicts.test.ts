/** Small applications and servers with ordinary bugs and slips, which only real processes show. */
import { testCases } from '../../support/e2e/cases.ts';
import { requirePrograms } from '../../support/programs.ts';

const KILLS =
  'test ./kv.ts --runtime process --nemesis kill --time-limit 10s --interval 2s --rate 100 --seed 2';
const BANK = 'test redis-two-reads.ts --runtime process --seed 1 --time-limit 5s --nemesis none';

describe('the verdict of a server on processes', () => {
  testCases('gate', {
    'should fail lost keys whose reads end in errors': {
      command: `${KILLS} --final-timeout 1s --recovery-limit 6s`,
      exit: 1,
      says: /after acknowledged writes: "status 404/,
    },
    'should fail them if the client reads them as null': {
      command: `${KILLS} --param missing=null`,
      exit: 1,
      says: /failed the check.*"durability"/,
    },
  });
  testCases('verdicts', {
    'should pass if only the leader serves the final reads @full': {
      command: 'test leader-only.ts --nemesis none --time-limit 5s --rate 200 --seed 1',
      exit: 0,
      says: /PASS/,
    },
    'should pass a DELETE with a body @full': {
      command: 'test delete-body.ts --nemesis none --time-limit 2s --rate 50 --seed 1',
      exit: 0,
      says: /PASS/,
    },
  });
});

describe('the verdict of an application on processes @full', () => {
  before(function () {
    requirePrograms(this, 'redis-server', 'pg_createcluster');
  });

  testCases('verdicts', {
    'should find a race inside a statement': {
      command:
        'test statement-race.ts --runtime process --seed 1 --rate 30 --time-limit 3s --nemesis statements:delay',
      exit: 1,
      says: /"one account for each name" is violated/,
    },
    'should not fail an invariant for two reads that are no snapshot': {
      command: BANK,
      exit: [0, 2],
      says: /(PASS|UNKNOWN) bank/,
    },
    'should pass that invariant with one read': {
      command: `${BANK} --param read=mget`,
      exit: 0,
      says: /PASS/,
    },
  });
});
