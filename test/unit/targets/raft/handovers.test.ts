/** The checker of leadership transfers. */
import assert from 'node:assert/strict';
import type { Operation } from '../../../../harness/history/operation.ts';
import { handover } from '../../../../targets/raft/handovers.ts';

const logs = { n2: [{ time: 0, level: 'info', event: 'became-leader', term: 4 } as const] };

async function verdictOn(to: string, term: number, type: Operation['type'] = 'ok'): Promise<unknown> {
  const invoke: Operation = { index: 0, time: 0, process: 0, type: 'invoke', f: 'transfer', value: { to } };
  const history = [invoke, { ...invoke, index: 1, time: 1, type, value: { term } }];
  return (await handover.check(history, { logs, timeoutMs: 1000 })).valid;
}

describe('the checker handover', () => {
  it('should pass only if the successor led the term that the answer names', async () => {
    assert.equal(await verdictOn('n2', 4), true);
    assert.equal(await verdictOn('n2', 5), false);
    assert.equal(await verdictOn('n3', 4), false);
    assert.equal(await verdictOn('n2', 4, 'fail'), 'unknown');
  });
});
