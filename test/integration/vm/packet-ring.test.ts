import assert from 'node:assert/strict';
import { join } from 'node:path';
import { StoppedGuest } from '../../../harness/external/vm/inspect/stopped-guest.ts';
import { loadSubject } from '../../../harness/plan/plan.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { buildRegister, requireVm } from '../../support/vm.ts';

/** With their responses, they fill the ring one and a half times. */
const REQUESTS = 400;
const PADDING = 'x'.repeat(5000);

describe("a guest's ring of packets", () => {
  it('should keep the latest packets in order when it overflows @full', async function () {
    await requireVm(this);
    await using cleanups = new AsyncDisposableStack();
    const project = temporaryDirectory();
    cleanups.defer(project.remove);
    buildRegister(project.path, { syncs: false });
    const { runtime } = await loadSubject(join(project.path, 'register.ts'), { runtime: 'vm' });
    const progress = (): void => undefined;
    await runtime.prepare({ progress });
    const cluster = runtime.create({
      runId: 'test',
      nodes: ['n1'],
      options: {},
      seed: '1',
      directory: '',
      progress,
    });
    cleanups.defer(() => cluster.stop());
    await cluster.start();
    await cluster.enter(async () => {
      for (let number = 1; number <= REQUESTS; number++)
        await cluster.system.access('n1', 1000).post('http', '/echo', `<${number}>${PADDING}`);
    });
    const parts = cluster.deployment.handOver();
    cleanups.defer(() => parts.guest.close());
    await assert.rejects(cluster.stop(), /handed over/);

    const numbers = new StoppedGuest(parts, 0).packets
      .filter(({ from }) => from.name === 'n1')
      .flatMap(({ bytes }) => /<(\d+)>xxx/.exec(bytes.toString('latin1'))?.slice(1) ?? [])
      .map(Number);
    assert.ok(numbers.length > REQUESTS / 2 && numbers.length < REQUESTS, `${numbers.length} responses`);
    assert.deepEqual(
      numbers,
      numbers.map((_, at) => REQUESTS - numbers.length + 1 + at),
    );
  });
});
