/** The images of outside systems: by name, from Debian's packages, and from a Dockerfile. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { runOnce } from '../../../harness/platform/docker/exec.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { labelsFor } from '../../../harness/platform/docker/labels.ts';
import { ensureUserImage } from '../../../harness/external/pods/image.ts';
import type { Image } from '../../../harness/external/system.ts';
import { useDockerSettings } from '../../support/docker-settings.ts';
import { skip } from '../../support/skip.ts';
import { requireDocker, requireOwnEngine } from './engine.ts';
import { ChangedEngine } from './other-engines.ts';

const engine = findEngine();

function ensure(image: Image, lines: string[] = []): Promise<string> {
  const { signal } = new AbortController();
  return ensureUserImage(engine, image, { progress: (line) => lines.push(line), signal });
}

function refuses(image: Image, message: RegExp): Promise<void> {
  return assert.rejects(ensure(image), { name: 'UsageError', message });
}

/** Runs a script in the image, and then removes the image. */
async function useUp(image: string, script: string): Promise<string> {
  const shot = { image, command: ['sh', '-c', script], network: 'none', labels: labelsFor('image-test') };
  try {
    return (await runOnce(engine, shot)).output;
  } finally {
    await engine.ask('remove an image', (docker) => docker.getImage(image).remove());
  }
}

describe('the image of an outside system', () => {
  let base: string;
  let build: string;
  before(requireDocker);
  beforeEach(async () => {
    base = await imageName(engine);
    build = mkdtempSync(join(tmpdir(), 'splitbrain-context-'));
  });
  afterEach(() => rmSync(build, { recursive: true }));

  function write(files: Record<string, string>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(build, name)), { recursive: true });
      writeFileSync(join(build, name), text);
    }
  }

  it('should be taken by name if the engine has it', async () => {
    assert.equal(await ensure(base), base);
    await refuses('my etcd', /not a valid image name/);
  });

  it('should be built once from packages, though two runs ask at the same time', async () => {
    const lines: string[] = [];
    const [one, other] = await Promise.all([1, 2].map(() => ensure({ debian: ['hello'] }, lines)));
    assert.equal(await useUp(one, 'hello'), 'Hello, world!\n');
    assert.equal(other, one);
    assert.equal(lines.filter((line) => line.startsWith('building')).length, 1);
  });

  it('should name a wrong package, and leave no container', async () => {
    for (const name of ['a; true', '--yes', 'bash-'])
      await refuses({ debian: [name] }, /not a valid package name/);
    await refuses({ debian: ['hello', 'hell.x'] }, /Debian has no package hell\.x;/);
    const containers = await engine.ask('list', (docker) => docker.listContainers({ all: true }));
    assert.ok(!containers.some(({ Command }) => Command.includes('hell.x')));
  });

  it('should be built from a Dockerfile with its arguments and target, without ignored files', async () => {
    write({
      'ci/Build': `FROM ${base} AS wanted\nARG TO\nCOPY . $TO\nFROM wanted\nRUN false\n`,
      '.dockerignore': '*\n!dist/server\n!@top\n',
      'dist/server': '',
      'dist/secret': '',
      '@top': '',
    });
    const image = await ensure({ build, dockerfile: 'ci/Build', args: { TO: '/app' }, target: 'wanted' });
    assert.equal(
      await useUp(image, 'find /app -type f | sort'),
      '/app/@top\n/app/ci/Build\n/app/dist/server\n',
    );
  });

  const BUILDKIT_ONLY = 'COPY --chmod=751 a /a\nRUN --mount=type=bind,target=/context ls /context > /seen\n';

  it("should be built with BuildKit's features, and the Dockerfile's own list of ignored files", async function () {
    const { DriverStatus, ServerVersion } = await engine.ask('describe itself', (docker) => docker.info());
    if (String(DriverStatus).includes('io.containerd.snapshotter') && parseInt(ServerVersion, 10) < 28)
      skip(this, 'with the containerd image store, they need Docker 28');
    write({
      Dockerfile: `FROM ${base}\n${BUILDKIT_ONLY}`,
      'Dockerfile.dockerignore': 'b\n*ignore',
      a: '',
      b: '',
    });
    write({ '.dockerignore': 'a' });
    // An id this large takes an extra header, and BuildKit would not see that the context is an archive.
    if (process.geteuid() === 0)
      for (const name of ['Dockerfile', 'a']) chownSync(join(build, name), 2 ** 22, 7);
    const seen = await useUp(await ensure({ build }), 'stat -c %a,%u,%g /a; cat /seen');
    assert.equal(seen, '751,0,0\nDockerfile\na\n');
  });

  const CONTEXT_ERROR = { error: 'failed to read downloaded context: failed to load cache key' };
  for (const [problem, respond, obstacle] of [
    [
      'has no BuildKit',
      () => Promise.reject(Object.assign(new Error('page not found'), { statusCode: 404 })),
      'has no BuildKit',
    ],
    [
      'cannot pass the context to BuildKit',
      async () => Readable.from([Buffer.from(`${JSON.stringify(CONTEXT_ERROR)}\n`)]),
      'containerd image store',
    ],
  ] as const)
    it(`should be built by the classic builder if the engine ${problem}`, async () => {
      const classic = new ChangedEngine(engine.address, (docker) => ({
        buildImage: (file: Readable, options: Docker.ImageBuildOptions) =>
          options.version === undefined ? docker.buildImage(file, options) : respond(),
      }));
      const watch = () => ({ progress: () => undefined, signal: new AbortController().signal });
      write({ Dockerfile: `FROM ${base}\n${BUILDKIT_ONLY}`, a: 'plain' });
      const explained = new RegExp(`(?:requires BuildKit|[Uu]nknown flag).*${obstacle}.*docker build`, 's');
      await assert.rejects(ensureUserImage(classic, { build }, watch()), explained);
      write({ Dockerfile: `FROM ${base}\nCOPY a /a\n` });
      assert.equal(await useUp(await ensureUserImage(classic, { build }, watch()), 'cat /a'), 'plain');
    });

  describe('behind a proxy', () => {
    before(requireOwnEngine);
    const settings = useDockerSettings();
    let proxy, requested;
    beforeEach(async () => {
      const { IPAM } = await engine.ask('inspect', (docker) => docker.getNetwork('bridge').inspect());
      // The bridge has the first address of its subnet. Older engines do not always report it as the gateway.
      const host = IPAM.Config[0].Gateway ?? IPAM.Config[0].Subnet.replace(/0\/\d+$/, '1');
      requested = [];
      proxy = createServer(({ url }, response) => {
        requested.push(url);
        response.writeHead(url.includes('.invalid') ? 200 : 403).end('from the proxy');
      });
      await once(proxy.listen(0, host), 'listening');
      const url = `http://${host}:${proxy.address().port}`;
      proxy.on('connect', ({ url: target }, socket) => requested.push(target) && socket.destroy());
      settings.writeConfig({ proxies: { default: { httpProxy: url, httpsProxy: url } } });
    });
    afterEach(() => proxy.close().closeAllConnections());

    it("should be built through the proxy of Docker's config.json, which the image does not keep", async () => {
      const download = `http.get('http://mirror.invalid/', (body) => body.pipe(fs.createWriteStream('/got')))`;
      write({ Dockerfile: `FROM ${base}\nRUN echo ${build} && node --use-env-proxy -e "${download}"\n` });
      assert.equal(await useUp(await ensure({ build }), 'cat /got; env | grep -i proxy'), 'from the proxy');
      assert.deepEqual(requested, ['http://mirror.invalid/']);
    });

    it("should ask that proxy for Debian's packages", async () => {
      await assert.rejects(ensure({ debian: ['hello', 'sl'] }), /Cannot build the image with hello sl/);
      assert.notDeepEqual(requested, []);
    });
  });

  it('should say why a Dockerfile cannot be built', async () => {
    await refuses({ build }, /there is no file .*Dockerfile/);
    write({ Dockerfile: `FROM ${base}\nRUNN true\n` });
    await refuses({ build }, /line 2.*RUNN/);
    write({ Dockerfile: `FROM ${base}\nRUN expr 6 \\* 7 && false\n` });
    await refuses({ build }, /\n {2}42\n/);
  });
});
