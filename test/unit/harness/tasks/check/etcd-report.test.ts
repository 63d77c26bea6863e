/** Watches and reads of past revisions in the reports of etcd's robustness tests, and how the store began. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkFile } from '../../../../../harness/tasks/check/check-file.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { done, found, grant, put, range, remove, revoke, txn } from '../../../checkers/models/etcd-calls.ts';

const TIMED_OUT = { Error: 'context deadline exceeded' };
/** Revisions: 2 puts a, 3 puts a and b, 4 deletes a, 5 puts c with a lease, 6 revokes it. */
const CALLS = [
  [range('a'), { Revision: 1, Range: found() }],
  [txn([put('a', '1')]), done(2)],
  [txn([put('a', '2'), put('b', '3')]), done(3, [{}, {}])],
  [txn([remove('a')]), done(4, [{ Deleted: 1 }])],
  [grant(7), { Revision: 4 }],
  [txn([put('c', '4', 7)]), done(5)],
  [revoke(7), { Revision: 6 }],
];

const event = (Revision: number, Key: string, Value?: string, more = {}) => ({
  Type: Value === undefined ? 'delete-operation' : 'put-operation',
  Key,
  Value: { Value },
  Revision,
  ...more,
});
const [A1, A2, B3, NO_A] = [event(2, 'a', '1'), event(3, 'a', '2'), event(3, 'b', '3'), event(4, 'a')];
const [C4, NO_C] = [event(5, 'c', '4'), event(6, 'c')];

/** A response is a list of events, or the revision of a progress notification. `*` stands for all keys. */
const watch = (key: string, Revision: number, ...responses: (object[] | number)[]) => ({
  Request: { Key: key.replace('*', ''), Revision, WithPrefix: key.endsWith('*') },
  Responses: responses.map((each) =>
    typeof each === 'number' ? { IsProgressNotify: true, Revision: each } : { Events: each },
  ),
});

describe("a report of etcd's robustness tests", () => {
  let directory;
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => directory.remove());

  async function check(calls: object[][], watches: object[] = [], options = {}) {
    const operations = calls.map(([Input, Output], at) => {
      return { ClientId: at, Input, Output, Call: 2 * at + 1, Return: 2 * at + 2, Metadata: Output };
    });
    mkdirSync(join(directory.path, 'client-1'), { recursive: true });
    for (const [name, values] of Object.entries({ operations, watch: watches })) {
      if (values.length === 0) continue;
      const text = values.map((value) => `${JSON.stringify(value, null, 2)}\n`).join('');
      writeFileSync(join(directory.path, 'client-1', `${name}.json`), text);
    }
    return checkFile(directory.path, options);
  }

  async function assertVerdicts(
    wrong: Parameters<typeof check>,
    right: Parameters<typeof check>,
    why: RegExp,
  ) {
    const { valid, withheld } = await check(...wrong);
    assert.equal(valid, false);
    assert.match(withheld, why);
    const mended = await check(...right);
    assert.deepEqual([mended.valid, mended.withheld], [true, undefined]);
  }

  const created = { ...A1, IsCreate: true };
  const after = (Value: string) => ({ ...A2, PrevValue: { Value: { Value }, ModRevision: 2, Version: 1 } });
  const WATCHES: [why: RegExp, wrong: object, right: object][] = [
    [/skipped the delete a of revision 4/, watch('*', 4, [C4]), watch('*', 0, [C4])],
    [/skipped the put a "2"/, watch('a', 0, [A1], [NO_A]), watch('a', 0, [A1], [A2, NO_A])],
    [/skipped the put b "3"/, watch('*', 2, [A1, A2]), watch('a*', 2, [A1, A2])],
    [/skipped the delete c/, watch('c', 1, [C4], 6), watch('c', 1, [C4], [NO_C], 6)],
    [/skipped the put c/, watch('c', 0, 4, [NO_C]), watch('c', 0, 5, [NO_C])],
    [/does not watch that key/, watch('a', 3, [A2, B3]), watch('*', 3, [A2, B3])],
    [/twice/, watch('a', 2, [A1, A1]), watch('a', 2, [A1])],
    [/after an event of revision 3/, watch('a', 2, [A2, A1]), watch('a', 2, [A1, A2])],
    [/in another response/, watch('*', 3, [A2], [B3]), watch('*', 3, [B3, A2])],
    [/began at revision 3/, watch('a', 3, [A1, A2]), watch('a', 3, [A2])],
    [/after a progress notification/, watch('a', 2, 2, [A1]), watch('a', 2, 1, [A1])],
    [/notification for revision 2 after revision 3/, watch('a', 3, [A2], 2), watch('a', 3, [A2], 3)],
    [/that revision has the put a "1"/, watch('a', 2, [event(2, 'a', '9')]), watch('a', 2, [A1])],
    [/that revision has the put c/, watch('a', 5, [event(5, 'a')]), watch('a', 5, 5)],
    [/IsCreate is true/, watch('a', 2, [created, { ...A2, IsCreate: true }]), watch('a', 2, [created, A2])],
    [/PrevValue is \[a = "9" @2\]/, watch('a', 3, [after('9')]), watch('a', 3, [after('1')])],
    [/no write made revision 7/, watch('z', 1, 7), watch('z', 1, 6)],
  ];
  for (const [why, wrong, right] of WATCHES) {
    it(`should fail a watch with "${why.source}"`, async () => {
      const other = watch('*', 0, [NO_A]);
      await assertVerdicts([CALLS, [other, wrong]], [CALLS, [other, right]], why);
    });
  }

  it('should pass without a note, and count the events', async () => {
    const { valid, notes, examined } = await check(CALLS, [watch('*', 1, [A1], [A2, B3])]);
    assert.deepEqual([valid, notes, examined.judged], [true, [], CALLS.length + 3]);
  });

  const pastRead = (Revision: number, latest: number, ...entries) => [
    range('a', { Revision }),
    { Revision: latest, Range: found(...entries) },
  ];

  it('should compare a read of a past revision with that revision', async () => {
    for (const options of [{}, { consistency: 'sequential' }]) {
      const read = (revision: number) => [[...CALLS, pastRead(revision, 6, ['a', '1', 2])], [], options];
      for (const revision of [1, 3, 4])
        await assertVerdicts(read(revision), read(2), /read of a past revision/);
    }
  });

  it('should miss a key in a read of a past revision', async () => {
    const read = (revision: number) => [[...CALLS, pastRead(revision, 6)]];
    await assertVerdicts(read(3), read(4), /At revision 3, that range had \[a = "2" @3\]/);
  });

  it('should let writes that timed out take effect in any order, but in one order for all clients', async () => {
    const calls = [...CALLS, [txn([put('a', 'x')]), TIMED_OUT], [txn([put('a', 'y')]), TIMED_OUT]];
    const saw = (...values: string[]) =>
      watch(
        'a',
        7,
        values.map((value, at) => event(7 + at, 'a', value)),
      );
    await assertVerdicts(
      [calls, [saw('y', 'x'), saw('x')]],
      [calls, [saw('y', 'x'), saw('y')]],
      /No other order/,
    );
    await assertVerdicts([calls, [saw('x', 'x')]], [calls, [saw('x', 'y')]], /No other order/);
    const later = [...calls, [txn([put('a', 'z')]), done(9)], pastRead(7, 9, ['a', 'y', 7])];
    await assertVerdicts([later, [saw('x')]], [later, [saw('y')]], /No other order/);
  });

  it('should be unknown if the store may not have been empty, unless two responses contradict each other', async () => {
    const read = (Revision: number) => [range('a'), { Revision, Range: found(['a', '0', 7]) }];
    const { valid, withheld } = await check([read(7)]);
    assert.deepEqual([valid, /not have been empty.*revision 7/.test(withheld)], ['unknown', true]);
    for (const first of [CALLS[0], CALLS[1], read(8)])
      assert.equal((await check([first, read(7)])).valid, false);
  });

  it('should name the watch or the operation that it cannot read', async () => {
    await assert.rejects(
      check([[range('a'), { Revision: 'x' }]]),
      /operation 0: expected a number in Revision/,
    );
    writeFileSync(join(directory.path, 'client-1/watch.json'), '');
    await assert.rejects(check(CALLS), /watch\.json:1: the file is empty/);
    await assert.rejects(
      check(CALLS, [watch('a', 2), { request: {} }]),
      /watch\.json:9: expected a map in Request/,
    );
  });
});
