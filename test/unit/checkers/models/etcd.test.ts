/** The model of etcd. test/integration/history/etcd-report.test.ts compares it with a real server. */
import assert from 'node:assert/strict';
import { checkLinearizable } from '../../../../checkers/index.ts';
import { etcd } from '../../../../checkers/models/etcd/model.ts';
import { compact, done, found, get, grant, put, range, remove, revoke, txn } from './etcd-calls.ts';
import { allows, op } from './steps.ts';

const call = (request, response?) => op(request.Type, request, response);
const read = (Range: object, Revision = 4) => ({ Revision, Range });

describe('the model of etcd', () => {
  const before = [
    call(grant(7), { Revision: 1 }),
    call(txn([put('b', '1', 7)]), done(2)),
    call(txn([put('a', '2')]), done(3)),
    call(txn([put('a', '3')]), done(4)),
    call(compact(3), { Revision: -1 }),
  ];
  const [a, b] = [
    ['a', '3', 4, 2],
    ['b', '1', 2, 1],
  ];
  const swap = (condition: object) => txn([put('a', '4')], [{ Key: 'a', ...condition }], [get('a')]);
  const missed = done(4, [found(a)], true);
  /** A request, its right response, and wrong ones. */
  const cases = {
    'a read': [
      range('a'),
      read(found(a)),
      read(found(a), 3),
      read(found()),
      ...['c', '2', 3, 1].map((wrong, at) => read(found(a.with(at, wrong)))),
    ],
    'a range': [
      range('a', { End: 'c' }),
      read(found(a, b)),
      read(found(b, a)),
      read({ ...found(a), Count: 2 }),
    ],
    'the end of a range': [range('a', { End: 'b' }), read(found(a)), read(found(a, b))],
    'a limit': [range('a', { End: '\0', Limit: 1 }), read({ ...found(a), Count: 2 }), read(found(a))],
    'a read of keys': [range('a', { KeysOnly: true }), read(found(['a', '', 4])), read(found(['a', '', 3]))],
    'a read of the past': [
      range('a', { Revision: 3 }),
      read(found(['a', '2', 3])),
      read(found(['a', '2', 3]), 3),
    ],
    'two writes': [
      txn([put('c', '4'), remove('a')]),
      done(5, [{}, { Deleted: 1 }]),
      done(6, [{}, { Deleted: 1 }]),
      done(5, [{}, {}]),
      done(5),
    ],
    'a delete of nothing': [txn([remove('c')]), done(4), done(5), done(4, [{ Deleted: 1 }])],
    'the latest revision': [swap({ ExpectedRevision: 4 }), done(5), missed],
    'an old revision': [swap({ ExpectedRevision: 3 }), missed, done(5), done(4, [found()], true)],
    'a version': [swap({ ExpectedVersion: 2 }), done(5), missed],
    'a revocation': [revoke(7), { Revision: 5 }, { Revision: 4 }],
    'a compaction': [compact(4), {}, { ClientError: 'compacted' }],
    'a repeated compaction': [compact(3), { ClientError: 'compacted' }, { ClientError: 'future' }, {}],
    'a read of a compacted revision': [range('b', { Revision: 2 }), undefined, read(found(b))],
    'a read of the future': [range('b', { Revision: 5 }), undefined, read(found(b))],
    'an unknown lease': [txn([put('c', '4', 8)]), undefined, done(5)],
  };
  for (const [name, [request, ...responses]] of Object.entries(cases)) {
    it(`should allow only the right response to ${name}`, () => {
      assert.deepEqual(
        responses.map((response) => allows(etcd, null, ...before, call(request, response))),
        responses.map((_, place) => place === 0),
      );
    });
  }

  it('should refuse requests in another form', () => {
    assert.throws(() => allows(etcd, null, op('txn', { Type: 'txn' })), /expected a map in Txn/);
    assert.throws(() => allows(etcd, null, call(txn([{ Type: 'get' }]))), /range-operation.* in Type/);
  });

  const check = (calls, options = {}) =>
    checkLinearizable(
      calls
        .flatMap(({ f, argument, result }, process) => [
          { process, type: 'invoke', f, value: argument },
          { process, type: result === undefined ? 'info' : 'ok', f, value: result ?? argument },
        ])
        .map((entry, index) => ({ index, time: index, ...entry })),
      { model: 'etcd', ...options },
    );

  it('should order many writes that timed out by the revisions that a read shows', async () => {
    const keys = Array.from({ length: 40 }, (_, at) => `k${10 + at}`);
    const writes = keys.map((key) => call(txn([put(key, 'v')])));
    const seen = found(...keys.map((key, at) => [key, 'v', 41 - at]));
    for (const revision of [41, 42]) {
      const { valid, configurations } = await check([
        ...writes,
        call(range('k', { End: 'l' }), read(seen, revision)),
      ]);
      assert.equal(valid, revision === 41);
      assert.ok(configurations < 1000, `${configurations}`);
    }
  });

  it('should name the responses whose revisions contradict each other', async () => {
    const write = call(txn([put('a', '1')]), done(2));
    const reasons = {
      'the revision went back from 2 to 1': call(range('a'), read(found(), 1)),
      'two writes made the revision 2': call(txn([put('b', '1')]), done(2)),
      'at revision 2, a was both "1" and "9"': call(range('a'), read(found(['a', '9', 2]), 2)),
    };
    for (const [reason, wrong] of Object.entries(reasons))
      assert.equal((await check([write, wrong])).keys[0].reason, reason);
    assert.equal((await check([write, call(range('a'), read(found(['a', '1', 2]), 2))])).valid, true);
  });

  it('should blame no innocent operation if the explanation runs out of steps', async () => {
    const keys = Array.from({ length: 12 }, (_, at) => `k${10 + at}`);
    const writes = keys.map((key) => call(txn([put(key, 'v')])));
    const wrong = call(range('z'), read(found(['z', 'never', 13]), 13));
    // Only this read tells the order of the writes, so every shorter prefix is hard.
    const innocent = call(
      range('k', { End: 'l' }),
      read(found(...keys.map((key, at) => [key, 'v', 13 - at])), 13),
    );
    const [{ valid, prefix, diagnosis, stuck }] = (
      await check([...writes, wrong, innocent], { explainMs: 0 })
    ).keys;
    assert.deepEqual([valid, prefix.exact, diagnosis], [false, false, undefined]);
    assert.match(stuck[0].text, /^get z /);
  });

  it('should not count a defragmentation as evidence', async () => {
    const idle = call({ Type: 'defragment' }, { Revision: -1 });
    assert.equal((await check([idle])).examined.judged, 0);
    assert.equal((await check([idle, call(range('a'), read(found(), 1))])).examined.judged, 1);
  });
});
