import assert from 'node:assert/strict';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { isError } from '../../../../../harness/history/errors.ts';
import { ServiceRecord } from '../../../../../harness/history/service/record.ts';
import { listOpenStalls } from '../../../../../harness/history/service/stalls.ts';

/** Follows one call a second for `seconds`, each beside a read that succeeds. Returns the stalled functions. */
function stalledAfter(seconds: number, f: string, type: Operation['type'], mayFail?: string[]) {
  const record = new ServiceRecord(mayFail);
  for (let time = 0; time < seconds * 1e9; time += 1e9) {
    for (const entry of [
      { f, type: 'invoke' },
      { f, type },
      { f: 'read', type: 'invoke' },
      { f: 'read', type: 'ok' },
    ])
      record.add({ index: 0, process: 0, value: null, time, ...entry });
  }
  return listOpenStalls(record, 5000).map(({ activity }) => activity?.f);
}

describe('stalls', () => {
  it('should take ten attempts of one function', () => {
    assert.deepEqual(stalledAfter(10, 'write', 'fail'), ['write']);
    assert.deepEqual(stalledAfter(9, 'write', 'fail'), []);
    assert.deepEqual(stalledAfter(10, 'write', 'ok'), []);
  });

  it('should count the errors of a function that may fail, and not its refusals', () => {
    for (const f of ['cas', 'dequeue', 'create']) {
      assert.deepEqual(stalledAfter(20, f, 'fail', ['create']), []);
      assert.deepEqual(stalledAfter(20, f, 'info', ['create']), [f]);
    }
  });

  it("should take a refusal with a server's status for an error", () => {
    const errs = (error: string) => isError({ type: 'fail', error });
    assert.deepEqual(['status 503: down', 'error 13', 'status 409: taken', 'error 130'].map(errs), [
      true,
      true,
      false,
      false,
    ]);
  });
});
