/**
 * Real etcd and Redis, in containers and as processes: short versions of the cases of `npm run tool -- external`. They
 * run side by side, because most of their time is spent waiting.
 */
import assert from 'node:assert/strict';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';
import {
  CASES,
  type Case,
  type Run,
  runCase,
  scheduleNamed,
  surpriseIn,
} from '../../tools/external/cases.ts';
import { requireDocker } from '../docker/engine.ts';

const SHORT = {
  nemesis: undefined,
  interval: undefined,
  schedule: scheduleNamed('each-fault'),
  'time-limit': '12s',
};

/** Changes to the options of each case. */
const TESTED: Readonly<Record<string, Case['options']>> = {
  'etcd-register-docker': SHORT,
  'etcd-lock-process': SHORT,
  'redis-lock-docker': SHORT,
  'redis-register-process': SHORT,
  'etcd-finding-paused-holder': { runtime: 'process' },
  'etcd-finding-stale-read': { runtime: 'process' },
  'redis-finding-lost-writes': { runtime: 'process' },
};

/**
 * This case needs a failover during its fault. Without enough CPU time, Sentinel's elections split and its failovers
 * time out. So it is the last case, and waits for the others.
 */
const ALONE = 'redis-finding-lost-writes';

describe('real systems', () => {
  const stop = new AbortController();
  const runs: Record<string, Promise<Run>> = {};
  let ended: Promise<void> | undefined;

  before(requireDocker);
  before(function () {
    requirePrograms(this, 'etcd', 'redis-server');
    const store = temporaryDirectory();
    for (const [name, changes] of Object.entries(TESTED)) {
      const options = { ...CASES[name].options, seed: '1', rate: '30', ...changes };
      const run = (): Promise<Run> => runCase({ ...CASES[name], options }, store.path, stop.signal);
      runs[name] = name === ALONE ? Promise.allSettled(Object.values(runs)).then(run) : run();
    }
    ended = Promise.allSettled(Object.values(runs)).then(() => store.remove());
  });
  after(async () => {
    stop.abort();
    await ended;
  });

  for (const [name, changes] of Object.entries(TESTED)) {
    it(`${name} should ${changes === SHORT ? 'keep its promises under faults' : 'be found'}`, async () => {
      const { results } = await runs[name];
      assert.equal(surpriseIn(CASES[name], results), undefined);
    });
  }
});
