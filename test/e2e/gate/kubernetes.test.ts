/**
 * `suite --kubernetes` with a mock of kubectl: what it refuses, and one job whose pod is a process of this test.
 * `test/tools/schedulers` has the tests on a real cluster.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
// esbuild keeps the directory in which it is loaded. These tests enter one that they delete.
import 'esbuild';
import { type SubmitOptions, submitSuite } from '../../../harness/tasks/suite/submit.ts';
import type { Gate } from '../../../harness/suite/gate.ts';
import { CONTEXT, MockKubectl, exited } from '../../fixtures/mock-kubectl.ts';
import { until } from '../../support/until.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { FORGETFUL } from '../../support/e2e/forgetful.ts';

const CONFIG = `const test = { target: './forgetful.mjs', nemesis: 'none', timeLimit: '2s', runs: 2 };
export default {
  profiles: { night: { seeds: 'fresh' }, containers: {} },
  tests: [{ ...test, runtime: 'sim' }, { ...test, name: 'real', profiles: ['containers'] }],
};`;

/** The pod has a TMPDIR of its own, and would start without the usual cache. */
const CACHE = process.env.NODE_COMPILE_CACHE ?? join(tmpdir(), 'node-compile-cache');

describe('splitbrain suite --kubernetes', () => {
  const [{ PATH }, cwd] = [process.env, process.cwd()];
  const scratch = temporaryDirectory();
  const usual = { kubernetes: `${CONTEXT}/tests`, image: 'gate:1', shards: '1', out: 'store', json: true };
  let mock: MockKubectl;
  let mocks = 0;
  before(() => {
    writeFileSync(join(scratch.path, 'splitbrain.config.mjs'), CONFIG);
    writeFileSync(join(scratch.path, 'forgetful.mjs'), FORGETFUL);
    writeFileSync(join(scratch.path, 'times.json'), '{ "forgetful": 5 }');
  });
  beforeEach(() => {
    mock = new MockKubectl(join(scratch.path, `bin-${mocks++}`));
    process.env.PATH = mock.path;
    process.chdir(scratch.path);
  });
  afterEach(() => {
    process.env.PATH = PATH;
    process.chdir(cwd);
  });
  after(() => scratch.remove());

  async function assertRefused(
    options: Partial<SubmitOptions>,
    message: RegExp,
    name = 'UsageError',
  ): Promise<void> {
    await assert.rejects(submitSuite('splitbrain.config.mjs', { ...usual, ...options }), { name, message });
    assert.equal(mock.job, undefined);
  }

  for (const [options, message] of [
    [{ kubernetes: undefined }, /need --kubernetes/],
    [{ kubernetes: 'tests' }, /expected <context>\/<namespace>/],
    [{ kubernetes: '/tests' }, /expected <context>\/<namespace>/],
    [{ kubernetes: 'othr/tests' }, /no context "othr" \(did you mean other\?\)/],
    [{ image: undefined }, /needs --image/],
    [{ shards: '0' }, /--shards: expected an integer/],
    [{ base: 'main' }, /--base: pods have no git history/],
    [{ lastFailed: true }, /--last-failed: pods cannot read your previous results/],
    [{ shard: '1/2' }, /--shard: cannot be combined with --kubernetes/],
    [{ profile: 'nigth' }, /--profile: .*night/],
    [{ profile: 'containers' }, /pods cannot use Docker, and "real" needs it/],
  ] as const)
    it(`should refuse with ${String(message)}`, () => assertRefused(options, message));

  it('should say what is missing: the namespace, a right, the cluster, kubectl', async () => {
    mock.write('fails.create', 'Error from server (NotFound): namespaces "tests" not found');
    await assertRefused({}, /has no namespace tests/);
    mock.write('denied.delete', '');
    await assertRefused({}, /may not delete jobs\.batch\. /);
    mock.write('fails.auth', 'connection refused');
    await assertRefused({}, /cannot be used: connection refused/, 'HarnessError');
    process.env.PATH = scratch.path;
    await assertRefused({}, /needs kubectl, which is not on PATH/);
  });

  /** Submits from this process, which saves the start of a command. */
  async function submit(commit: string): Promise<Gate> {
    process.env.SPLITBRAIN_COMMIT = commit;
    try {
      const flags = { profile: 'night', durations: 'times.json', base: '', startTimeout: '100s' };
      const { gate } = await submitSuite('splitbrain.config.mjs', { ...usual, ...flags });
      return { ...JSON.parse(readFileSync('store/gate.json', 'utf8')), exitCode: gate.exitCode };
    } finally {
      delete process.env.SPLITBRAIN_COMMIT;
    }
  }

  it("should run the pod's command with the submitter's seed, and accept it only from the same commit", async () => {
    const submitted = submit('c0ffee');
    await until(() => mock.job);
    assert.doesNotMatch(JSON.stringify(mock.job), /c0ffee/);
    const [{ args, env }] = mock.job.spec.template.spec.containers;
    const variables = Object.fromEntries(env.map(({ name, value = '250' }) => [name, value]));
    const own = {
      JOB_COMPLETION_INDEX: '0',
      SPLITBRAIN_COMMIT: 'c0ffee',
      TMPDIR: scratch.path,
      NODE_COMPILE_CACHE: CACHE,
    };
    const pod = await splitbrain(args, { cwd: scratch.path, env: { ...variables, ...own } });
    const deliver = (): void => {
      mock.logs('pod', [pod.stdout]);
      mock.states([{ name: 'pod', state: exited(pod.code) }]);
    };
    deliver();
    const { exitCode, problems, seeds } = await submitted;
    assert.deepEqual([exitCode, problems], [0, []]);
    assert.match(pod.stdout, /1 at a time/);
    assert.ok(args.includes(`--seed=${seeds}`));
    assert.ok(existsSync('store/junit.xml') && !readdirSync('store').some((name) => name.startsWith('.')));

    mock = new MockKubectl(join(scratch.path, 'bin-later'));
    process.env.PATH = mock.path;
    deliver();
    const later = await submit('decade');
    assert.equal(later.exitCode, 2);
    assert.match(
      later.problems.join(),
      /Wrong image: the image gate:1 has commit c0ffee, and this is commit decade/,
    );
  });
});
