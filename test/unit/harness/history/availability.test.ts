import assert from 'node:assert/strict';
import { measureAvailability, recoveryMs, servedShare } from '../../../../harness/history/availability.ts';
import type { Operation, OperationType } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';

const SECOND = 1e9;
/** Quiet from 0 to 10 s, then a fault for 10 s; clients stop at 30 s. */
const PHASES = { quiet: [0, 10 * SECOND], fault: [10 * SECOND, 20 * SECOND], end: 30 * SECOND } as const;

type Request = [process: number, from: number, to: number, type: OperationType, error?: Json];

/** A history of these requests, with times in seconds. */
function historyOf(...requests: readonly Request[]): Operation[] {
  return requests
    .flatMap(([process, from, to, type, error]) => [
      { time: from * SECOND, process, type: 'invoke' as const, f: 'read', value: null },
      { time: to * SECOND, process, type, f: 'read', value: null, ...(error === undefined ? {} : { error }) },
    ])
    .sort((a, b) => a.time - b.time)
    .map((entry, index) => ({ ...entry, index }));
}

/** A client that sends a request every second, which takes a tenth of a second. */
const steady = (
  process: number,
  from: number,
  to: number,
  type: OperationType = 'ok',
  error?: Json,
): Request[] =>
  Array.from({ length: to - from }, (_, second) => [
    process,
    from + second,
    from + second + 0.1,
    type,
    error,
  ]);

describe('availability', () => {
  const measure = (...requests: readonly Request[]) => measureAvailability(historyOf(...requests), 2, PHASES);

  it('should be whole for a client that is served as before', () => {
    const [client] = measure(...steady(0, 0, 30));
    assert.deepEqual([client.quiet, client.fault], [1, 1]);
    assert.ok(client.backMs !== null && client.backMs < 101, 'the time of its first request after the fault');
  });

  it('should count a lost request by the time for which the client waited, not as one of many', () => {
    // Eight requests succeed within two seconds; the ninth is lost for the rest of the fault.
    const quick = Array.from({ length: 8 }, (_, place): Request => [
      0,
      10 + place / 4,
      10.1 + place / 4,
      'ok',
    ]);
    const [client] = measure(...steady(0, 0, 10), ...quick, [0, 12, 20, 'info'], ...steady(2, 20, 30));
    assert.equal(client.fault, 0.2);
  });

  it('should not count a request that succeeded only because the fault ended', () => {
    const [client] = measure(...steady(0, 0, 10), [0, 10, 20.5, 'ok'], ...steady(0, 21, 30));
    assert.equal(client.fault, 0);
    assert.ok(client.backMs !== null && Math.abs(client.backMs - 500) < 1, String(client.backMs));
  });

  it('should follow a thread whose process was replaced', () => {
    const clients = measure(...steady(1, 0, 12), [1, 12, 14, 'info'], ...steady(3, 14, 30));
    assert.deepEqual(
      clients.map(({ thread, fault }) => [thread, fault]),
      [[1, 0.8]],
    );
  });

  it('should tell a client that is never served again from one that gets its usual refusals', () => {
    const before = [...steady(0, 0, 5), ...steady(0, 5, 10, 'fail', 'held by 3')];
    const during = steady(0, 10, 20, 'fail', 'no leader');
    const [usual] = measure(...before, ...during, ...steady(0, 20, 30, 'fail', 'held by 7'));
    const [never] = measure(...before, ...during, ...steady(0, 20, 30, 'fail', 'no leader'));
    assert.ok(usual.backMs !== null && usual.backMs < 101);
    assert.equal(never.backMs, null);
  });

  it('should compare the fault with the quiet time, over all clients', () => {
    assert.equal(servedShare([{ quiet: 0.5, fault: 0.5 }]), 1);
    assert.equal(
      servedShare([
        { quiet: 0.5, fault: 0 },
        { quiet: 0.5, fault: 0.25 },
      ]),
      0.25,
    );
    assert.equal(servedShare([{ quiet: 0.5, fault: 0.9 }]), 1, 'never more than everything');
    assert.equal(servedShare([{ quiet: 0, fault: 0 }]), undefined);
  });

  it('should recover with the slowest client, and not at all if one client is left out', () => {
    assert.equal(recoveryMs([{ backMs: 5 }, { backMs: 300 }, { backMs: 20 }]), 300);
    assert.equal(recoveryMs([{ backMs: 5 }, { backMs: null }, { backMs: 20 }]), null);
  });
});
