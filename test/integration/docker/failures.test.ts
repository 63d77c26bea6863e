/** Failures of the engine and of containers, and the messages that users get. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DockerEngine, findEngine } from '../../../harness/platform/docker/engine.ts';
import { LOCAL } from '../../../harness/platform/docker/reach.ts';
import { choosePort } from '../../../harness/cluster/ports.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import { messageOf } from '../../../harness/base/errors.ts';
import { requireDocker } from './engine.ts';
import { notebooks, remainsOf } from './fixture.ts';

/** A proxy between a cluster and its engine. It can stop answering or go away. */
class EngineProxy implements AsyncDisposable {
  readonly address: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ pauseOnConnect: true }, (socket) => {
    this.#accept(socket);
  });
  readonly #target: string;
  #silent = false;

  constructor(target: DockerEngine) {
    this.#target = target.address.replace('unix://', '');
    const path = join(this.#directory, 'docker.sock');
    this.address = `unix://${path}`;
    this.#server.listen(path);
  }

  /** With `silent`, the proxy still accepts connections but never answers. */
  silence(silent: boolean): void {
    this.#silent = silent;
    for (const socket of this.#sockets) socket.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #accept(socket: Socket): void {
    this.#keep(socket);
    if (this.#silent) return;
    const onward = this.#keep(connect(this.#target));
    socket.pipe(onward).pipe(socket);
  }

  #keep(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
    return socket;
  }
}

describe('docker failures', () => {
  before(requireDocker);

  const endings = {
    fails: /^n1 did not start: the notebook is lost: .* \(at .*notebook\.ts:\d+\)$/,
    exits: /^Node n1: its program exited with exit code 3 before it was ready\. /,
  };
  for (const [mode, words] of Object.entries(endings)) {
    it(`should explain why a node whose program ${mode} did not start`, async () => {
      await using fixture = notebooks(['n1'], { mode });
      await assert.rejects(fixture.cluster.start(), (error) => {
        assert.match(messageOf(error), words);
        assert.match(error.stack, /failIfEnded/, 'seen from the container, not from a deadline');
        return true;
      });
    });
  }

  it('should choose another port if another program takes the chosen one', async () => {
    const blocker = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => blocker.once('listening', resolve));
    const taken = (blocker.address() as AddressInfo).port;
    const ports = [taken];
    const pickPort = (): Promise<number> =>
      Promise.resolve(ports.shift()).then((port) => port ?? choosePort());
    await using fixture = notebooks(['n1'], {}, { published: { ...LOCAL, pickPort } });
    await fixture.cluster.start();
    assert.deepEqual(ports, [], 'the taken port was tried');
    assert.notEqual(fixture.cluster.endpoint('n1'), `http://127.0.0.1:${taken}`);
    assert.equal((await fixture.cluster.call('n1', 'read', {}, 10_000)).kind, 'answer');
    blocker.close();
  });

  it('should give up and name the ports it tried if all of them are taken', async () => {
    const blocker = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => blocker.once('listening', resolve));
    const taken = (blocker.address() as AddressInfo).port;
    await using fixture = notebooks(
      ['n1'],
      {},
      { published: { ...LOCAL, pickPort: () => Promise.resolve(taken) } },
    );
    await assert.rejects(fixture.cluster.start(), {
      name: 'HarnessError',
      message: new RegExp(`Node n1: ports ${taken}, .* were all in use`),
    });
    blocker.close();
  });

  it('should report an engine that does not answer, name what remains, and clean up when it is back', async () => {
    const engine = findEngine();
    await using proxy = new EngineProxy(engine);
    await using fixture = notebooks(['n1'], {}, { engine: new DockerEngine(proxy.address, 8000) });
    const { cluster, plan } = fixture;
    await cluster.start();
    assert.equal(await cluster.state('n1'), 'running');
    proxy.silence(true);
    const stopped = {
      name: 'HarnessError',
      message: /Docker stopped responding at unix:.*asked to kill node n1/,
    };
    await assert.rejects(cluster.kill('n1'), stopped);
    await assert.rejects(cluster.stop(), {
      name: 'HarnessError',
      message: /Could not remove these Docker resources of run .*The next run/,
    });
    assert.equal((await remainsOf(engine, plan.runId)).length, 3);
    proxy.silence(false);
    await cluster.stop();
    assert.deepEqual(await remainsOf(engine, plan.runId), []);
  });

  it('should tell the user what to do if no engine answers', async () => {
    const before = process.env['DOCKER_HOST'];
    process.env['DOCKER_HOST'] = 'unix:///nowhere/docker.sock';
    try {
      const availability = await dockerRuntime.probe();
      assert.equal(availability.available, false);
      assert.match(availability.detail, /ENOENT \/nowhere\/docker.sock/);
      assert.match(availability.remedy, /start the Docker daemon at DOCKER_HOST .* or unset/);
      await using fixture = notebooks(['n1']);
      await assert.rejects(fixture.cluster.start(), {
        name: 'HarnessError',
        message: /Docker does not respond at unix:\/\/\/nowhere/,
      });
    } finally {
      if (before === undefined) delete process.env['DOCKER_HOST'];
      else process.env['DOCKER_HOST'] = before;
    }
    assert.equal((await dockerRuntime.probe()).available, true);
  });
});
