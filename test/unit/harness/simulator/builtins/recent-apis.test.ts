/** Globals and modules that Node.js has gained recently, and that read a clock or reach the real machine. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SimCluster } from '../../../../../harness/simulator/cluster.ts';
import { EPOCH_MS } from '../../../../../harness/simulator/world.ts';
import { stopSimulations } from '../../../../support/hooks.ts';
import { requireRecentNode } from '../../../../support/node-versions.ts';
import { skip } from '../../../../support/skip.ts';
import { runForReal, runSimulated } from './network/scripts.ts';

const IMPORTS = ['perf_hooks', 'util', 'zlib'].map((name) => `import ${name} from 'node:${name}';`).join('');

describe('simulator: recent APIs of Node.js', () => {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-recent-'));
  let programs = 0;
  before(function () {
    requireRecentNode(this);
  });
  afterEach(stopSimulations);
  after(() => rmSync(directory, { recursive: true }));

  /** The value of the expression. Both of these reject with the refusal, if there is one. */
  async function inApplication(expression: string): Promise<unknown> {
    const { output, refusal } = await runSimulated(`${IMPORTS} log(JSON.stringify(await (${expression})));`);
    if (refusal !== undefined) throw new Error(refusal);
    return JSON.parse(output);
  }

  async function inNodeProgram(expression: string): Promise<unknown> {
    const file = join(directory, `${programs++}.mjs`);
    const start = `(c) => (c.clients.serve({ ask: async () => (${expression}) }), { status: () => ({}) })`;
    writeFileSync(file, `${IMPORTS} export const node = { start: ${start} };`);
    const plan = { runId: 'test', nodes: ['n1'], options: {}, seed: '1', directory: '', progress: String };
    const cluster = new SimCluster({ ...plan, nodeModule: pathToFileURL(file).href });
    await cluster.start();
    const reply = await cluster.call('n1', 'ask', {}, 10_000).finally(() => cluster.stop());
    assert.equal(reply.kind, 'answer', JSON.stringify(reply));
    return reply.body;
  }

  for (const [kind, evaluate] of Object.entries({
    application: inApplication,
    'node program': inNodeProgram,
  })) {
    it(`should give Temporal the time and zone of Date: ${kind}`, async function () {
      if (!('Temporal' in globalThis)) skip(this, 'this Node was built without Temporal');
      const methods = ['zonedDateTimeISO', 'plainDateTimeISO', 'plainDateISO', 'plainTimeISO'];
      const [ms, instant, zone, seen] = await evaluate(`[
        Date.now(), Temporal.Now.instant().epochMilliseconds, Temporal.Now.timeZoneId(),
        [undefined, 'Pacific/Honolulu'].map((zone) =>
          ${JSON.stringify(methods)}.map((name) => String(Temporal.Now[name](zone)))),
      ]`);
      assert.ok(Math.abs(ms - EPOCH_MS) < 1000);
      assert.deepEqual([instant, zone], [ms, Temporal.Now.timeZoneId()]);
      const expected = [zone, 'Pacific/Honolulu']
        .map((each) => Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO(each))
        .map((now) => [now, now.toPlainDateTime(), now.toPlainDate(), now.toPlainTime()].map(String));
      assert.deepEqual(seen, expected);
    });

    it(`should date the entries of an archive by the simulated clock: ${kind}`, async () => {
      const dates = await evaluate(`[
        zlib.ZipEntry.createSync('a', Buffer.alloc(1)),
        await new zlib.ZipBuffer(Buffer.concat([...zlib.createZipArchiveSync([])])).add('a', Buffer.alloc(99)),
        zlib.ZipEntry.createSymlink('a', 'b', { modified: new Date(4e11) }),
      ].map(({ modified }) => modified.getTime())`);
      assert.deepEqual(dates, [EPOCH_MS, EPOCH_MS, 4e11]);
    });

    it(`should begin with an empty sessionStorage: ${kind}`, async () => {
      const use = `[sessionStorage.length, sessionStorage.setItem('a', 1) ?? null, sessionStorage.getItem('a')]`;
      assert.deepEqual([await evaluate(use), await evaluate(use)], Array(2).fill([0, null, '1']));
    });

    it(`should allow a histogram that needs no clock: ${kind}`, async () => {
      const create = 'perf_hooks.createSlidingWindowHistogram({ chunks: 2, recordsPerChunk: 1 })';
      assert.equal(await evaluate(`typeof ${create}.record`), 'function');
    });

    for (const [call, expression] of [
      ['locks.request()', "navigator.locks.request('a', () => 1)"],
      ['util.debounce()', 'util.debounce(String, 1)'],
      ['util.throttle()', 'util.throttle(String, 1, 1)'],
      ['ffi.dlopen()', "process.getBuiltinModule('node:ffi').dlopen('absent.so')"],
      ['new ffi.DynamicLibrary()', "new (process.getBuiltinModule('node:ffi').DynamicLibrary)('absent.so')"],
      [
        'perf_hooks.createSlidingWindowHistogram()',
        'perf_hooks.createSlidingWindowHistogram({ chunks: 2, chunkDuration: 1 })',
      ],
    ] as const)
      it(`should refuse ${call}: ${kind}`, () =>
        assert.rejects(evaluate(expression), ({ message }) => message.includes(` calls ${call}, but `)));
  }

  it('should simulate SQLite under its new name', async () => {
    const database = "new (process.getBuiltinModule('node:sqlite').Database)(':memory:')";
    assert.equal(
      await inApplication(`${database}.prepare('SELECT unixepoch() AS s').get().s`),
      EPOCH_MS / 1000,
    );
  });

  it('should refuse the file of an archive to a node program', () =>
    assert.rejects(
      inNodeProgram("zlib.ZipFile.openSync('absent.zip')"),
      /ZipFile\.openSync\(\), which is a real file/,
    ));

  for (const [name, script] of [
    ['stream the text of a blob', "for await (const text of new Blob(['é']).textStream()) log(text);"],
    [
      'keep items in sessionStorage',
      `const s = sessionStorage; s.setItem('a', 1); s.b = 2; s.setItem('key', 3);
      log(s.length, s.a, s.getItem('b'), s.getItem('key'), s.getItem('c'), s.key(9), Object.keys(s).sort());
      s.removeItem('a'); delete s.b; log(s.key(0)); s.clear(); log(s.length);`,
    ],
    [
      'let callbacks capture an uncaught error',
      `process.on('uncaughtException', (error) => log('listener', error));
      for (const n of [1, 2]) process.addUncaughtExceptionCaptureCallback((error) => (log(n, error), error === n));
      for (const n of [1, 2, 3]) setTimeout(() => { throw n; }, n);`,
    ],
  ] as const)
    it(`should ${name} as a real process does`, async () => {
      const { output, refusal } = await runSimulated(script);
      assert.deepEqual([output, refusal], [await runForReal(script), undefined]);
    });
});
