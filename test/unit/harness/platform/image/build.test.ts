import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type ClientHttp2Session } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { listenOnLoopback } from '../../../../../harness/cluster/ports.ts';
import { DockerEngine } from '../../../../../harness/platform/docker/engine.ts';
import { BUILDKIT, buildImage, packDockerfile } from '../../../../../harness/platform/image/build.ts';

/** The status of a gRPC call, and the length of its answer. */
async function call(session: ClientHttp2Session, path: string): Promise<[string, number]> {
  const stream = session.request({ ':method': 'POST', ':path': path }).end(Buffer.alloc(5));
  const [[trailers], answer] = await Promise.all([once(stream, 'trailers'), buffer(stream)]);
  return [trailers['grpc-status'], answer.length];
}

describe('a build with BuildKit', () => {
  it('should have one session, which answers the engine and ends with a refused build', async () => {
    const sessions = new Map<string, ClientHttp2Session>();
    const ends: Promise<unknown>[] = [];
    let seen;
    await using engine = createServer(async (request, response) => {
      if (request.url === '/version') return void response.end('{}');
      const query = new URLSearchParams(request.url.split('?')[1]);
      const paths = ['grpc.health.v1.Health/Check', 'moby.filesync.v1.Auth/Credentials', 'other/Call'];
      const answers = paths.map((path) => call(sessions.get(query.get('session')), `/${path}`));
      seen = [query.get('version'), request.headers.connection, ...(await Promise.all(answers))];
      response.writeHead(500).end('no room');
    }).on('upgrade', (request, socket) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n');
      const session = connect('http://localhost', { createConnection: () => socket });
      sessions.set(request.headers['x-docker-expose-session-uuid'] as string, session);
      ends.push(new Promise((resolve) => session.on('error', () => undefined).on('close', resolve)));
    });
    const docker = new DockerEngine(`tcp://127.0.0.1:${await listenOnLoopback(engine)}`);
    const { signal } = new AbortController();
    await assert.rejects(
      buildImage(docker, packDockerfile(''), { t: 'a', version: BUILDKIT }, signal),
      /no room/,
    );
    assert.deepEqual(seen, ['2', 'close', ['0', 5], ['0', 5], ['12', 0]]);
    assert.equal((await Promise.all(ends)).length, 1);
  });
});
