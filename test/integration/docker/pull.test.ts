/** Docker pulls a missing image. Every name here points at a registry of this test, on loopback. */
import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { gzipSync } from 'node:zlib';
import { listenOnLoopback } from '../../../harness/cluster/ports.ts';
import { ensureUserImage } from '../../../harness/external/pods/image.ts';
import { packTexts } from '../../../harness/platform/docker/archive.ts';
import { findEngine, ifMissing } from '../../../harness/platform/docker/engine.ts';
import { hasImage } from '../../../harness/platform/image/image.ts';
import { requireDocker } from './engine.ts';

const TYPE = 'application/vnd.docker';
const digestOf = (bytes) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;

/** The responses of a registry with the image `shop:latest`, by path. `broken:latest` lacks its layer. */
function listResponses(architecture) {
  const tar = packTexts(new Map([['/unique', randomUUID()]]));
  const layer = gzipSync(tar);
  const rootfs = { type: 'layers', diff_ids: [digestOf(tar)] };
  const config = Buffer.from(JSON.stringify({ architecture, os: 'linux', rootfs }));
  const point = (type, bytes) => ({
    mediaType: `${TYPE}.${type}`,
    size: bytes.length,
    digest: digestOf(bytes),
  });
  const manifest = JSON.stringify({
    schemaVersion: 2,
    mediaType: `${TYPE}.distribution.manifest.v2+json`,
    config: point('container.image.v1+json', config),
    layers: [point('image.rootfs.diff.tar.gzip', layer)],
  });
  const responses = new Map([
    ['/v2/', '{}'],
    [`/v2/shop/blobs/${digestOf(layer)}`, layer],
  ]);
  for (const name of ['shop', 'broken']) {
    responses.set(`/v2/${name}/blobs/${digestOf(config)}`, config);
    for (const tag of ['latest', digestOf(manifest)]) responses.set(`/v2/${name}/manifests/${tag}`, manifest);
  }
  return responses;
}

describe('a missing image', () => {
  const engine = findEngine();
  let registry;
  let host;
  let requests;
  let lines;
  before(requireDocker);
  beforeEach(async () => {
    const responses = listResponses((await engine.version()).architecture);
    requests = 0;
    lines = [];
    registry = createServer(({ url }, response) => {
      requests++;
      const body = responses.get(url);
      const [status, code] = url.includes('private') ? [403, 'DENIED'] : [404, 'MANIFEST_UNKNOWN'];
      const errors = [{ code, message: code.toLowerCase().replace('_', ' ') }];
      if (body === undefined)
        return response
          .writeHead(status, { 'content-type': 'application/json' })
          .end(JSON.stringify({ errors }));
      const type = `${TYPE}.distribution.manifest.v2+json`;
      return response.writeHead(200, { 'content-type': type, 'content-length': body.length }).end(body);
    });
    host = `127.0.0.1:${await listenOnLoopback(registry)}`;
  });
  afterEach(async () => {
    registry.close().closeAllConnections();
    await engine
      .ask('remove an image', (docker) => docker.getImage(`${host}/shop`).remove())
      .catch(ifMissing);
  });

  const ensure = (image, signal = new AbortController().signal) =>
    ensureUserImage(engine, image, { progress: (line) => lines.push(line), signal });
  const refuses = (image, message) => assert.rejects(ensure(image), { name: 'UsageError', message });

  it('should be pulled once for all nodes, with progress, and never again', async () => {
    const name = `${host}/shop`;
    const { signal } = new AbortController();
    assert.deepEqual(await Promise.all([ensure(name, signal), ensure(name, signal)]), [name, name]);
    assert.ok(await hasImage(engine, name));
    assert.equal(lines.filter((line) => line === `pulling the image ${name}`).length, 1);
    assert.match(lines.at(-1), /^image .*shop pulled in \d/);
    requests = 0;
    await ensure(name);
    assert.equal(requests, 0);
  });

  it('should not be pulled if a compose file forbids it', async () => {
    const image = { local: `${host}/shop`, place: 'compose.yml:4' };
    await refuses(image, /^compose\.yml:4: .*has no image.*run `docker pull 127/);
    assert.equal(requests, 0);
    await ensure(image.local);
    assert.equal(await ensure(image), image.local);
  });

  it('should be refused in one line with the cause and the remedy', async () => {
    await refuses(
      `${host}/shop:2`,
      /^image: cannot pull \S+shop:2: .*(unknown|not found).*; correct the name or the tag/,
    );
    await refuses(`${host}/private`, /^image: cannot pull \S+private: .*(denied|Forbidden).*`docker login`$/);
    await refuses(`${host}/broken`, /^image: cannot pull \S+broken: .*(unknown|not found)/);
    registry.close().closeAllConnections();
    await refuses(
      `${host}/shop`,
      /^image: cannot pull .*connection refused; check whether `docker pull \S+` works$/,
    );
  });
});
