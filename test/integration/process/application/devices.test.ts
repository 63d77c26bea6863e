/** Each kind of `offline` on real processes, in runs that are far shorter than the default. */
import { testCases } from '../../../support/e2e/cases.ts';

const test = (workload, kind) =>
  `test ./target.ts --runtime process --seed 1 --no-shrink --time-limit 4s --rate 30 --workload ${workload} ` +
  `--nemesis offline:${kind}`;
const claim = (options) => ['target.ts', /claims = .*/, `claims = { watchMs: 0, ${options} };`];
const FORGETS_OUTBOX = ['target.ts', 'existsSync(file)', 'false'];

describe('devices on processes', () => {
  for (const kind of ['silent', 'reset', 'refused', 'restart'])
    testCases('devices', {
      [`should pass a correct engine under offline:${kind}`]: {
        command: test('pub-sub', kind),
        edits: [claim('survivesRestart: true')],
        exit: 0,
        says: /1 confirmed/,
      },
    });

  testCases('devices', {
    'should catch an outbox in memory': {
      command: test('convergence', 'restart'),
      edits: [claim('survivesRestart: true, settleMs: 3000'), FORGETS_OUTBOX],
      exit: 1,
      says: /lacks? \d/,
    },
    'should excuse it unless the target claims to survive restarts': {
      command: test('convergence', 'restart'),
      edits: [claim(''), FORGETS_OUTBOX],
      exit: 0,
      says: /1 confirmed/,
    },
  });
});
