/** What a disturbed link between pods does to packets, on a clock that the test moves. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { LinkShape } from '../../../../../../harness/cluster/cluster.ts';
import { PacketLine } from '../../../../../../harness/external/pods/agent/packet-line.ts';
import { createRandom } from '../../../../../../harness/base/random.ts';

const ALL = Array.from({ length: 100 }, (_, number) => number);

describe('PacketLine', () => {
  let now = 0;
  beforeEach(() => {
    mock.timers.enable({ apis: ['setTimeout'] });
    mock.method(performance, 'now', () => now);
  });
  afterEach(() => mock.reset());

  /** Sends 100 packets of 1000 bytes at once. The result lets time pass, and lists the packets that have arrived. */
  function sendAll(shape: LinkShape): (ms: number) => Promise<number[]> {
    const arrived: number[] = [];
    const line = new PacketLine(shape, createRandom('1'), (packet) => arrived.push(packet[0]));
    for (const number of ALL) line.send(Buffer.alloc(1000, number));
    return async (ms) => {
      now += ms;
      mock.timers.tick(ms);
      await setImmediate();
      return [...arrived];
    };
  }

  it('should pass, lose or double packets', async () => {
    assert.deepEqual(await sendAll({})(0), ALL);
    assert.deepEqual(await sendAll({ loss: 1 })(1000), []);
    assert.deepEqual(
      await sendAll({ duplicate: 1 })(0),
      ALL.flatMap((number) => [number, number]),
    );
  });

  it('should delay packets, and keep their order in spite of jitter', async () => {
    const after = sendAll({ delayMs: 100, jitterMs: 50 });
    assert.deepEqual(await after(99), []);
    assert.deepEqual(await after(52), ALL);
  });

  it('should let packets overtake those that it holds back', async () => {
    const after = sendAll({ reorder: { share: 0.5, byMs: 200 } });
    const early = await after(199);
    assert.ok(early.length > 30 && early.length < 70);
    assert.deepEqual(await after(1), [...early, ...ALL.filter((number) => !early.includes(number))]);
  });

  it('should keep to the rate, and drop what its buffer cannot hold', async () => {
    const after = sendAll({ rate: 10_000 });
    assert.deepEqual(await after(1050), ALL.slice(0, 10));
    assert.deepEqual(await after(60_000), ALL.slice(0, 65));
  });
});
