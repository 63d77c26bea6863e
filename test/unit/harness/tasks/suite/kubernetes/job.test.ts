/** The life of a job, with a mock of kubectl: pods that die, logs that break, pods that never start. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type Job, runJob } from '../../../../../../harness/tasks/suite/kubernetes/job.ts';
import { Kubectl } from '../../../../../../harness/platform/kubectl.ts';
import { terminalObserver } from '../../../../../../harness/tasks/common/terminal.ts';
import { joinAttempts } from '../../../../../../harness/suite/attempts.ts';
import { findJournals, readJournal } from '../../../../../../harness/suite/journal.ts';
import { judgeSuite } from '../../../../../../harness/suite/judge.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';
import { CONTEXT, MockKubectl, RUNNING, exited } from '../../../../../fixtures/mock-kubectl.ts';
import { until } from '../../../../../support/until.ts';
import { Shard } from './shard.ts';

describe('a job on Kubernetes', () => {
  const { PATH } = process.env;
  let scratch: ReturnType<typeof temporaryDirectory>;
  let mock: MockKubectl;
  let stores = 0;
  beforeEach(() => {
    scratch = temporaryDirectory();
    mock = new MockKubectl(join(scratch.path, 'bin'));
    process.env.PATH = mock.path;
  });
  afterEach(() => {
    process.env.PATH = PATH;
    scratch.remove();
  });
  const shard = (): Shard => new Shard(join(scratch.path, `pod-${stores++}`));

  /** `code` is what the journals alone say. */
  async function follow(more: Partial<Job> = {}, signal = new AbortController().signal) {
    const directory = join(scratch.path, 'received');
    const job = {
      name: 'job',
      image: 'gate:1',
      shards: 1,
      suite: [],
      directory,
      whyForeign: () => undefined,
    };
    const limits = { pollMs: 5, startTimeoutMs: 60_000, deadlineMs: 60_000 };
    const kubectl = new Kubectl({ context: CONTEXT, namespace: 'tests' }, '--kubernetes');
    const outcome = await runJob(
      { ...job, ...limits, kubectl, ...more },
      terminalObserver(true),
      signal,
    ).finally(() => {
      assert.ok(mock.calls.every((call) => call.startsWith(`--context=${CONTEXT} --namespace=tests `)));
      assert.ok(mock.calls.some((call) => call.includes(' delete jobs.batch job ')));
    });
    const joined = joinAttempts(findJournals(directory).map(readJournal));
    const code = judgeSuite(joined, directory).exitCode;
    return { code, problems: outcome.problems.join('\n'), notes: outcome.notes.join('\n') };
  }

  /** The first pod is seen once and is then gone. The second one passes. */
  function replace(state: object, log: string[]): void {
    mock.states([{ name: 'first', state }], [{ name: 'second', predecessors: 1, state: exited(0) }]);
    mock.logs('first', log);
    mock.logs('second', shard().run(true).run(true).end());
  }

  it('should open a log again that has broken off', async () => {
    const log = shard().run(true).end();
    mock.states([{ name: 'pod', state: RUNNING }]);
    mock.logs('pod', [log[0], log[1].slice(0, 40)], log);
    assert.deepEqual(await follow(), { code: 0, problems: '', notes: '' });
  });

  for (const [how, logOf] of [
    ['deleted', (valid: boolean) => shard().run(valid).end(143)],
    ['killed', (valid: boolean) => shard().run(valid).log],
  ] as const) {
    it(`should be green after a ${how} pod was replaced, and say so`, async () => {
      replace(RUNNING, logOf(true));
      const notes = 'The pod first of shard 1 was deleted or killed after 1 run.';
      assert.deepEqual(await follow(), { code: 0, problems: '', notes });
    });

    it(`should keep the violation of a ${how} pod whose replacement passes`, async () => {
      replace(RUNNING, logOf(false));
      assert.equal((await follow()).code, 1);
    });
  }

  for (const [what, damage] of [
    ['has a gap', (log: string[]) => log.toSpliced(1, 1)],
    ['ends in half a line', (log: string[]) => [log[0], log[1].slice(0, 50)]],
    ['is gone', () => ['unable to retrieve container logs for containerd://1']],
  ] as const)
    it(`should not let a replacement make up for a log that ${what}`, async () => {
      replace(RUNNING, damage(shard().run(false).run(true).log));
      const { code, problems } = await follow();
      assert.equal(code, 2);
      assert.match(problems, /^Shard 1 is incomplete: results of the pod first were lost/);
    });

  it('should not be green after a pod that it has never seen', async () => {
    mock.states([{ name: 'second', predecessors: 1, state: exited(0) }]);
    mock.logs('second', shard().run(true).end());
    assert.equal((await follow()).code, 2);
  });

  it('should not be green after a pod that ran out of memory', async () => {
    replace(exited(137, 'OOMKilled'), shard().run(true).log);
    const { code, problems } = await follow();
    assert.equal(code, 2);
    assert.match(problems, /ran out of memory/);
  });

  it('should not be green with the rotated log of a pod that has succeeded', async () => {
    mock.states([{ name: 'pod', state: exited(0) }]);
    mock.logs('pod', shard().run(true).end().slice(-1));
    assert.equal((await follow()).code, 2);
  });

  it('should delete the job when it is interrupted, and keep the runs', async () => {
    const interrupt = new AbortController();
    mock.states([{ name: 'pod', state: RUNNING }]);
    mock.logs('pod', shard().run(false).log);
    const followed = follow({}, interrupt.signal);
    await until(() => mock.calls.some((call) => call.includes(' logs ')));
    interrupt.abort();
    assert.equal((await followed).code, 1);
  });

  it('should stop at its deadline, and at the first sign of a wrong image', async () => {
    mock.states([{ name: 'pod', state: RUNNING }]);
    mock.logs('pod', shard().log);
    assert.match(
      (await follow({ whyForeign: ({ plan }) => `it has ${plan}` })).problems,
      /^Wrong image: it has digest/,
    );
    mock = new MockKubectl(join(scratch.path, 'again'));
    process.env.PATH = mock.path;
    await assert.rejects(follow({ deadlineMs: 1 }), /has not ended in 1 ms\. Allow more with --deadline/);
  });

  const unscheduled = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: 'no cpu' };
  for (const [pod, name, message] of [
    [
      { state: { waiting: { reason: 'ErrImagePull', message: 'denied' } } },
      'UsageError',
      /ErrImagePull: denied\nCheck --image/,
    ],
    [{ conditions: [unscheduled] }, 'HarnessError', /Unschedulable: no cpu\n.*--start-timeout/],
    [{ state: exited(1) }, 'UsageError', /exited with 1:\n +Cannot find module\nThe image needs node/],
  ] as const)
    it(`should give up on a pod that cannot start, with ${String(message)}`, async () => {
      mock.states([{ name: 'pod', ...pod }]);
      mock.logs('pod', ['Cannot find module\n']);
      await assert.rejects(follow({ startTimeoutMs: 20 }), { name, message });
    });

  it('should give up on a cluster that has stopped responding', async () => {
    mock.write('fails.get', 'connection refused');
    mock.write('fails.delete', 'connection refused');
    await assert.rejects(follow({ startTimeoutMs: 20 }), /stopped responding: connection refused/);
  });
});
