import assert from 'node:assert/strict';
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Bell } from '../../../../../harness/base/time.ts';
import { SimInstance } from '../../../../../harness/simulator/application/instance.ts';
import { Simulation } from '../../../../../harness/simulator/application/simulation.ts';

const SEEDS = Array.from({ length: 40 }, (_, seed) => String(seed));

/** Runs the program with its instance until it ends, then `afterwards`, and returns the files in `/data`. */
async function run(program, afterwards: (disk, world) => unknown = () => undefined, seed = '1') {
  const simulation = new Simulation({ seed, nodes: ['n1'] });
  const down = new Bell();
  let output = '';
  const instance = new SimInstance({
    id: 'n1',
    simulation,
    program: { argv: [], execArgv: [], env: {}, cwd: '/data', main: async () => program(instance.disk) },
    data: '/data',
    dieAt: () => undefined,
    wall: () => simulation.world.wall(),
    output: (text) => (output += text),
    exited: () => down.ring(),
  } as never);
  try {
    instance.start();
    await simulation.enter(() => simulation.time.sleep(100_000, down));
    assert.deepEqual([down.aborted, output], [true, '']);
    afterwards(instance.disk, simulation.world);
    return [...instance.disk.contents.files].map(([path, { bytes }]) => `${path}=${bytes.toString()}`).join();
  } finally {
    instance.close();
    await simulation.end();
  }
}

/** All states that a power failure after this program leaves. */
async function listOutcomes(program) {
  const outcomes = new Set();
  for (const seed of SEEDS) outcomes.add(await run(program, (disk) => disk.cutPower(), seed));
  return [...outcomes].sort();
}

const sync = (path) => fs.fsyncSync(fs.openSync(path, 'r'));
const save = (path, text) => fs.writeFileSync(path, text, { flush: true });

describe('the disk of an ordinary program', () => {
  it('should keep a file that was synced, and may lose or tear one that was not', async () => {
    assert.deepEqual(await listOutcomes(() => save('a', 'xy')), ['a=xy']);
    const outcomes = await listOutcomes(() => fs.writeFileSync('a', 'xy'));
    for (const outcome of ['', 'a=', 'a=xy']) assert.ok(outcomes.includes(outcome), outcome);
  });

  it('should keep a beginning of the appends since the last sync', async () => {
    const outcomes = await listOutcomes(() => {
      save('a', '0');
      for (const text of ['123456', '789']) fs.appendFileSync('a', text);
    });
    for (const outcome of outcomes)
      assert.ok('a=0123456789'.startsWith(outcome.replace(/\0+$/, '')), outcome);
    assert.ok(outcomes.includes('a=0') && outcomes.some((outcome) => /^a=0\d{1,5}$/.test(outcome)));
  });

  it('should name exactly the bytes that a power loss has destroyed', async () => {
    const program = () => {
      save('a', '0');
      for (const text of ['123', '456', '789']) fs.appendFileSync('a', text);
    };
    const counts = new Set();
    for (const seed of SEEDS) {
      let lost;
      const found = await run(program, (disk, world) => (disk.cutPower(), (lost = world.lostBytes)), seed);
      const [{ offset = 10, length = 0, zeros = 0 } = {}] = lost;
      assert.equal(found, `a=${'0123456789'.slice(0, offset)}${'\0'.repeat(zeros)}`);
      assert.equal(offset + length, 10);
      counts.add(lost.length);
    }
    assert.deepEqual(counts, new Set([0, 1]));
  });

  it('should not tear a sector that is overwritten', async () => {
    const overwrite = () => (save('a', 'old'), fs.writeSync(fs.openSync('a', 'r+'), 'NEW'));
    assert.deepEqual(await listOutcomes(overwrite), ['a=NEW', 'a=old']);
  });

  it('should keep a rename only once its directory is synced', async () => {
    const replace = (synced) => () => {
      save('a', 'old');
      save('b', 'new');
      fs.renameSync('b', 'a');
      sync(synced);
    };
    assert.deepEqual(await listOutcomes(replace('a')), ['a=new', 'a=old,b=new']);
    assert.deepEqual(await listOutcomes(replace('.')), ['a=new']);
  });

  it('should bring back a removed file, unless its directory is synced', async () => {
    const remove = () => (save('a', 'x'), fs.rmSync('a'));
    assert.deepEqual(await listOutcomes(remove), ['', 'a=x']);
    assert.deepEqual(await listOutcomes(() => (remove(), sync('.'))), ['']);
  });

  it('should not save a write that comes during a sync', async () => {
    const outcomes = await listOutcomes(async () => {
      const file = await fs.promises.open('a', 'a');
      fs.writeSync(file.fd, '1');
      const syncing = file.sync();
      fs.writeSync(file.fd, '2');
      await syncing;
    });
    assert.deepEqual(outcomes, ['a=1', 'a=12']);
  });

  it('should save what is opened with O_SYNC, and what is half a minute old', async () => {
    assert.deepEqual(await listOutcomes(() => fs.writeFileSync('a', 'x', { flag: 'as' })), ['a=x']);
    assert.deepEqual(await listOutcomes(() => (fs.writeFileSync('a', 'x'), sleep(31_000))), ['a=x']);
  });

  it('should lose the writes of a failed sync, though the next succeeds', async () => {
    const files = await run(async (disk) => {
      save('a', '1');
      fs.appendFileSync('a', '2');
      disk.trouble = { failing: 1, failingOn: ['sync'] };
      const file = await fs.promises.open('a');
      await assert.rejects(file.sync(), { code: 'EIO', syscall: 'fsync' });
      disk.trouble = {};
      await file.sync();
    });
    assert.equal(files, 'a=1');
  });

  it('should be full only in the data directory', () =>
    run((disk) => {
      disk.trouble = { full: true };
      assert.throws(() => fs.writeFileSync('a', 'x'), { code: 'ENOSPC' });
      fs.writeFileSync('/elsewhere', 'x');
    }));

  it('should delay an asynchronous sync, and what follows a synchronous one', () =>
    run(async (disk) => {
      const file = await fs.promises.open('a', 'w');
      disk.trouble = { slowMs: 500 };
      const begun = Date.now();
      await file.sync();
      fs.fsyncSync(file.fd);
      await file.stat();
      assert.equal(Math.floor((Date.now() - begun) / 500), 2);
    }));

  it('should restore a flipped bit after a rename, but not after it was overwritten', async () => {
    const flip = (change) => (disk) => {
      save('a', 'a');
      const bits = disk.contents.flip([0]);
      assert.equal(fs.readFileSync('a', 'utf8'), '`');
      change();
      disk.contents.unflip(bits);
    };
    assert.equal(await run(flip(() => fs.renameSync('a', 'b'))), 'b=a');
    assert.equal(await run(flip(() => fs.writeSync(fs.openSync('a', 'r+'), 'x'))), 'a=x');
  });

  it('should go back to a saved tree', async () => {
    const program = (disk) => {
      fs.mkdirSync('d');
      save('d/a', 'old');
      disk.contents.save(1);
      save('d/a', 'new');
      save('b', 'new');
    };
    assert.equal(await run(program), 'b=new,d/a=new');
    assert.equal(await run(program, (disk) => disk.contents.load(1)), 'd/a=old');
  });
});
