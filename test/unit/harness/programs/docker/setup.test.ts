/** Starts a daemon that outlives its parent process, with a fake dockerd. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DockerEngine } from '../../../../../harness/platform/docker/engine.ts';
import { startDaemon } from '../../../../../harness/programs/docker/setup.ts';

/** Answers the request for its version like an engine, and writes its process id next to its socket. */
const DAEMON = `
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
const socket = process.argv[2];
writeFileSync(socket + '.pid', String(process.pid));
console.log('daemon ready');
createServer((_, response) => {
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify({ Version: '1.2.3', Arch: 'amd64', KernelVersion: '6' }));
}).listen(socket);
`;

describe('docker setup', () => {
  let directory: string;
  let socket: string;
  let log: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
    socket = join(directory, 'docker.sock');
    log = join(directory, 'log');
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  it('should start a daemon in its own session, and resolve when it answers', async () => {
    const script = join(directory, 'daemon.mjs');
    writeFileSync(script, DAEMON);
    const engine = new DockerEngine(`unix://${socket}`, 60_000);
    await startDaemon(engine, [process.execPath, script, socket], log);
    const pid = Number(readFileSync(`${socket}.pid`, 'utf8'));
    assert.deepEqual(await engine.version(), { version: '1.2.3', architecture: 'amd64', kernel: '6' });
    assert.match(readFileSync(log, 'utf8'), /daemon ready/);
    // The signal reaches a process group only if the process leads one.
    process.kill(-pid, 'SIGTERM');
  });

  it('should show the last output of a daemon that ends at once, and none of an earlier daemon', async () => {
    writeFileSync(log, 'an earlier daemon – now gone\n');
    const engine = new DockerEngine(`unix://${socket}`, 60_000);
    const dies = ['sh', '-c', 'echo no space for a graph driver >&2; exit 3'];
    await assert.rejects(startDaemon(engine, dies, log), {
      name: 'HarnessError',
      message: /^sh: exited immediately \(exit code 3\).*:\nno space for a graph driver$/,
    });
  });

  it('should report a missing program', async () => {
    const engine = new DockerEngine(`unix://${socket}`, 60_000);
    await assert.rejects(startDaemon(engine, [join(directory, 'nothing')], log), {
      name: 'HarnessError',
      message: /could not be started: .*ENOENT/,
    });
  });
});
