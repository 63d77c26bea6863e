/**
 * The state after a run was cut short by the user, by the system, or by another run at the same time.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readHistory } from '../../../harness/history/formats/read.ts';
import {
  type CliResult,
  latest,
  splitbrain,
  temporaryDirectory,
  untilAtWork,
} from '../../support/e2e/cli.ts';
import { until } from '../../support/until.ts';

/** Command lines of the processes that run nodes of this run directory. */
function nodesOf(directory: string): string[] {
  return execFileSync('ps', ['-eo', 'pid,stat,args'], { encoding: 'utf8' })
    .split('\n')
    .filter((line) => line.includes(directory) && line.includes('.mjs') && !/^\s*\d+\s+Z/.test(line));
}

describe('interruption', function () {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const history = (store: string): string => latest(store, 'history.jsonl');

  async function interrupted(store: string, ...signals: readonly NodeJS.Signals[]): Promise<CliResult> {
    const children: ChildProcess[] = [];
    const finished = splitbrain(
      [
        'test',
        'raft',
        '--runtime',
        'process',
        '--nemesis',
        'pause:minority',
        '--interval',
        '1s',
        '--time-limit',
        '60s',
        '--out',
        store,
      ],
      { started: (child) => children.push(child) },
    );
    await untilAtWork(store);
    let stderr = '';
    children[0].stderr.on('data', (text) => (stderr += text));
    for (const [sent, signal] of signals.entries()) {
      // The system merges signals of the same kind until the process has handled the first one.
      if (sent > 0) await until(() => stderr.includes('interrupted: '));
      children[0].kill(signal);
    }
    return finished;
  }

  it('should stop the cluster on SIGINT and keep a readable history', async () => {
    const store = join(scratch.path, 'sigint');
    const { code, stdout, stderr } = await interrupted(store, 'SIGINT');
    assert.equal(code, 2, stdout + stderr);
    assert.deepEqual(nodesOf(store), []);
    const { history: entries } = await readHistory(history(store));
    assert.ok(entries.length >= 100);
    assert.match(readFileSync(latest(store, 'results.json'), 'utf8'), /interrupted/i);
  });

  it('should count two signals at once as one, because a terminal and a launcher both send one', async () => {
    const store = join(scratch.path, 'twice');
    const { code, stdout, stderr } = await interrupted(store, 'SIGINT', 'SIGINT');
    assert.equal(code, 2, stdout + stderr);
    assert.deepEqual(nodesOf(store), []);
  });

  it('should leave a readable history after SIGKILL, and nothing running after the next start', async () => {
    const store = join(scratch.path, 'sigkill');
    const { code } = await interrupted(store, 'SIGKILL');
    assert.equal(code, null);
    const { history: entries } = await readHistory(history(store));
    assert.ok(entries.length >= 100);
    const next = await splitbrain([
      'test',
      'raft',
      '--runtime',
      'process',
      '--nemesis',
      'none',
      '--workload',
      'append',
      '--time-limit',
      '3s',
      '--out',
      join(scratch.path, 'next'),
    ]);
    assert.equal(next.code, 0, next.stderr);
    assert.deepEqual(nodesOf(store), []);
    const checked = await splitbrain(['check', history(store), '--model', 'kv']);
    assert.equal(checked.code, 0, checked.stdout + checked.stderr);
  });

  it('should run three times at once without interference', async () => {
    const stores = ['a', 'b', 'c'].map((name) => join(scratch.path, name));
    const results = await Promise.all(
      stores.map((store, index) =>
        splitbrain([
          'test',
          'raft',
          '--runtime',
          'process',
          '--workload',
          'append',
          '--nemesis',
          'kill,partition',
          '--interval',
          '2s',
          '--time-limit',
          '6s',
          '--nodes',
          '3',
          '--concurrency',
          '4',
          '--rate',
          '100',
          '--seed',
          String(index),
          '--out',
          store,
        ]),
      ),
    );
    for (const [index, { code, stdout, stderr }] of results.entries()) {
      assert.equal(code, 0, stdout + stderr);
      assert.equal(readdirSync(join(stores[index], 'raft')).filter((name) => name !== 'latest').length, 1);
    }
  });
});
