/** What holds for both simulated servers: they repeat, they are watched, and they leave nothing behind. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listProcesses } from '../../../../harness/platform/process-table.ts';
import { Keeper } from '../../../../harness/external/simulated/servers/keeper.ts';
import { diagnoseSimulatedServers } from '../../../../harness/tasks/doctor.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { until } from '../../../support/until.ts';
import { startRig, useServers } from './rig.ts';
import { tour } from './tour.ts';

/** Makes the program an ordinary user that can still read this checkout. */
const AS_USER = ['--map-user=65534', '--map-group=65534'];
const exists = (pid) => existsSync(`/proc/${pid}`);
const listLeftovers = (directory) => globSync('splitbrain-*/*', { cwd: directory });

/** Each process comes before its children. */
function listDescendants(root, table = listProcesses()) {
  return table
    .filter(({ parent }) => parent === root)
    .flatMap(({ pid }) => [pid, ...listDescendants(pid, table)]);
}

/** Returns a function that lists the processes that this test has started since. */
function watchProcesses() {
  const before = listDescendants(process.pid);
  return () => listDescendants(process.pid).filter((pid) => !before.includes(pid));
}

describe('simulated servers', () => {
  const store = temporaryDirectory();
  useServers();
  beforeEach(() => Keeper.dismissIdle());
  after(store.remove);

  it('should repeat byte for byte: after another run, and in another process, directory, cache and user', async () => {
    const transcripts = [];
    for (const kind of ['postgres', 'redis']) {
      const other = await tour(kind, '2');
      transcripts.push(await tour(kind, '1'));
      assert.notEqual(transcripts.at(-1), other);
    }
    const TMPDIR = join(store.path, 'a long: name '.repeat(12));
    mkdirSync(TMPDIR);
    const asUser = spawnSync('unshare', [...AS_USER, 'true']).status === 0 ? ['unshare', ...AS_USER] : [];
    const [command, ...args] = [...asUser, process.execPath, join(import.meta.dirname, 'tour.ts')];
    const env = { PATH: process.env.PATH, TMPDIR, TZ: 'Asia/Tokyo' };
    const repeated = JSON.parse(String(execFileSync(command, args, { env, maxBuffer: Infinity })));
    assert.deepEqual(repeated.join().split('\n'), transcripts.join().split('\n'));
    await until(() => listLeftovers(TMPDIR).length === 0);
  });

  it('should end a turn that spins, but not while the harness stands at a breakpoint', async () => {
    await using rig = await startRig('redis', { turnLimitMs: 200 });
    const call = rig.connectRedis();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
    assert.equal(await call('PING'), '+PONG\r\n');
    await assert.rejects(call('EVAL', 'while true do end', 0), /connection/);
    assert.match(
      String(rig.failures),
      /^HarnessError: db1: at .* of redis hangs: it has used 200 ?ms of CPU time/,
    );
    assert.equal(rig.server.state, 'down');
  });

  for (const [name, index, signal, cause] of [
    ['keeper', 0, 'SIGKILL', /died, although no fault killed it/],
    ['main process', 1, 'SIGKILL', /died of SIGKILL/],
    ['main process', 1, 'SIGSTOP', /hangs: it has been blocked for 200 ?ms/],
  ]) {
    it(`should report a ${signal} of the ${name}, and work in the next run`, async () => {
      const listStarted = watchProcesses();
      const rig = await startRig('redis', { turnLimitMs: 200 });
      process.kill(listStarted()[index], signal);
      await until(() => rig.sleep(100).then(() => rig.server.state === 'down'));
      await rig.server.close();
      assert.match(String(rig.failures), cause);
      await using next = await startRig('redis', { turnLimitMs: 200 });
      assert.equal(await next.connectRedis()('PING'), '+PONG\r\n');
    });
  }

  it('should report a backend that dies, and leave no process or descriptor', async () => {
    const descriptors = readdirSync('/proc/self/fd').length;
    const listStarted = watchProcesses();
    await using rig = await startRig('postgres');
    const listBackends = watchProcesses();
    const sql = await rig.connectPostgres();
    const started = listStarted();
    process.kill(listBackends()[0], 'SIGKILL');
    await assert.rejects(sql('SELECT 1'), /connection/);
    assert.match(String(rig.failures), /db1: .* a process of postgres died/);
    assert.deepEqual(started.filter(exists), [started[0]]);
    await rig.server.close();
    Keeper.dismissIdle();
    await until(() => !exists(started[0]) && readdirSync('/proc/self/fd').length <= descriptors);
  });

  it('should leave nothing when the harness is killed in the middle of a turn', async () => {
    const TMPDIR = mkdtempSync(join(store.path, 'killed-'));
    const program = `
      const rig = await (await import('./rig.ts')).startRig('postgres');
      const sql = await rig.connectPostgres();
      console.log('connected');
      await sql('DO $$ BEGIN LOOP END LOOP; END $$');`;
    const options = { cwd: import.meta.dirname, env: { ...process.env, TMPDIR } };
    using harness = spawn(process.execPath, ['-e', program], options);
    await once(harness.stdout, 'data');
    const [, ...processes] = listDescendants(harness.pid);
    assert.ok(processes.length > 2 && listLeftovers(TMPDIR).length > 0);
    harness.kill('SIGKILL');
    await until(() => listLeftovers(TMPDIR).length === 0);
    assert.deepEqual(processes.filter(exists), []);
  });

  it('should refuse a script in place of the program', async () => {
    const executable = join(store.path, 'redis-server');
    writeFileSync(executable, '#!/bin/sh\n', { mode: 0o755 });
    const program = { kind: 'redis', executable, settings: {} };
    await assert.rejects(startRig('redis', { program }), /UsageError: .* it is a script.* --runtime process/);
  });

  it('should let doctor say what is missing', () => {
    const { PATH } = process.env;
    assert.equal(diagnoseSimulatedServers().status, 'ok');
    process.env.PATH = '';
    const { status, detail } = diagnoseSimulatedServers();
    process.env.PATH = PATH;
    assert.equal(status, 'limited');
    assert.match(detail, /need a C compiler.*apt-get install gcc.*has no redis-server/);
  });
});
