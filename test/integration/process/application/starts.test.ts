/** Starts that fail on processes. test/unit/harness/run/start.test.ts has the rules that judge them. */
import assert from 'node:assert/strict';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { Chatters } from '../../../fixtures/external/chatter.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

describe('a start that fails on processes', () => {
  const store = temporaryDirectory();
  after(store.remove);

  it('should be a finding if the instance starts alone', async function () {
    requirePrograms(this, 'redis-server');
    const { findings, problem } = await runApp(
      'starts --runtime process --param fails=second,by=exiting',
      store.path,
      1,
    );
    assert.match(findings, /^startup: app-\d exited while it started.*: the migration is locked\.$/);
    assert.match(JSON.stringify(problem.statements.rows), /incr migrating/i);
  });

  function create(own) {
    const service = {
      command: 'sh',
      args: ['-c', 'echo my words; exec sleep 600'],
      ports: ['client'],
      ...own,
    };
    return new Chatters(serviceAsProcesses(service, store.path), ['n1']);
  }

  const MISTAKES = {
    exits: [{ args: ['-c', 'echo my words; exit 3'] }, /n1 exited \(exit code 3\).*my words/s],
    'never gets ready': [{ readyTimeoutMs: 1 }, /n1 was not ready within/],
    'cannot be set up': [
      { ready: () => true, setup: () => assert.fail('no schema') },
      /setup failed: no schema/,
    ],
  };
  for (const [mistake, [own, message]] of Object.entries(MISTAKES))
    it(`should be bad usage if a service ${mistake}`, async () => {
      await using nodes = create(own);
      await assert.rejects(nodes.cluster.start(), { name: 'UsageError', message });
    });

  it('should include an exit after the node was ready', async () => {
    await using nodes = create({
      ready: async () => (await nodes.cluster.state('n1')) === 'running',
      async setup() {
        await nodes.cluster.kill('n1');
      },
    });
    await assert.rejects(nodes.cluster.start(), { name: 'UsageError', message: /n1 exited/ });
  });

  it('should not include a service that stays up', async () => {
    await using nodes = create({ ready: () => true, setup: () => undefined });
    await nodes.cluster.start();
  });
});

describe('an application that warms up in its first requests', () => {
  const store = temporaryDirectory();
  after(store.remove);

  it('should meet its faults after that', async function () {
    requirePrograms(this, 'redis-server');
    const flags = '--runtime process --nemesis statements:delay --rate 100 --operation-timeout 2m';
    const { faults, read } = await runApp(`starts ${flags} --param fails=never,warmUpMs=3000`, store.path, 0);
    const history = read('history.jsonl')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    assert.ok(faults[0].start > history.find(({ type }) => type === 'ok').time, JSON.stringify(faults[0]));
    assert.match(read('report.html'), /the run was prolonged by/);
  });
});
