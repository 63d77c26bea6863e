/**
 * An engine on another machine. A test runs if the ports of its nodes can be reached. Otherwise the error names the
 * engine.
 */
import assert from 'node:assert/strict';
import { demultiplex } from '../../../harness/platform/docker/archive.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { labelsFor } from '../../../harness/platform/docker/labels.ts';
import { ROOT, splitbrain, temporaryDirectory, type CliResult } from '../../support/e2e/cli.ts';
import { requireDocker, requireOwnEngine } from './engine.ts';
import { startSecondEngine, type SecondEngine } from './second-engine.ts';

const RUN_TIMEOUT_MS = 100_000;
const TEST = [
  'test',
  '--verbose',
  'raft',
  '--runtime',
  'docker',
  // In two seconds on a busy machine, every `cas` of the default workload may fail, which gives no verdict.
  '--workload',
  'append',
  '--nodes',
  '2',
  '--time-limit',
  '2s',
  '--nemesis',
  'none',
];

describe('docker engine on another machine', () => {
  const scratch = temporaryDirectory();
  let engine: SecondEngine | undefined;

  before(requireDocker);
  before(requireOwnEngine);
  before(async () => (engine = await startSecondEngine(findEngine())));
  after(() => engine?.[Symbol.asyncDispose]());
  after(() => scratch.remove());

  const test = (): Promise<CliResult> =>
    splitbrain([...TEST, '--out', scratch.path], { env: { DOCKER_HOST: engine?.address ?? '' } });

  it('should run a test if the nodes can be reached', async () => {
    const { code, stdout, stderr } = await test();
    assert.equal(code, 0, stdout + stderr);
    assert.match(
      stderr,
      new RegExp(`the nodes listen at http://${new URL(engine?.address ?? '').hostname}:`),
    );
  });

  it('should refuse a test if the nodes cannot be reached, and name the engine', async () => {
    engine?.blockPorts(true);
    const { code, stderr } = await test();
    engine?.blockPorts(false);
    assert.equal(code, 255, stderr);
    assert.match(stderr, /The Docker engine at tcp:\S+ works, but ports that it publishes cannot be reached/);
  });
});

describe('docker engine whose socket is mounted in a container', function () {
  before(requireDocker);
  before(requireOwnEngine);

  it('should run a test that is started in that container', async () => {
    const engine = findEngine().within(RUN_TIMEOUT_MS);
    const socket = engine.address.replace('unix://', '');
    const image = await imageName(engine);
    const { code, output } = await engine.ask('run a test in a container', async (docker) => {
      const container = await docker.createContainer({
        Image: image,
        Cmd: ['node', `${ROOT}harness/cli/splitbrain.js`, ...TEST],
        WorkingDir: '/tmp',
        // The compile cache of test/tools/groups/run.ts saves the command seconds.
        Env: [`NODE_COMPILE_CACHE=${ROOT}node_modules/.cache/node`],
        Labels: labelsFor('container-test'),
        HostConfig: { Binds: [`${ROOT}:${ROOT}:ro`, `${socket}:/var/run/docker.sock`] },
      });
      await container.start();
      const { StatusCode } = (await container.wait()) as { StatusCode: number };
      const output = demultiplex(await container.logs({ stdout: true, stderr: true }));
      await container.remove({ force: true });
      return { code: StatusCode, output };
    });
    assert.equal(code, 0, output);
    assert.match(output, /the nodes listen at http:\/\/(?!127\.)/);
  });
});
