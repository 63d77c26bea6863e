/**
 * The tree as a state machine: the effect of commands, the end of sessions, duplicates that change nothing,
 * and complete snapshots.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { Json } from '../../../../harness/base/json.ts';
import type { TreeCommand, TreeQuery } from '../../../../targets/coordination/requests.ts';
import { Tree } from '../../../../targets/coordination/tree.ts';
import type { Outcome } from '../../../../targets/lib/replicated-log/state-machine.ts';

/** A tree with clients that number their commands. */
class Subject {
  tree = new Tree();
  #index = 0;
  readonly #sequences = new Map<number, number>();

  apply(command: TreeCommand | null): Outcome {
    return this.tree.apply(++this.#index, command);
  }

  open(): number {
    return Number(valueOf(this.apply({ f: 'open-session', ttlMs: 1000 })));
  }

  create(session: number, path: string, kind: 'plain' | 'ephemeral' | 'sequential' = 'plain'): Outcome {
    const [ephemeral, sequential] = [kind !== 'plain', kind === 'sequential'];
    return this.apply({
      f: 'create',
      session,
      sequence: this.next(session),
      path,
      data: null,
      ephemeral,
      sequential,
    });
  }

  set(session: number, path: string, data: Json, version: number | null = null): Outcome {
    const sequence = this.next(session);
    return this.apply({ f: 'set', session, sequence, path, data, version, create: false });
  }

  delete(session: number, path: string, version: number | null = null): Outcome {
    return this.apply({ f: 'delete', session, sequence: this.next(session), path, version });
  }

  next(session: number): number {
    const sequence = (this.#sequences.get(session) ?? 0) + 1;
    this.#sequences.set(session, sequence);
    return sequence;
  }

  ask(query: TreeQuery): Json {
    return valueOf(this.tree.read(query));
  }

  get(path: string): Json {
    return this.ask({ f: 'get', session: null, path });
  }

  names(path: string): Json[] {
    const children = this.ask({ f: 'children', session: null, path }) as { name: string }[];
    return children.map(({ name }) => name);
  }

  change(path: string, since: number | null): Json {
    return this.ask({ f: 'change', session: null, path, since });
  }
}

function valueOf(outcome: Outcome): Json {
  return outcome.ok ? outcome.value : assert.fail(outcome.error);
}

const errorOf = (outcome: Outcome): string | undefined => (outcome.ok ? undefined : outcome.error);

describe('tree of the coordination service', () => {
  let subject: Subject;
  let session: number;
  beforeEach(() => {
    subject = new Subject();
    session = subject.open();
  });

  it('should answer a repeated command as before, and refuse another one with its number or with 0', () => {
    const tree = new Subject();
    const set = { f: 'set', session: tree.open(), path: '/a', version: null, create: true } as const;
    const sent = [
      [0, 'a'],
      [1, 'a'],
      [1, 'a'],
      [1, 'b'],
    ] as const;
    const outcomes = sent.map(([sequence, data]) => tree.apply({ ...set, sequence, data }));
    assert.deepEqual(
      outcomes.map(({ error }) => error),
      ['stale-sequence', undefined, undefined, 'stale-sequence'],
    );
  });

  it('should refuse data when it is full, also after a snapshot, until something is deleted', () => {
    const subject = new Subject();
    const session = subject.open();
    for (const path of ['/a', '/b']) subject.create(session, path);
    subject.set(session, '/a', 'x'.repeat(600));
    const saved = subject.tree.save();
    subject.tree = new Tree(1000);
    subject.tree.restore(saved);
    assert.equal(subject.set(session, '/b', 'x'.repeat(600)).error, 'store-full');
    subject.delete(session, '/a');
    assert.equal(subject.set(session, '/b', 'x'.repeat(600)).ok, true);
  });

  it('should take a set that adds no bytes, even when it is beyond its limit', () => {
    subject.create(session, '/a');
    subject.set(session, '/a', 'x'.repeat(1200));
    const saved = subject.tree.save();
    subject.tree = new Tree(1000);
    subject.tree.restore(saved);
    const errors = [1201, 1200, 1100, 600, 900, 1000].map((length) =>
      errorOf(subject.set(session, '/a', 'y'.repeat(length))),
    );
    assert.deepEqual(errors, ['store-full', undefined, undefined, undefined, undefined, 'store-full']);
  });

  it('should create nodes and their missing parents', () => {
    assert.deepEqual(valueOf(subject.create(session, '/a/b')), { path: '/a/b', zxid: 2 });
    assert.deepEqual(subject.get('/a'), { data: null, version: 0, czxid: 2, mzxid: 2, owner: null });
    assert.deepEqual(subject.names('/a'), ['b']);
    assert.deepEqual(subject.names('/b'), []);
    assert.equal(subject.get('/b'), null);
    assert.equal(errorOf(subject.create(session, '/a/b')), 'node-exists');
  });

  it('should count versions, and refuse a change that requires another one', () => {
    subject.create(session, '/a');
    assert.deepEqual(valueOf(subject.set(session, '/a', 'x')), { version: 1, zxid: 3 });
    assert.equal(errorOf(subject.set(session, '/a', 'y', 0)), 'bad-version');
    assert.deepEqual(valueOf(subject.set(session, '/a', 'y', 1)), { version: 2, zxid: 5 });
    assert.equal(errorOf(subject.delete(session, '/a', 1)), 'bad-version');
    assert.deepEqual(valueOf(subject.delete(session, '/a', 2)), { zxid: 7 });
    assert.equal(errorOf(subject.delete(session, '/a')), 'no-node');
    assert.equal(errorOf(subject.set(session, '/a', 'z')), 'no-node');
  });

  it('should not delete a node with children, nor the root', () => {
    subject.create(session, '/a/b');
    assert.equal(errorOf(subject.delete(session, '/a')), 'not-empty');
    assert.equal(errorOf(subject.delete(session, '')), 'no-node');
    subject.delete(session, '/a/b');
    assert.equal(errorOf(subject.delete(session, '/a')), undefined);
  });

  it('should create a missing node on request when its data is set', () => {
    const set = (data: Json): Outcome =>
      subject.apply({
        f: 'set',
        session,
        sequence: subject.next(session),
        path: '/a/b',
        data,
        version: null,
        create: true,
      });
    assert.deepEqual(valueOf(set(1)), { version: 0, zxid: 2 });
    assert.deepEqual(valueOf(set(2)), { version: 1, zxid: 3 });
  });

  it('should number sequential nodes under each parent, without reusing a number', () => {
    const name = (path: string): Json => valueOf(subject.create(session, path, 'sequential'));
    assert.deepEqual(name('/a/x-'), { path: '/a/x-0000000000', zxid: 2 });
    assert.deepEqual(name('/a/y-'), { path: '/a/y-0000000001', zxid: 3 });
    subject.delete(session, '/a/y-0000000001');
    assert.deepEqual(name('/a/x-'), { path: '/a/x-0000000002', zxid: 5 });
    assert.deepEqual(name('/b/x-'), { path: '/b/x-0000000000', zxid: 6 });
    subject.create(session, '/a/x-0000000003');
    assert.equal(errorOf(subject.create(session, '/a/x-', 'sequential')), 'node-exists');
    assert.deepEqual(name('/a/x-'), { path: '/a/x-0000000004', zxid: 9 });
  });

  it('should delete the ephemeral nodes of a session that ends, and no others', () => {
    const other = subject.open();
    subject.create(session, '/a/mine', 'ephemeral');
    subject.create(session, '/a/stays');
    subject.create(other, '/a/theirs', 'ephemeral');
    subject.create(session, '/a/gone', 'ephemeral');
    subject.delete(other, '/a/gone');
    assert.equal(errorOf(subject.create(session, '/a/mine/child')), 'ephemeral-parent');
    assert.equal(errorOf(subject.apply({ f: 'expire-session', session })), undefined);
    assert.deepEqual(subject.names('/a'), ['stays', 'theirs']);
    assert.equal(errorOf(subject.create(session, '/a/late', 'ephemeral')), 'session-expired');
    assert.equal(errorOf(subject.apply({ f: 'close-session', session })), 'session-expired');
    assert.equal(errorOf(subject.apply({ f: 'close-session', session: other })), undefined);
    assert.deepEqual(subject.names('/a'), ['stays']);
  });

  it('should answer queries in a session only while it is alive', () => {
    const ask = (f: 'session' | 'get'): Outcome => subject.tree.read({ f, session, path: '/a' });
    assert.deepEqual([ask('session').ok, ask('get').ok], [true, true]);
    assert.deepEqual(subject.ask({ f: 'sessions' }), [[session, 1000]]);
    subject.apply({ f: 'expire-session', session });
    assert.deepEqual([errorOf(ask('session')), errorOf(ask('get'))], ['session-expired', 'session-expired']);
    assert.deepEqual(subject.ask({ f: 'sessions' }), []);
  });

  it('should answer a duplicate with the first outcome, and ignore a late one', () => {
    const create = (sequence: number): Outcome =>
      subject.apply({
        f: 'create',
        session,
        sequence,
        path: '/a/x-',
        data: null,
        ephemeral: true,
        sequential: true,
      });
    const first = create(1);
    assert.deepEqual(create(1), first);
    assert.deepEqual(subject.names('/a'), ['x-0000000000']);
    assert.equal(create(2).ok, true);
    assert.equal(errorOf(create(1)), 'stale-sequence');
    assert.deepEqual(subject.names('/a'), ['x-0000000000', 'x-0000000001']);
  });

  it('should report the first change after a zxid, and no earlier one', () => {
    subject.create(session, '/a');
    assert.equal(subject.change('/a', 2), null);
    subject.set(session, '/a', 1);
    subject.set(session, '/a', 2);
    assert.deepEqual(subject.change('/a', 2), { type: 'changed', zxid: 3, version: 1 });
    assert.deepEqual(subject.change('/a', 3), { type: 'changed', zxid: 4, version: 2 });
    assert.equal(subject.change('/a', 4), null);
    assert.equal(subject.change('/b', null), null);
    assert.deepEqual(subject.change('/a', null), { type: 'created', zxid: 2, version: 0 });
    subject.delete(session, '/a');
    assert.deepEqual(subject.change('/a', 4), { type: 'deleted', zxid: 5, version: null });
    assert.equal(subject.change('/a', null), null);
  });

  it('should forget only the oldest changes of a node that is set many times', () => {
    subject.create(session, '/a');
    for (let count = 0; count < 1000; count++) subject.set(session, '/a', count);
    assert.deepEqual(subject.change('/a', 1000), { type: 'changed', zxid: 1001, version: 999 });
    const oldest = subject.change('/a', 2) as { zxid: number; version: number };
    assert.equal(oldest.zxid - oldest.version, 2);
    assert.ok(oldest.version > 1);
  });

  it('should behave the same after a snapshot at any point', async () => {
    const path = fc.constantFrom('/a', '/a/x', '/a/y', '/b', '/b/x');
    const common = {
      session: fc.integer({ min: 1, max: 4 }),
      sequence: fc.integer({ min: 1, max: 6 }),
      path,
    };
    const version = fc.option(fc.integer({ min: 0, max: 2 }));
    const command = fc.oneof(
      fc.record({ f: fc.constant('open-session'), ttlMs: fc.constant(1000) }),
      fc.record({ f: fc.constantFrom('close-session', 'expire-session'), session: common.session }),
      fc.record({
        f: fc.constant('create'),
        ...common,
        data: fc.integer(),
        ephemeral: fc.boolean(),
        sequential: fc.boolean(),
      }),
      fc.record({ f: fc.constant('set'), ...common, data: fc.integer(), version, create: fc.boolean() }),
      fc.record({ f: fc.constant('delete'), ...common, version }),
    );
    await fc.assert(
      fc.property(
        fc.array(command, { maxLength: 30 }),
        fc.array(command, { maxLength: 10 }),
        (before, after) => {
          const original = new Tree();
          // Without open sessions, few commands would have an effect.
          const opened = [1, 2].map(() => ({ f: 'open-session', ttlMs: 1000 }));
          for (const [index, each] of [...opened, ...before].entries()) original.apply(index + 1, each);
          const restored = new Tree();
          restored.restore(original.save());
          assert.equal(restored.save(), original.save());
          for (const [index, each] of after.entries()) {
            const at = before.length + opened.length + index + 1;
            assert.deepEqual(restored.apply(at, each), original.apply(at, each));
          }
          assert.equal(restored.save(), original.save());
        },
      ),
    );
  });
});
