/** Compose files that must behave in containers as they do under Compose. */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { listenOnLoopback, reservePort } from '../../../harness/cluster/ports.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { requireDocker } from '../../integration/docker/engine.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const CASES = join(ROOT, 'test/fixtures/as-saved/compose');
const SHORT = ['--nemesis=none', '--time-limit=3s'];
const ADVERTISING = join(ROOT, 'test/fixtures/external/advertising/target.ts');

describe('compose files as people write them', () => {
  let store;
  before(requireDocker);
  beforeEach(() => (store = temporaryDirectory()));
  afterEach(() => store.remove());
  const stored = (target: string, file: string): string =>
    readFileSync(join(store.path, target, 'latest', file), 'utf8');

  async function run(target: string, variables: object, options = SHORT) {
    const image = await imageName(findEngine());
    const env = { ...variables, IMAGE: image, NODE_IMAGE: image };
    const { code, stdout, stderr } = await splitbrain(
      ['test', target, '--out', store.path, '--seed=1', '--rate=20', ...options],
      { env },
    );
    return { code, output: stdout + stderr };
  }

  for (const [file, printed] of [
    ['init-job.yml', /secret mode 400 uid 999/],
    ['health-check-initiates.yml', /started/],
    ['toolbox.yml', /started/],
  ])
    it(`should pass with ${file}`, async () => {
      const { code, output } = await run(join(CASES, 'target.ts'), { FILE: file });
      assert.equal(code, 0, output);
      assert.match(stored('c', 'nodes/db/node.log'), printed);
    });

  describe('with advertised ports and fixed addresses', () => {
    let ports, env;
    beforeEach(async () => {
      ports = [await reservePort(), await reservePort()];
      env = { PORT_A: `${ports[0].port}`, PORT_B: `${ports[1].port}`, PREFIX: `10.214.${randomInt(256)}` };
    });
    afterEach(() => ports.forEach((port) => port.release()));
    const greetings = (): string[] => stored('advertising', 'nodes/b/node.log').match(/hello from [\d.]+/g);

    function runUnder(fault: object) {
      const schedule = join(store.path, 'schedule.json');
      writeFileSync(schedule, JSON.stringify([{ start: 500, ...fault }]));
      return run(ADVERTISING, env, ['--schedule', schedule, '--time-limit=5s']);
    }

    it('should lead drivers and peers to the test, and run health checks again after a kill', async () => {
      const { code, output } = await runUnder({ family: 'kill', kind: 'b', lastsMs: 100 });
      assert.equal(code, 0, output);
      assert.equal(JSON.parse(stored('advertising', 'results.json')).faults[0].confirmed, true);
      assert.match(stored('advertising', 'nodes/a/node.log'), /state has prepared/);
      // Faults on links select packets by this address.
      assert.deepEqual([...new Set(greetings())], [`hello from ${env.PREFIX}.50`]);
    });

    it('should keep a connection by way of the host open on a slow link', async () => {
      const { code, output } = await runUnder({ family: 'slow-link', kind: 'all', lastsMs: 2000 });
      assert.equal(code, 0, output);
      assert.equal(JSON.parse(stored('advertising', 'results.json')).faults[0].confirmed, true);
      assert.equal(greetings().length, 1);
    });

    it('should let two tests of the file take turns', async () => {
      const runs = await Promise.all([1, 2].map((n) => run(ADVERTISING, env, [...SHORT, `--seed=${n}`])));
      const output = runs.map((one) => one.output).join('');
      assert.deepEqual(
        runs.map(({ code }) => code),
        [0, 0],
        output,
      );
      assert.match(output, /waiting for process .* whose test is using port/);
    });

    it('should not count lost answers while a driver goes round the proxies', async () => {
      const { code, output } = await runUnder({ family: 'clients', kind: 'drop', lastsMs: 2000 });
      assert.equal(code, 2, output);
      assert.match(stored('advertising', 'results.json'), new RegExp(`:${env.PORT_A}, bypassing the proxy`));
    });

    it('should refuse an advertised port that is taken, and leave its owner alone', async () => {
      let connections = 0;
      await using stack = createServer((socket) => void (connections++, socket.destroy()));
      await listenOnLoopback(stack, ports[0].port);
      const { code, output } = await run(ADVERTISING, env);
      assert.deepEqual([code, connections], [254, 0], output);
      assert.match(output, new RegExp(`services.a.ports\\[0\\]: a seems to advertise port ${env.PORT_A}`));
    });

    it('should refuse a subnet that is taken', async () => {
      const options = {
        Name: `splitbrain-test-${env.PORT_A}`,
        IPAM: { Config: [{ Subnet: `${env.PREFIX}.0/24` }] },
      };
      const network = await findEngine().ask('make a network', (docker) => docker.createNetwork(options));
      const { code, output } = await run(ADVERTISING, env).finally(() => network.remove());
      assert.equal(code, 254, output);
      assert.match(output, /subnet: the fixed addresses need the subnet .*docker compose down/);
    });
  });
});
