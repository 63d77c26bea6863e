/** The real file system is the oracle for a node's files. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createRandom } from '../../../../../harness/base/random.ts';
import { NodeFiles } from '../../../../../harness/simulator/builtins/files/node-files.ts';
import { withoutWarnings } from '../../../../../harness/simulator/builtins/internals.ts';
import { EPOCH_MS } from '../../../../../harness/simulator/world.ts';
import { requireRecentNode } from '../../../../support/node-versions.ts';
import { onHost, runProcess } from './on-host.ts';

describe('simulator: files of an application', () => {
  let cwd: string;
  const at = (name: string): string => join(cwd, name);

  function reset(): void {
    fs.rmSync(cwd, { recursive: true });
    fs.mkdirSync(at('d'), { recursive: true });
    fs.writeFileSync(at('a'), 'real a');
    fs.writeFileSync(at('d/a'), 'real d/a');
    fs.symlinkSync('d', at('l'));
  }

  function readTree(path = cwd): unknown {
    const stats = fs.lstatSync(path);
    if (stats.isSymbolicLink()) return `-> ${fs.readlinkSync(path)}`;
    if (stats.isFile()) return [fs.readFileSync(path, 'utf8'), stats.size, stats.nlink];
    return fs.readdirSync(path).map((name) => [name, readTree(join(path, name))]);
  }

  async function assertAsReal(work: () => Promise<unknown>): Promise<void> {
    const run = async (): Promise<unknown[]> => [await work(), readTree()];
    const before = readTree();
    const simulated = await onHost(run);
    assert.deepEqual(readTree(), before, 'the real files have changed');
    const real = await run();
    assert.deepEqual(simulated, real);
    reset();
    assert.deepEqual(await onHost(run, { isHarness: true }), real);
    assert.deepEqual(readTree(), real[1], 'the harness writes real files');
    reset();
  }

  beforeEach(() => {
    cwd = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'splitbrain-files-')));
    reset();
  });
  afterEach(() => fs.rmSync(cwd, { recursive: true }));

  async function callAtRandom(seed: number): Promise<unknown> {
    const random = createRandom(seed);
    const pickPath = (): string => at(random.pick(['a', 'b', 'd', 'l', 'd/a', 'd/b', 'l/a', 'b/a', 'd/b/a']));
    const results = [];
    for (let step = 0; step < 50; step++) {
      const [name, ...args] = random.pick<[string, ...unknown[]]>([
        ['writeFile', `é${step}`, { flag: random.pick(['w', 'wx', 'a', 'r+']) }],
        ['readFile', random.pick(['utf8', 'hex'])],
        ['truncate', random.int(12)],
        ['mkdir'],
        [random.pick(['rename', 'link']), pickPath()],
        [random.pick(['unlink', 'rmdir', 'readdir', 'readlink', 'realpath', 'access'])],
      ]);
      const call = random.pick([fs[`${name}Sync`], promisify(fs[name]), fs.promises[name]]);
      const path = pickPath();
      try {
        results.push([name, path, args, await call(path, ...args)]);
      } catch (error) {
        results.push([name, path, args, (error as NodeJS.ErrnoException).code]);
      }
    }
    return results;
  }

  it('should give the results and errors of Linux for random calls in all three styles', async function () {
    if (process.platform !== 'linux') skip(this, 'they compare with the file system of Linux');
    for (let seed = 0; seed < 10; seed++) await assertAsReal(() => callAtRandom(seed));
  });

  it('should serve file handles and streams', () =>
    assertAsReal(async () => {
      const file = await fs.promises.open(at('a'), 'r+');
      await file.write('far', 10);
      await file.writev([Buffer.from('x'), Buffer.from('y')]);
      await file.sync();
      await file.chmod(0o600);
      await file.utimes(1, 2.5);
      const { mode, mtimeNs } = await file.stat({ bigint: true });
      await pipeline(
        fs.createReadStream(at('a'), { start: 1, highWaterMark: 2 }),
        fs.createWriteStream(at('b')),
      );
      fs.unlinkSync(at('a'));
      const read = await file.read(Buffer.alloc(4), 1, 2, 10);
      return [
        mode,
        mtimeNs,
        read,
        await text(file.createReadStream()),
        await (await fs.openAsBlob(at('b'))).text(),
      ];
    }));

  it('should copy, list and remove trees', () =>
    assertAsReal(async () => {
      const seen: unknown[] = [await fs.promises.mkdir(at('d/x/y'), { recursive: true })];
      await fs.promises.cp(at('d'), at('e/f'), { recursive: true });
      fs.cpSync(at('e'), at('g'), { recursive: true, filter: (path) => !path.endsWith('/x') });
      await fs.promises.copyFile(at('a'), at('c'));
      await fs.promises.symlink('c', at('m'));
      for await (const entry of await fs.promises.opendir(at('g/f'))) seen.push(entry.name, entry.isFile());
      seen.push(fs.readdirSync(at('e'), { recursive: true }), fs.globSync('e/**/a', { cwd }));
      await fs.promises.rm(at('d'), { recursive: true });
      fs.rmSync(at('e'), { recursive: true });
      seen.push(
        await fs.promises.rename(at('d'), at('e')).catch(String),
        await promisify(fs.exists)(at('m')),
      );
      return [seen, (await fs.promises.statfs(cwd)).bavail > 0];
    }));

  it('should let the harness copy a tree in a process that has copied before its first simulation', () => {
    const script = `
      import fs from 'node:fs';
      import { onHost } from ${JSON.stringify(import.meta.resolve('./on-host.ts'))};
      const copy = (to) => fs.cpSync('from', to, { recursive: true, filter: () => true });
      fs.mkdirSync('from/inner', { recursive: true });
      copy('before');
      await onHost(() => copy('inside'), { isHarness: true });`;
    execFileSync(process.execPath, ['--input-type=module', '--eval', script], { cwd, stdio: 'pipe' });
    assert.deepEqual(fs.readdirSync(at('inside')), ['inner']);
  });

  it('should list a tree in all three styles, through links and with types', () =>
    assertAsReal(async () => {
      fs.mkdirSync(at('d/x/y'), { recursive: true });
      fs.symlinkSync('nowhere', at('d/x/m'));
      const seen: unknown[] = [];
      for (const list of [fs.readdirSync, promisify(fs.readdir), fs.promises.readdir]) {
        const entries = (await list(cwd, { recursive: true, withFileTypes: true })) as fs.Dirent[];
        seen.push(
          await list(cwd, { recursive: true }),
          entries.map((entry) => [entry.parentPath, entry.name, entry.isFile(), entry.isSymbolicLink()]),
        );
      }
      return [seen, await fs.promises.readdir(at('a'), { recursive: true }).catch(String)];
    }));

  it('should write nothing after an abort', () =>
    assertAsReal(async () => [
      await promisify(fs.writeFile)(at('a'), 'lost', { signal: AbortSignal.abort() }).catch(String),
      await promisify(fs.writeFile)(at('b'), 'kept', { signal: new AbortController().signal }),
    ]));

  it('should make temporary files and open blobs as Node.js does', async function () {
    requireRecentNode(this);
    await assertAsReal(async () => {
      const { path, handle } = await fs.promises.mkstemp(at('t'));
      await handle.writeFile('by handle');
      await handle.close();
      const made = [fs.mkstempSync(at('t')), await promisify(fs.mkstemp)(at('t'))];
      for (const { fd } of made) {
        fs.writeSync(fd, 'by descriptor');
        fs.closeSync(fd);
      }
      const paths = [path, ...made.map((file) => file.path)];
      for (const [index, each] of paths.entries()) fs.renameSync(each, at(`t${index}`));
      return [
        paths.map(({ length }) => length),
        fs.statSync(at('t0')).mode,
        await fs.openAsBlobSync(at('t0')).text(),
        await fs.promises.mkstemp(at('absent/t')).catch(({ code }) => code),
      ];
    });
  });

  it('should refuse a native class that it does not simulate, by its name', async function () {
    requireRecentNode(this);
    const { CpDirJob } = withoutWarnings(() => process.binding('fs'));
    await assert.rejects(
      onHost(async () => assert.throws(() => CpDirJob.prototype.run())),
      /n1 calls CpDirJob\.run\(\) of node:fs, but it is not simulated/,
    );
  });

  it('should keep files across restarts, apart from other nodes, and copy out those that were written', async () => {
    const disk = new NodeFiles();
    await onHost(() => fs.appendFileSync('a', fs.readFileSync('d/a')), { cwd, disk });
    const read = (): string => fs.readFileSync('a', 'utf8');
    assert.deepEqual(
      [await onHost(read, { cwd, disk }), await onHost(read, { cwd })],
      ['real areal d/a', 'real a'],
    );
    disk.copyTo(at('out'));
    assert.deepEqual(readTree(join(at('out'), cwd)), [['a', ['real areal d/a', 14, 1]]]);
  });

  it('should ignore writes after an exit', async () => {
    const disk = new NodeFiles();
    await runProcess(
      ({ process }) => {
        process.on('exit', () => fs.writeFileSync('a', 'in time'));
        try {
          process.exit();
        } finally {
          fs.writeFileSync('a', 'too late');
        }
      },
      { cwd, disk },
    );
    assert.equal(await onHost(() => fs.readFileSync('a', 'utf8'), { cwd, disk }), 'in time');
  });

  it('should repeat names, times, inodes, descriptors and random devices, and hide the kernel', async () => {
    const look = (): unknown[] => {
      const made = fs.mkdtempSync(join(tmpdir(), 'x'));
      const bytes = Buffer.alloc(8);
      fs.readSync(fs.openSync('/dev/urandom', 'r'), bytes);
      assert.equal(fs.statSync(made).mtime.getTime(), EPOCH_MS);
      assert.equal(fs.existsSync('/proc/self'), false);
      return [bytes, made, fs.statSync(made), fs.statSync(at('a')), fs.openSync(at('a'), 'r')];
    };
    const first = await onHost(look);
    reset();
    assert.deepEqual(await onHost(look), first);
    assert.notDeepEqual((await onHost(look, { seed: '2' }))[0], first[0]);
  });

  it('should have a working directory and an environment of its own', async () => {
    fs.writeFileSync(at('d/.env'), 'GIVEN=other\nLOADED=1');
    const seen = await onHost(
      ({ process }) => {
        assert.throws(() => process.chdir('a'), { code: 'ENOTDIR' });
        process.chdir('l');
        process.loadEnvFile();
        return [resolve('a'), { ...process.env }];
      },
      { cwd },
    );
    assert.deepEqual(seen, [at('d/a'), { GIVEN: 'given', LOADED: '1' }]);
    assert.equal(process.env['LOADED'], undefined);
  });

  it('should tell watchers of changes', async () => {
    const { result, ending } = await runProcess(
      async () => {
        const watcher = fs.watch('d');
        const changes = Promise.all([
          once(watcher, 'change'),
          new Promise((done) => fs.watchFile('d/b', (now, before) => done([now.isFile(), before.isFile()]))),
        ]);
        for (const name of ['b', 'd/b']) fs.writeFileSync(name, '');
        await changes;
        watcher.close();
        fs.unwatchFile('d/b');
        return changes;
      },
      { cwd },
    );
    assert.deepEqual(
      [result?.value, ending],
      [
        [
          ['rename', 'b'],
          [true, false],
        ],
        'exit code 0',
      ],
    );
  });
});
