/** Builds the base image from a Dockerfile on a fake engine, so that build machines need no registry. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { DockerEngine } from '../../../../../harness/platform/docker/engine.ts';
import { RECIPES } from '../../../../../harness/platform/image/recipes.ts';

const PREFIX = 'TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX';

describe('docker recipe of a registry', () => {
  let directory: string;
  let server: Server;
  let sent: string;
  const before = process.env[PREFIX];
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'))));
  afterEach(() => {
    server.close();
    server.closeAllConnections();
    rmSync(directory, { recursive: true });
    if (before === undefined) Reflect.deleteProperty(process.env, PREFIX);
    else process.env[PREFIX] = before;
  });

  /** Builds on an engine that answers the build request in this way. */
  async function build(answer: (response: ServerResponse) => void, signal = new AbortController().signal) {
    const socket = join(directory, 'docker.sock');
    server = createServer((request, response) => {
      if (request.url?.includes('/build') !== true) {
        response
          .setHeader('content-type', 'application/json')
          .end('{"IndexServerAddress":"https://hub.invalid/"}');
        return;
      }
      void text(request).then((archive) => {
        sent = archive;
        answer(response);
      });
    }).listen(socket);
    await new Promise((resolve) => server.once('listening', resolve));
    const recipe = RECIPES.find(({ how }) => how.includes('registry'));
    const engine = new DockerEngine(`unix://${socket}`);
    await recipe?.build({
      engine,
      hash: 'abc',
      repository: 'one',
      tag: 'two',
      signal,
    });
  }

  it('should send a Dockerfile whose base image comes from the given mirror', async () => {
    process.env[PREFIX] = 'mirror.invalid/hub';
    await build((response) => response.end('{"stream":"Successfully tagged one:two\\n"}\n'));
    assert.match(sent, /FROM mirror\.invalid\/hub\/node:\d+-bookworm-slim\nRUN apt-get update/);
  });

  it("should fail with the engine's message, which follows a status of success", async () => {
    const answer = '{"stream":"Step 1/3"}\n{"error":"manifest unknown"}\n';
    await assert.rejects(
      build((response) => response.end(answer)),
      {
        name: 'HarnessError',
        message: /manifest unknown; check whether `docker pull .*bookworm-slim` works/,
      },
    );
  });

  it('should end at once when it is interrupted', async () => {
    const interrupted = new AbortController();
    const building = build((response) => {
      response.write('{"stream":"Step 1/3"}\n');
      interrupted.abort();
    }, interrupted.signal);
    await assert.rejects(building, { name: 'HarnessError' });
  });
});
