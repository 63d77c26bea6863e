/** Programs as users write them, with an instance of their modules for each simulated incarnation. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { answer, ask, planOf } from './simulated.ts';

describe('the modules of a simulated program', () => {
  let directory;
  const clusters: SimCluster[] = [];
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(async () => {
    for (const cluster of clusters.splice(0)) await cluster.stop();
    directory.remove();
  });

  /** The handler stands in the line after `top`. */
  async function start(top: string, handler: string, files = {}): Promise<SimCluster> {
    const program = `${top}\nexport const node = { start: ({ clients }) => (clients.serve({ ask: ${handler} }),
      { status: () => ({}) }) };`;
    for (const [path, text] of Object.entries({ 'node.ts': program, ...files })) {
      mkdirSync(dirname(join(directory.path, path)), { recursive: true });
      writeFileSync(join(directory.path, path), text);
    }
    const nodeModule = pathToFileURL(join(directory.path, 'node.ts')).href;
    const cluster = new SimCluster({ ...planOf(''), nodeModule });
    clusters.push(cluster);
    await cluster.start();
    return cluster;
  }
  const answers = async (cluster) => [await answer(cluster, 'n1', 'ask'), await answer(cluster, 'n2', 'ask')];

  it('should have their own files of every kind, and their own packages', async () => {
    const cluster = await start(
      `import path from 'node:path'; import count from 'counter'; import old from './old.cjs';
      import data from './data.json' with { type: 'json' };
      const text = \`\nimport "x";\n\`;`,
      '() => [++data.n, old(), count(), path.sep, text, path.basename(import.meta.filename)]',
      {
        'data.json': '{"n":0}',
        'old.cjs': "require('node:util'); require('counter'); let n = 0; module.exports = () => ++n;",
        'node_modules/counter/index.js': 'let n = 0; module.exports = () => ++n;',
      },
    );
    const rest = ['/', '\nimport "x";\n', 'node.ts'];
    assert.deepEqual(await answers(cluster), [
      [1, 1, 1, ...rest],
      [1, 1, 1, ...rest],
    ]);
  });

  it('should have their own globals, and lose them when they die', async () => {
    const cluster = await start('globalThis.likes ??= 0;', '() => ++likes');
    await answers(cluster);
    await cluster.kill('n1');
    await cluster.restart('n1');
    assert.deepEqual(await answers(cluster), [1, 2]);
    await cluster.stop();
    delete globalThis.likes;
  });

  it('should give seeded numbers to a package that binds getRandomValues as it loads', async () => {
    const files = {
      'node_modules/ids/index.js': `const fill = crypto.getRandomValues.bind(crypto);
        const early = fill(new Uint32Array(1))[0]; module.exports = () => [early, ...fill(new Uint32Array(1))];`,
    };
    const run = async () => answers(await start("import ids from 'ids';", 'ids', files));
    const first = await run();
    assert.equal(new Set(first.flat()).size, 4);
    assert.deepEqual(await run(), first);
  });

  it('should share the classes of splitbrain, and name the line of an error', async () => {
    const cluster = await start(
      "import {\n  Refusal,\n} from 'splitbrain';",
      "({ slip }) => { if (slip) null.x; throw new Refusal('no'); }",
    );
    assert.equal((await ask(cluster, 'n1', 'ask')).kind, 'refused');
    assert.match((await ask(cluster, 'n1', 'ask', { slip: true })).mistake, /\/node\.ts:4\)/);
  });

  it('should let no simulated time pass while they await something real', async () => {
    const top =
      "import { gzip } from 'node:zlib'; let n = await new Promise((go) => gzip('x', () => go(0)));";
    const ends = [];
    for (const text of ['let n = 0;', top]) {
      directory.remove();
      directory = temporaryDirectory();
      const cluster = await start(text, '() => ++n');
      await answers(cluster);
      await cluster.kill('n1');
      const later = cluster.time.sleep(60_000);
      await cluster.restart('n1');
      assert.deepEqual(await answers(cluster), [1, 2]);
      assert.ok(cluster.time.now() < 1e9);
      await later;
      ends.push(cluster.time.now());
    }
    assert.equal(ends[0], ends[1]);
  });

  it('should be loaded once if they start simulations themselves', async () => {
    const cluster = await start("import 'splitbrain/explore'; let n = 0;", '() => ++n');
    assert.deepEqual(await answers(cluster), [1, 2]);
  });
});
