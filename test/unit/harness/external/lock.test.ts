import assert from 'node:assert/strict';
import { clients, invocationsOf, perfectOutcomes, simulate } from '../../../../harness/generator/index.ts';
import { type Call, type Json, type Operations, Refusal } from '../../../../harness/index.ts';
import { outsideLock } from '../../../../targets/workloads/index.ts';

/** A lock that grants every request, as one does whose leases have ended. */
function generousLock(tokens: unknown[] = [1, 2]) {
  const released: unknown[] = [];
  const protocol = {
    leaseMs: 1000,
    acquire: () => Promise.resolve(tokens.shift()),
    release: (_call: unknown, grant: unknown) => released.push(grant),
  };
  return { protocol, released, ...outsideLock({ ...protocol, token: (grant) => grant as number }) };
}

/** One client. `sleep` is what happens while it thinks. */
function holder(operations: Operations, session: string, run: object) {
  return async (f: string, value: Json = { think: 0 }, sleep: (ms: number) => unknown = () => undefined) =>
    await operations[f]?.({ key: 'x', value, session, run, timeoutMs: 3000, sleep } as Call);
}

/** The update of a holder that is paused while its successor writes. */
async function overtaken(operations: Operations, run = {}): Promise<unknown> {
  const [old, next] = [holder(operations, 'old', run), holder(operations, 'next', run)];
  await old('acquire');
  return old('update', { think: 2 }, () => next('acquire').then(() => next('update')));
}

describe('outsideLock', () => {
  it('should let a holder update and release, and report less than its lease', async () => {
    const { client, released } = generousLock();
    const perform = holder(client, 'a', {});
    assert.deepEqual(await perform('acquire'), { token: 1, untilMs: 988 });
    assert.deepEqual(await perform('update'), { id: 'u1', token: 1, base: 0, version: 1 });
    await perform('release', { dies: false });
    assert.deepEqual(released, [1]);
    await assert.rejects(perform('update'), new Refusal('not-held'));
  });

  it('should refuse a paused holder by its token, and let it overwrite without one', async () => {
    await assert.rejects(overtaken(generousLock().client), new Refusal('stale-token'));
    assert.deepEqual(await overtaken(generousLock().unfencedClient), {
      id: 'u2',
      token: null,
      base: 0,
      version: 2,
    });
  });

  it('should start each run with a new resource', async () => {
    const { client } = generousLock([9, 1]);
    for (const token of [9, 1]) {
      const perform = holder(client, 'a', {});
      await assert.rejects(perform('update'), /not-held/);
      await perform('acquire');
      assert.deepEqual(await perform('update'), { id: 'u1', token, base: 0, version: 1 });
    }
  });

  it('should not release the lock of a holder that dies', async () => {
    const { client, released } = generousLock();
    const perform = holder(client, 'a', {});
    await perform('acquire');
    await assert.rejects(perform('release', { dies: true }), (error) => !(error instanceof Refusal));
    assert.deepEqual(released, []);
  });

  it('should end all holders before it tries each lock once more', () => {
    const final = generousLock().workload.finalGenerator?.({ concurrency: 2, keys: [0] });
    assert.ok(final);
    const history = simulate(clients(final), perfectOutcomes, { clients: 2 });
    assert.deepEqual(
      invocationsOf(history).map(({ f }) => f),
      ['release', 'release', 'acquire', 'update', 'release'],
    );
  });

  it('should judge the resource only if the lock has tokens', () => {
    const { workload, protocol } = generousLock();
    assert.ok(workload.checkers.some(({ name }) => name === 'lost-update'));
    assert.deepEqual(
      outsideLock(protocol).workload.checkers.map(({ name }) => name),
      ['mutual-exclusion', 'eventual-release'],
    );
  });

  it('should name a wrong lease and a wrong token', async () => {
    const { protocol, client } = generousLock(['7']);
    assert.throws(() => outsideLock({ ...protocol, leaseMs: 30_000 }), /leaseMs: expected .* got 30000/);
    await assert.rejects(holder(client, 'a', {})('acquire'), /token\(\) must return a number, got string 7/);
  });
});
