/**
 * `splitbrain test` in containers, when the harness or the engine goes away in the middle. The history is still
 * readable, and in the end nothing is left running.
 */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { type Server, type Socket, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { readHistory } from '../../../harness/history/formats/read.ts';
import type { TestPlan } from '../../../harness/store/results.ts';
import { requireDocker } from '../../integration/docker/engine.ts';
import { latest, splitbrain, temporaryDirectory, untilAtWork } from '../../support/e2e/cli.ts';
import { containersOf } from '../../support/e2e/containers.ts';

/** A run that is short and easy to check, for tests of the start. */
const QUICK = [
  '--nodes',
  '1',
  '--nemesis',
  'none',
  '--workload',
  'append',
  '--time-limit',
  '1s',
  '--rate',
  '100',
];

describe('an interrupted run in containers', () => {
  before(requireDocker);
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const run = (...more: string[]): string[] => ['test', 'raft', '--runtime', 'docker', ...more];

  it('should clean up at the next start after the harness was killed during a fault', async () => {
    const store = join(scratch.path, 'killed');
    const children: ChildProcess[] = [];
    const killed = splitbrain(
      run(
        '--nodes',
        '3',
        '--nemesis',
        'pause:minority,partition',
        '--interval',
        '1s',
        '--time-limit',
        '60s',
        '--out',
        store,
      ),
      {
        started: (child) => children.push(child),
      },
    );
    await untilAtWork(store);
    const { runId } = JSON.parse(readFileSync(latest(store, 'test.json'), 'utf8')) as TestPlan;
    // There may be another container, which was just probing a node's network.
    assert.ok((await containersOf(runId)).length >= 3);
    children[0].kill('SIGKILL');
    await killed;
    const { history } = await readHistory(latest(store, 'history.jsonl'));
    assert.ok(history.length >= 100);
    const next = await splitbrain(run(...QUICK, '--out', join(scratch.path, 'next')));
    assert.equal(next.code, 0, next.stdout + next.stderr);
    // The next start may have been that of another test. integration/serial/reap.test.ts checks what it says.
    assert.deepEqual(await containersOf(runId), []);
  });

  it('should end early when the engine goes away, report that, and keep the history', async () => {
    const store = join(scratch.path, 'engine-gone');
    const socket = join(scratch.path, 'docker.sock');
    const engine = await forwardedEngine(socket);
    // The time limit is longer than the timeout of this test.
    const running = splitbrain(
      run('--nodes', '3', '--nemesis', 'kill', '--interval', '2s', '--time-limit', '4m', '--out', store),
      {
        env: { DOCKER_HOST: `unix://${socket}` },
      },
    );
    await untilAtWork(store);
    engine.close();
    const { code, stdout, stderr } = await running;
    assert.equal(code, 255, stdout + stderr);
    assert.match(stdout + stderr, /went away|stopped responding|does not respond/i);
    assert.doesNotMatch(stderr, /^\s+at /m);
    const { history } = await readHistory(latest(store, 'history.jsonl'));
    assert.ok(history.length >= 100);
    const next = await splitbrain(run(...QUICK, '--out', join(scratch.path, 'after')));
    assert.equal(next.code, 0, next.stdout + next.stderr);
    const { runId } = JSON.parse(readFileSync(latest(store, 'test.json'), 'utf8')) as TestPlan;
    assert.deepEqual(await containersOf(runId), []);
  });
});

/** A proxy for the engine's socket. It can go away without disturbing other users of the engine. */
async function forwardedEngine(path: string): Promise<{ close(): void }> {
  const sockets = new Set<Socket>();
  const server: Server = createServer((near) => {
    const far = connect('/var/run/docker.sock');
    for (const socket of [near, far]) {
      sockets.add(socket);
      socket.on('error', () => socket.destroy());
    }
    near.pipe(far).pipe(near);
  });
  await new Promise<void>((resolve) => server.listen(path, resolve));
  return {
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
