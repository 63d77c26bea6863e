/** The client of the engine: where it connects, and how it treats answers, refusals and silence. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  DockerEngine,
  EngineError,
  findEngine,
  isRefusal,
} from '../../../../../harness/platform/docker/engine.ts';
import { buildImage, packDockerfile } from '../../../../../harness/platform/image/build.ts';
import { builtImages, removeImage } from '../../../../../harness/platform/image/remove.ts';

describe('docker engine', () => {
  let directory: string;
  let server: Server;
  let host: string | undefined;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
    host = process.env['DOCKER_HOST'];
  });
  afterEach(() => {
    server.close();
    server.closeAllConnections();
    rmSync(directory, { recursive: true });
    if (host === undefined) delete process.env['DOCKER_HOST'];
    else process.env['DOCKER_HOST'] = host;
  });

  async function engineThat(answer: RequestListener, timeoutMs?: number): Promise<DockerEngine> {
    const path = join(directory, 'docker.sock');
    server = createServer(answer).listen(path);
    await new Promise((resolve) => server.once('listening', resolve));
    return new DockerEngine(`unix://${path}`, timeoutMs);
  }

  it('should report its version', async () => {
    const engine = await engineThat((_, response) => {
      response.setHeader('content-type', 'application/json');
      response.end('{"Version":"20.10.24","Arch":"arm64","KernelVersion":"6.1"}');
    });
    assert.deepEqual(await engine.version(), { version: '20.10.24', architecture: 'arm64', kernel: '6.1' });
  });

  for (const [name, MinAPIVersion, ApiVersion, expected] of [
    ['19.03', '1.12', '1.40', '1.40'],
    ['28', '1.24', '1.51', '1.41'],
    ['29', '1.44', '1.52', '1.44'],
    ['of the far future', '1.100', '1.120', '1.100'],
  ]) {
    it(`should speak version ${expected} of the API with an Engine ${name}, and ask for its range once`, async () => {
      const paths = [];
      const engine = await engineThat((request, response) => {
        paths.push(request.url);
        response.end(JSON.stringify({ MinAPIVersion, ApiVersion }));
      });
      for (const asked of [engine, engine.within(1000)]) await asked.ask('tell', (docker) => docker.info());
      assert.deepEqual(paths, ['/version', `/v${expected}/info`, `/v${expected}/info`]);
    });
  }

  it('should see the failure of a build in either field of its report', async () => {
    let last;
    const engine = await engineThat((request, response) =>
      request.resume().on('end', () => response.end(`{"stream":"a step\\n"}\n${JSON.stringify(last)}\n`)),
    );
    const build = () =>
      buildImage(engine, packDockerfile('FROM a'), { t: 'b' }, new AbortController().signal);
    for (last of [{ errorDetail: { message: 'it broke' } }, { error: 'it broke' }])
      await assert.rejects(build(), { message: 'it broke', output: 'a step\n' });
    last = { stream: 'done' };
    await build();
  });

  it('should remove only the images that splitbrain has built, and force none', async () => {
    const inherited = { 'splitbrain.built': 'splitbrain-build:0123456789ab' };
    const images = [
      { Created: 1, RepoTags: ['splitbrain-node:0123456789ab', 'mine:1'] },
      { Created: 2, RepoTags: ['splitbrain-debian:0123456789ab'] },
      { Created: 3, Id: 'sha256:ours', RepoTags: ['<none>:<none>'], Labels: inherited },
      { Created: 4, Id: 'sha256:theirs', RepoTags: null, Labels: null },
      { Created: 5, RepoTags: ['splitbrain-build:latest', 'app:0123456789ab'], Labels: inherited },
    ];
    const removed = [];
    const engine = await engineThat(({ method, url }, response) => {
      if (url.includes('debian')) return response.writeHead(409).end('{"message":"a container uses it"}');
      if (method === 'DELETE') removed.push(url);
      response.end(JSON.stringify(images));
    });
    const obstacles = [];
    for (const image of await builtImages(engine)) obstacles.push(await removeImage(engine, image));
    assert.deepEqual(obstacles, [undefined, 'a container uses it', undefined]);
    assert.deepEqual(removed, ['/v1.41/images/sha256:ours', '/v1.41/images/splitbrain-node:0123456789ab']);
  });

  it("should report a refusal with its status and the engine's message", async () => {
    const engine = await engineThat((_, response) => {
      response.writeHead(409, { 'content-type': 'application/json' }).end('{"message":"it is paused"}');
    });
    await assert.rejects(engine.version(), (error) => {
      assert.ok(error instanceof EngineError);
      assert.deepEqual([isRefusal(error, 409), isRefusal(error, 404)], [true, false]);
      assert.equal(error.message, 'Docker refused to report its version: it is paused');
      return true;
    });
  });

  const silences: Record<string, RequestListener> = {
    'that nobody answers': () => undefined,
    'whose answer begins and never ends': (_, response) => response.writeHead(200).write('{"Version":'),
  };
  for (const [which, answer] of Object.entries(silences)) {
    it(`should end a request ${which}`, async () => {
      const engine = await engineThat(answer, 200);
      await assert.rejects(engine.version(), (error) => {
        assert.ok(error instanceof EngineError && error.status === undefined);
        assert.match(error.message, /Docker does not respond at unix:.*asked to report its version/);
        return true;
      });
    });
  }

  it('should use DOCKER_HOST, and refuse a malformed one', async () => {
    await engineThat((_, response) => response.end());
    process.env['DOCKER_HOST'] = 'unix:///somewhere/docker.sock';
    assert.equal(findEngine().address, 'unix:///somewhere/docker.sock');
    process.env['DOCKER_HOST'] = 'tcp://in valid';
    assert.throws(() => findEngine(), {
      name: 'UsageError',
      message: /DOCKER_HOST is "tcp:\/\/in valid"; expected/,
    });
  });
});
