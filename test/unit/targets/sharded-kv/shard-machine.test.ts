/**
 * The state machine of a group that holds shards: which requests it serves, what moves with a shard, and how long a
 * session is remembered.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../../../harness/base/json.ts';
import type { Outcome } from '../../../../targets/lib/replicated-log/state-machine.ts';
import {
  firstConfiguration,
  moved,
  type Configuration,
} from '../../../../targets/sharded-kv/configuration.ts';
import { pieceOf } from '../../../../targets/sharded-kv/shard.ts';
import { ShardMachine } from '../../../../targets/sharded-kv/shard-machine.ts';

const GROUPS = ['a', 'b'];
/** All keys are in the only shard, which belongs to group a at first. */
const FIRST = firstConfiguration(1, GROUPS);
const SECOND = moved(FIRST, [{ shard: 0, to: 'b' }]);
const THIRD = moved(SECOND, [{ shard: 0, to: 'a' }]);
const MOVED: Outcome = { ok: false, error: 'moved' };
const DONE: Outcome = { ok: true, value: null };

const machineOf = (group: string, maxSessions = 10): ShardMachine =>
  new ShardMachine(group, FIRST, { maxSessions, maxStoreBytes: 2 ** 25 });

function append(machine: ShardMachine, epoch: number, value: Json, session = 1, sequence = 1): Outcome {
  return machine.apply(1, { f: 'append', key: 'x', value, once: { session, sequence }, epoch });
}

const read = (machine: ShardMachine, epoch: number): Outcome =>
  machine.read({ f: 'read', key: 'x', value: null, epoch });

const enter = (machine: ShardMachine, configuration: Configuration): Outcome =>
  machine.apply(1, { f: 'reconfigure', configuration });

/** Copies the shard from one group to the other. */
function copy(from: ShardMachine, to: ShardMachine): void {
  const content = from.contentOf(0);
  assert.ok(content);
  to.apply(1, { f: 'install', epoch: to.configuration.epoch, shard: 0, content });
}

describe('group of shards', () => {
  it('should serve a shard until it is given away, and from then on refuse it', () => {
    const a = machineOf('a');
    assert.deepEqual(append(a, 1, 1), DONE);
    assert.deepEqual(read(a, 1), { ok: true, value: [1] });
    enter(a, SECOND);
    assert.deepEqual([append(a, 1, 2, 1, 2), append(a, 2, 2, 1, 2)], [MOVED, MOVED]);
    assert.deepEqual(read(a, 1), MOVED);
    assert.deepEqual(a.contentOf(0)?.values, [['"x"', [1]]]);
  });

  it('should serve a shard that it gets once the content is there', () => {
    const [a, b] = [machineOf('a'), machineOf('b')];
    append(a, 1, 1);
    enter(a, SECOND);
    enter(b, SECOND);
    assert.deepEqual([read(b, 2), b.awaited], [MOVED, [0]]);
    copy(a, b);
    assert.deepEqual([read(b, 2), b.awaited], [{ ok: true, value: [1] }, []]);
  });

  it('should refuse clients that do not know the last move of the shard', () => {
    const [a, b] = [machineOf('a'), machineOf('b')];
    for (const each of [a, b]) enter(each, SECOND);
    copy(a, b);
    for (const each of [a, b]) enter(each, THIRD);
    copy(b, a);
    assert.deepEqual([read(a, 1), read(a, 2), read(a, 3)], [MOVED, MOVED, DONE]);
  });

  it('should give a repeated command its first answer after a move, and apply new ones', () => {
    const [a, b] = [machineOf('a'), machineOf('b')];
    append(a, 1, 1);
    for (const each of [a, b]) enter(each, SECOND);
    copy(a, b);
    append(b, 2, 1);
    assert.deepEqual(read(b, 2), { ok: true, value: [1] });
    append(b, 2, 2, 1, 2);
    append(b, 2, 3, 2, 1);
    assert.deepEqual(read(b, 2), { ok: true, value: [1, 2, 3] });
  });

  it('should enter epochs one by one, and install a shard only in its epoch', () => {
    const b = machineOf('b');
    enter(b, THIRD);
    assert.equal(b.configuration.epoch, 1);
    enter(b, SECOND);
    assert.equal(b.configuration.epoch, 2);
    const content = { values: [], sessions: [], forgotten: 0 };
    b.apply(1, { f: 'install', epoch: 1, shard: 0, content });
    assert.deepEqual(b.awaited, [0]);
    b.apply(1, { f: 'install', epoch: 2, shard: 0, content });
    assert.deepEqual(b.awaited, []);
  });

  it('should not take a shard for installed that it still had from before', () => {
    const a = machineOf('a');
    append(a, 1, 1);
    enter(a, SECOND);
    enter(a, THIRD);
    assert.deepEqual([a.awaited, read(a, 3)], [[0], MOVED]);
  });

  it('should refuse an old session that it may have forgotten, and accept a new one', () => {
    const a = machineOf('a', 2);
    for (const session of [1, 2, 3]) append(a, 1, session, session);
    assert.deepEqual(append(a, 1, 1, 1), { ok: false, error: 'session-expired' });
    assert.deepEqual(append(a, 1, 4, 4), DONE);
    assert.deepEqual(read(a, 1), { ok: true, value: [1, 2, 3, 4] });
  });

  it('should not lock out new sessions because a client made up a huge number', () => {
    const a = machineOf('a', 2);
    for (const session of [1e15, 1, 2, 3]) assert.deepEqual(append(a, 1, session, session), DONE);
  });

  it('should serve a large shard after its last piece, whatever is repeated or restored in between', () => {
    const [a, b, restored] = [machineOf('a'), machineOf('b'), machineOf('b')];
    for (const key of ['v', 'w'])
      a.apply(1, { f: 'write', key, value: key.repeat(600_000), once: null, epoch: 1 });
    append(a, 1, 1);
    for (const each of [a, b]) enter(each, SECOND);
    const install = (to: ShardMachine, offset: number): Outcome =>
      to.apply(1, { f: 'install', epoch: 2, shard: 0, ...pieceOf(a.contentOf(0) ?? assert.fail(), offset) });
    for (const offset of [1, 0, 0]) install(b, offset);
    assert.deepEqual([read(b, 2), b.arrived(0)], [MOVED, 1]);
    restored.restore(b.save());
    install(restored, 1);
    assert.deepEqual([restored.awaited, restored.contentOf(0)], [[], a.contentOf(0)]);
  });

  it('should have the same state after a snapshot, frozen and awaited shards included', () => {
    for (const group of GROUPS) {
      const [machine, restored] = [machineOf(group), machineOf(group)];
      append(machine, 1, 1);
      enter(machine, SECOND);
      restored.restore(machine.save());
      assert.equal(restored.save(), machine.save());
      assert.deepEqual([restored.awaited, restored.contentOf(0)], [machine.awaited, machine.contentOf(0)]);
    }
  });
});
