/** The nodes of a killed harness end by themselves. The next start ends those that are paused. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isAlive } from '../../../harness/platform/owner.ts';
import { processRuntime } from '../../../harness/programs/process/runtime.ts';
import { sleep } from '../../../harness/base/time.ts';
import { DEADLINE_MS } from '../../support/until.ts';

const HARNESS = fileURLToPath(new URL('../../fixtures/harness-to-kill.ts', import.meta.url));

describe('nodes of a killed harness', () => {
  let directory: string;
  let harness: ChildProcess;
  let marks: Record<string, string>;

  const shared = tmpdir();

  /** Starts a harness with the nodes n1 (running), n2 (paused) and n3 (throttled) in another process. */
  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-orphans-'));
    // The records of runs lie there. Harnesses of other tests must not find this one, and clean up after it.
    process.env['TMPDIR'] = directory;
    harness = spawn(process.execPath, [HARNESS, directory], { stdio: ['ignore', 'pipe', 'inherit'] });
    assert.ok(harness.stdout);
    const [line] = (await once(harness.stdout, 'data')) as [Buffer];
    marks = (JSON.parse(line.toString()) as { nodes: Record<string, string> }).nodes;
  });

  afterEach(async () => {
    if (harness.exitCode === null && harness.signalCode === null) {
      harness.kill('SIGKILL');
      await once(harness, 'exit');
    }
    await processRuntime.reap();
    process.env['TMPDIR'] = shared;
    rmSync(directory, { recursive: true });
  });

  const alive = (): Record<string, boolean> =>
    Object.fromEntries(Object.entries(marks).map(([node, mark]) => [node, isAlive(mark)]));

  /** Waits until the nodes are as expected, up to a deadline. */
  async function settled(expected: Record<string, boolean>): Promise<Record<string, boolean>> {
    const deadline = Date.now() + DEADLINE_MS;
    while (JSON.stringify(alive()) !== JSON.stringify(expected) && Date.now() < deadline) await sleep(10);
    return alive();
  }

  it('should not touch nodes whose harness is alive', async () => {
    const lines = await processRuntime.reap();
    assert.deepEqual(
      lines.filter((line) => line.includes(`orphans-${harness.pid}`)),
      [],
    );
    assert.deepEqual(alive(), { n1: true, n2: true, n3: true });
  });

  it('should end running nodes with the harness, and paused ones at the next start', async () => {
    harness.kill('SIGKILL');
    await once(harness, 'exit');
    // The throttled node may or may not be stopped at this moment.
    const { n3 = true, ...others } = await settled({ n1: false, n2: true, n3: true });
    assert.deepEqual(others, { n1: false, n2: true });
    const record = join(tmpdir(), `splitbrain-${process.getuid?.()}`, `orphans-${harness.pid}.json`);
    const own = readFileSync(record, 'utf8');
    // A harness in another PID namespace only seems dead from here.
    writeFileSync(record, JSON.stringify({ ...JSON.parse(own), namespace: 'pid:[1]' }));
    assert.deepEqual([await processRuntime.reap(), alive().n2], [[], true]);
    writeFileSync(record, own);
    const lines = await processRuntime.reap();
    const ended = (node: string): boolean => lines.some((line) => line.includes(`process ${marks[node]} `));
    assert.deepEqual([ended('n1'), ended('n2'), ended('n3')], [false, true, n3]);
    const none = { n1: false, n2: false, n3: false };
    assert.deepEqual(await settled(none), none);
    assert.equal(existsSync(record), false);
  });
});
