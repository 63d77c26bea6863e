/**
 * The faults that a real node causes in itself. test/integration/process tests those that kill it.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import { openDisk, type OpenDisk } from '../../../../harness/node/disk.ts';
import { NodeFaults } from '../../../../harness/node/faults.ts';
import { FakeClock } from '../../../support/clock.ts';

const BUSY_MS = 200;

describe('faults of a node', () => {
  let directory: string;
  let troubleFile: string;
  let faults: NodeFaults;
  let disk: OpenDisk;

  const write = (trouble: JsonObject): void => {
    writeFileSync(`${troubleFile}.new`, JSON.stringify(trouble));
    renameSync(`${troubleFile}.new`, troubleFile);
  };
  const ask = async (path: string, body: JsonObject = {}): Promise<Json> =>
    (await faults.handlers(disk)[path]?.(body)) ?? null;
  /** For how long an event blocks the thread. */
  const turnMs = (): number => {
    const wait = mock.method(Atomics, 'wait', () => 'timed-out');
    try {
      faults.beforeEvent();
      return wait.mock.calls.reduce((sum, call) => sum + call.arguments[3], 0);
    } finally {
      wait.mock.restore();
    }
  };
  const aheadMs = (): number => {
    using _stopped = new FakeClock();
    return faults.clock.wall() - Date.now();
  };

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-faults-'));
    troubleFile = join(directory, 'trouble.json');
    faults = new NodeFaults({ seed: '1', troubleFile }, () => undefined);
    disk = await openDisk(join(directory, 'data'), faults.gate);
  });

  afterEach(async () => {
    await disk.close();
    rmSync(directory, { recursive: true });
  });

  it('should have the faults that the harness sends, and none without', async () => {
    assert.equal(aheadMs(), 0);
    assert.deepEqual(
      await ask('_/trouble', { revision: 1, clock: { since: 0, offsetMs: 9000 }, disk: { full: true } }),
      { revision: 1 },
    );
    assert.equal(aheadMs(), 9000);
    await assert.rejects(disk.replace('x', new Uint8Array(1)), /ENOSPC/);
    await ask('_/trouble', { revision: 2 });
    assert.equal(aheadMs(), 0);
    await disk.replace('y', new Uint8Array(1));
  });

  it('should follow the highest revision', async () => {
    await ask('_/trouble', { revision: 5, clock: { since: 0, offsetMs: 9000 } });
    assert.deepEqual(await ask('_/trouble', { revision: 4 }), { revision: 5 });
    assert.equal(aheadMs(), 9000);
  });

  it('should refuse a malformed trouble, and keep the present one', async () => {
    await ask('_/trouble', { revision: 1, clock: { since: 0, offsetMs: 9000 } });
    await assert.rejects(ask('_/trouble', { revision: 2, clok: {} }), {
      name: 'Refusal',
      message: /^clok: expected one of/,
    });
    assert.equal(aheadMs(), 9000);
  });

  it('should start with the faults in the file, and name the file if it is malformed', () => {
    write({ revision: 3, clock: { since: 0, offsetMs: 5000 } });
    faults = new NodeFaults({ seed: '1', troubleFile }, () => undefined);
    assert.equal(aheadMs(), 5000);
    write({ revision: -1 });
    assert.throws(
      () => new NodeFaults({ seed: '1', troubleFile }, () => undefined),
      /trouble\.json: revision: expected a number from 0, found -1/,
    );
  });

  it('should block for each event, until the file ends that', async () => {
    assert.equal(turnMs(), 0);
    await ask('_/trouble', { revision: 1, busyMs: BUSY_MS });
    assert.equal(turnMs(), BUSY_MS);
    writeFileSync(troubleFile, '{"revision":');
    assert.equal(turnMs(), BUSY_MS, 'half a file changes nothing');
    write({ revision: 2 });
    assert.equal(turnMs(), BUSY_MS);
    assert.equal(turnMs(), 0);
  });

  it('should count the fail points that the program passes', async () => {
    for (const name of ['a', 'b', 'a']) faults.failPoint(name);
    assert.deepEqual(await ask('_/points'), { a: 2, b: 1 });
  });

  it('should crash only once, even across restarts', async () => {
    const died: string[] = [];
    writeFileSync(`${troubleFile}.fired`, '2');
    faults = new NodeFaults({ seed: '1', troubleFile }, (point) => died.push(point));
    await ask('_/trouble', { revision: 1, crash: { id: 2, name: 'a', passes: 1 } });
    faults.failPoint('a');
    assert.deepEqual(died, []);
  });

  it('should open files, and use the processor for the requested time', async () => {
    assert.deepEqual(await ask('_/descriptors'), { opened: true });
    const before = (await ask('_/usage')) as { cpuMs: number };
    const { cpuMs, ms } = (await ask('_/processor', { cpuMs: 20 })) as { cpuMs: number; ms: number };
    const after = (await ask('_/usage')) as { cpuMs: number };
    assert.ok(after.cpuMs - before.cpuMs >= cpuMs, `${before.cpuMs} to ${after.cpuMs} ms`);
    assert.ok(cpuMs >= 20 && cpuMs < 40, `${cpuMs} ms`);
    assert.ok(ms >= cpuMs * 0.9);
    await assert.rejects(ask('_/processor', { cpuMs: 5000 }), /up to 1000/);
    assert.throws(() => faults.handlers(disk)['_/eat']?.({}), /expected a number limitMiB above 0/);
  });
});
