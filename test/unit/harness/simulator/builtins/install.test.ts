import assert from 'node:assert/strict';
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { execFile, spawnSync } from 'node:child_process';
import crypto from 'node:crypto';
import channels from 'node:diagnostics_channel';
import { once } from 'node:events';
import os from 'node:os';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { text } from 'node:stream/consumers';
import { mock } from 'node:test';
import timers from 'node:timers/promises';
import { promisify } from 'node:util';
import v8 from 'node:v8';
import { compileFunction, runInNewContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import zlib from 'node:zlib';
import { findFailingCheck, findNodeObstacle } from '../../../../../harness/simulator/builtins/self-test.ts';
import { currentHost, runOnHost } from '../../../../../harness/simulator/guard/host.ts';
import { EPOCH_MS } from '../../../../../harness/simulator/world.ts';
import { onHost, runProcess } from './on-host.ts';

describe('simulator: time of an application', () => {
  it('should fire, repeat, refresh and clear timers in order', async () => {
    const fired: string[] = [];
    const note = (name: string): number => fired.push(`${name} ${Date.now() - EPOCH_MS}`);
    await onHost(async () => {
      for (const name of 'abc') setTimeout(note, 0, name);
      setImmediate(note, 'immediate');
      clearTimeout(Number(setTimeout(note, 1, 'cleared')));
      const refreshed = setTimeout(note, 30, 'refreshed');
      const interval = setInterval(note, 10, 'interval');
      await timers.scheduler.wait(25);
      refreshed.refresh();
      runOnHost(undefined, () => clearInterval(interval));
      await assert.rejects(timers.setTimeout(900, 0, { signal: AbortSignal.timeout(75) }), {
        code: 'ABORT_ERR',
      });
      for await (const name of timers.setInterval(100, 'tick')) if (note(name) > 8) break;
    });
    assert.equal(
      fired.join(),
      'immediate 0,a 1,b 1,c 1,interval 10,interval 20,refreshed 55,tick 200,tick 300',
    );
  });

  it('should clear a real timer', async () => {
    const real = setTimeout(() => undefined, 1e6).unref();
    await onHost(() => clearTimeout(real));
    assert.equal(Reflect.get(real, '_destroyed'), true);
  });

  it('should show one time on all clocks', () =>
    onHost(async () => {
      performance.mark('start');
      await timers.setTimeout(2000);
      const format = new Intl.DateTimeFormat('en', { dateStyle: 'short', timeStyle: 'medium' });
      const date = new Date(EPOCH_MS + 2000);
      assert.deepEqual(
        [new Date(), Date(), format.format(), format.formatToParts(), date.constructor],
        [date, String(date), format.format(date), format.formatToParts(date), Date],
      );
      const passed = [
        performance.now(),
        process.uptime() * 1000,
        Number(process.hrtime.bigint()) / 1e6,
        performance.measure('all', 'start').duration,
        Date.now() - performance.timeOrigin,
      ];
      assert.deepEqual(new Set(passed.map(Math.round)), new Set([2000]));
    }));

  it("should take the clock again after a mock has put back Node's own", async () => {
    const read = (): Promise<number> =>
      onHost(() => timers.setTimeout(2000).then(() => Math.round(performance.now())));
    assert.equal(await read(), 2000);
    Reflect.deleteProperty(performance, 'now');
    assert.equal(await read(), 2000);
    performance.now = Reflect.get(Reflect.getPrototypeOf(performance), 'now');
    assert.equal(await read(), 2000);
  });

  it("should keep somebody's wrapper around its clock", async () => {
    await onHost(() => undefined);
    const wrapper = mock.method(performance, 'now');
    await onHost(() => undefined);
    const { value } = Object.getOwnPropertyDescriptor(performance, 'now');
    wrapper.mock.restore();
    assert.equal(value, wrapper);
  });

  it('should let a busy wait end, and not turn the clock back after it', () =>
    onHost(async () => {
      while (Date.now() < EPOCH_MS + 50);
      await timers.setTimeout(1);
      assert.equal(Date.now(), EPOCH_MS + 50);
    }));
});

describe('simulator: randomness and threads of an application', () => {
  const { subtle } = crypto;

  it('should take every random value from the seed', async () => {
    const pick = async (): Promise<unknown[]> => [
      Math.random(),
      crypto.randomUUID(),
      globalThis.crypto.randomUUID(),
      crypto.randomInt(2 ** 40),
      crypto.getRandomValues(new Uint32Array(2)),
      await promisify(crypto.randomBytes)(7),
      await promisify(crypto.randomFill)(Buffer.alloc(8)),
      (await promisify(crypto.generateKey)('aes', { length: 128 })).export(),
      await subtle.exportKey(
        'raw',
        await subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, true, ['sign']),
      ),
    ];
    const first = await onHost(pick);
    assert.deepEqual(await onHost(pick), first);
    for (const [index, other] of (await onHost(pick, { seed: '2' })).entries())
      assert.notDeepEqual(other, first[index]);
  });

  it('should keep to ranges and formats', () =>
    onHost(() => {
      assert.deepEqual([...crypto.randomFillSync(new Uint32Array(3), 1, 1)].map(Boolean), [
        false,
        true,
        false,
      ]);
      assert.deepEqual(
        new Set(Array.from({ length: 50 }, () => crypto.randomInt(-1, 2))),
        new Set([-1, 0, 1]),
      );
      assert.match(crypto.randomUUID(), /^\w{8}-\w{4}-4\w{3}-[89ab]\w{3}-\w{12}$/);
      assert.throws(() => crypto.randomBytes(-1), { code: 'ERR_OUT_OF_RANGE' });
    }));

  it("should give the thread pool's results in simulated time", async () => {
    const { privateKey } = crypto.generateKeyPairSync('ed25519');
    const long = 'text'.repeat(50_000);
    const work = async (): Promise<unknown[]> => [
      await promisify(crypto.pbkdf2)('a', 'b', 1000, 8, 'sha256'),
      await promisify(crypto.scrypt)('a', 'b', 8, { N: 16 }),
      await promisify(crypto.sign)(null, Buffer.from('a'), privateKey),
      await subtle.digest('SHA-256', Buffer.from('a')),
      await promisify(zlib.brotliDecompress)(await promisify(zlib.brotliCompress)(long)),
      await promisify(zlib.zstdDecompress)(await promisify(zlib.zstdCompress)(long)),
      await promisify(zlib.gunzip)('not gzip').catch(String),
      await new Blob(['a', new Blob([long])]).text(),
      await text(new Blob(['a', long]).stream().pipeThrough(new CompressionStream('gzip'))),
      Object.keys(await WebAssembly.instantiate(Buffer.from('0061736d01000000', 'hex'))).toSorted(),
    ];
    assert.deepEqual(await onHost(work), await work());
  });

  it('should give the right password hash again, also after the caller has wiped the first', async () => {
    const work = (): string[] =>
      [
        ['a', 'b', 16],
        ['a', 'b', 16],
        ['a', 'c', 16],
        ['c', 'b', 16],
        ['a', 'b', 32],
        ['a', 'b', 16],
      ].map(([password, salt, N]) => {
        const key = crypto.scryptSync(String(password), Buffer.from(String(salt)), 8, { N: Number(N) });
        const text = key.toString('hex');
        key.fill(0);
        return text;
      });
    assert.deepEqual(await onHost(work), work());
  });

  it('should show the same machine in every run', async () => {
    const look = (): unknown[] => [
      os.hostname(),
      os.cpus(),
      os.freemem(),
      process.memoryUsage(),
      process.cpuUsage(),
      process.resourceUsage(),
      v8.getHeapStatistics(),
      performance.eventLoopUtilization(),
      monitorEventLoopDelay().mean,
    ];
    assert.deepEqual(await onHost(look), await onHost(look));
    assert.notDeepEqual(await onHost(look), look());
  });
});

describe('simulator: what an application registers', () => {
  function collectGarbage(): void {
    v8.setFlagsFromString('--expose-gc');
    runInNewContext('gc()');
  }

  it('should hear only its own host, until it unsubscribes', async () => {
    const heard: unknown[] = [];
    const channel = channels.channel('splitbrain-test');
    await onHost(() => {
      const listener = (message: unknown): unknown => heard.push(message);
      channel.subscribe(listener);
      channel.publish('own');
      runOnHost(undefined, () => channel.publish('foreign'));
      channel.unsubscribe(listener);
      channel.publish('late');
    });
    assert.deepEqual(heard, ['own']);
  });

  it('should not keep its host in memory', async () => {
    const reference = await onHost(async () => {
      const host = currentHost() as object;
      const storage = new AsyncLocalStorage();
      assert.equal(await storage.run(host, () => timers.setTimeout(1).then(() => storage.getStore())), host);
      channels.subscribe('splitbrain-test', () => host);
      createHook({ init: () => host }).enable();
      const { signal } = new AbortController();
      AbortSignal.any([signal]).addEventListener('abort', () => [host, signal]);
      return runOnHost(undefined, () => new WeakRef(host));
    });
    await onHost(() => undefined);
    await timers.setImmediate();
    collectGarbage();
    assert.ok(reference.deref() === undefined);
  });

  it('should not see the garbage collector', async () => {
    const references = [await onHost(() => new WeakRef({})), new WeakRef({})];
    await timers.setImmediate();
    collectGarbage();
    assert.deepEqual(
      references.map((reference) => reference.deref()),
      [{}, undefined],
    );
  });
});

describe('simulator: refusals to an application', () => {
  const { privateKey } = crypto.generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const CALLS: Readonly<Record<string, () => unknown>> = {
    'child_process.spawnSync()': () => spawnSync('true'),
    'child_process.spawn()': () => promisify(execFile)('true'),
    'new worker_threads.Worker()': () => new Worker('', { eval: true }),
    'crypto.generateKeyPairSync()': () => crypto.generateKeyPairSync('ed25519'),
    'crypto.sign()': () => crypto.sign('sha256', Buffer.from('a'), privateKey),
  };
  for (const [name, call] of Object.entries(CALLS)) {
    it(`should end the run at ${name}, even if the error is caught`, async () => {
      const { refusal = '' } = await runProcess(() => Promise.resolve().then(call).catch(String));
      assert.match(refusal, /install\.test\.ts:\d+: .*: use --runtime process\.$/);
      assert.ok(refusal.includes(`n1 calls ${name}, but`), refusal);
    });
  }

  it("should name the package and the user's line", async () => {
    const library = compileFunction("spawn('true')", ['spawn'], {
      filename: '/app/node_modules/@a/b/lib/c.js',
    });
    await assert.rejects(
      onHost(() => library(spawnSync)),
      /c\.js:1 \(package @a\/b, called from .*install\.test\.ts:\d+\)/,
    );
  });

  it('should let a package fall back from a native add-on', () =>
    onHost(({ process }) =>
      assert.throws(() => process.dlopen({}, 'a.node'), /a\.node, but native add-ons/),
    ));

  it('should end the run at real work that nothing replaces', async () => {
    const { constructor: RealTimeout } = setTimeout(() => undefined).close();
    await assert.rejects(
      onHost(() => Reflect.construct(RealTimeout, [String, 1])),
      /install\.test\.ts:\d+: .*real work \(Timeout\)/,
    );
  });
});

describe('simulator: self-test', () => {
  it('should pass on this version of Node.js', async () => {
    assert.equal(await findNodeObstacle(), undefined);
  });

  it('should name a check that throws or hangs', async () => {
    assert.match(
      (await findFailingCheck({ sums: () => assert.fail('wrong') })) ?? '',
      /of sums fails .*\(wrong\)/,
    );
    assert.match(
      (await findFailingCheck({ waits: () => once(new EventTarget(), 'never') })) ?? '',
      /something real/,
    );
  });
});
