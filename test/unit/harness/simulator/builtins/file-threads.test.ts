import assert from 'node:assert/strict';
import { runForReal, runNodes, runSimulated } from './network/scripts.ts';

const START = `const { promisify } = await import('node:util'); const file = process.env.DATA + '/f';
  const read = () => fs.readFileSync(file, 'utf8');`;

/** The different results of a function's body in 100 rounds. */
async function collect(body, trouble = {}, before = '') {
  const app = `${START} ${before} await sleep(200); const seen = new Set();
    for (let i = 0; i < 100; i++) seen.add(await (async () => { ${body} })());
    log(JSON.stringify([...seen].sort()));`;
  async function drive({ time }, nodes) {
    await time.sleep(100);
    nodes.app.disk.trouble = trouble;
    await time.sleep(60_000);
  }
  return JSON.parse((await runNodes({ app }, { drive })).app.output);
}

describe('simulator: asynchronous file calls', () => {
  for (const style of ['(name) => fs.promises[name]', '(name) => promisify(fs[name])']) {
    const pick = `const [write, get] = ['writeFile', 'readFile'].map(${style});`;
    it(`should let the older of two writes win, unless it is awaited: ${style}`, async () => {
      const atOnce = "await Promise.all([write(file, 'older'), write(file, 'new')]); return read();";
      const inTurn = "await write(file, 'older'); await write(file, 'new'); return read();";
      assert.deepEqual(await collect(pick + atOnce), ['new', 'newer', 'older']);
      assert.deepEqual(await collect(pick + inTurn), ['new']);
    });

    it(`should show a reader the empty file in the middle of a write: ${style}`, async () => {
      const body =
        "await write(file, 'old'); return (await Promise.all([get(file, 'utf8'), write(file, 'new')]))[0];";
      assert.deepEqual(await collect(pick + body), ['', 'new', 'old']);
    });
  }

  it('should keep their order only on a pool of one thread', async () => {
    const body = `const fd = fs.openSync(file, 'w');
      await Promise.all(['a', 'b'].map((text) => promisify(fs.write)(fd, text))); return read();`;
    assert.deepEqual(await collect(body), ['ab', 'ba']);
    assert.deepEqual(await collect(body, {}, 'process.env.UV_THREADPOOL_SIZE = 1;'), ['ab']);
  });

  it('should finish before an exit, but not before a kill', async () => {
    const write = "for (let i = 0; i < 20; i++) fs.write(1, 'x\\n', () => {});";
    const all = 'x\n'.repeat(20);
    assert.equal(await runForReal(`${write} process.exit();`), all);
    assert.equal((await runSimulated(`${write} process.exit();`)).output, all);
    assert.ok((await runSimulated(`${write} process.abort();`)).output.length < all.length);
  });

  it('should use a descriptor again, and abort a read, as Node.js does', async () => {
    const source = `${START} const stale = fs.openSync(file + '0', 'w'); fs.closeSync(stale);
      fs.openSync(file, 'w'); fs.writeSync(stale, 'misplaced'); log(read());
      fs.readFile(file, { signal: AbortSignal.abort() }, ({ code }) => log(code));`;
    assert.equal((await runSimulated(source)).output, await runForReal(source));
  });
});

describe('simulator: a full disk', () => {
  const attempt = (call, trouble = { full: true }) =>
    collect(
      `fs.ftruncateSync(fd, 4000); const text = 'x'.repeat(200); let result;
      try { result = await ${call}; } catch ({ code }) { result = code; }
      return result + ' ' + read().length;`,
      trouble,
      "const fd = fs.openSync(file, 'a');",
    );

  for (const name of ['appendFileSync', 'promises.appendFile'])
    it(`should keep the part of a failed ${name} that fits the last block`, async () => {
      assert.deepEqual(await attempt(`fs.${name}(file, text)`), ['ENOSPC 4000', 'ENOSPC 4096']);
      assert.deepEqual(await attempt(`fs.${name}(file, text)`, {}), ['undefined 4200']);
    });

  it('should report a short write without an error', async () => {
    for (const call of [
      'fs.writeSync(fd, text)',
      'fs.writevSync(fd, [Buffer.from(text), Buffer.from(text)])',
    ])
      assert.deepEqual(await attempt(call), ['96 4096', 'ENOSPC 4000']);
  });
});
