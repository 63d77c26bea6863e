import assert from 'node:assert/strict';
import { locateSlot } from '../../../../../../harness/external/vm/guest/layout.ts';
import { formatPackets, listPackets } from '../../../../../../harness/external/vm/inspect/packets.ts';

const NODES = [1, 2].map((number) => ({ id: `n${number}`, slot: locateSlot(number) }));
const CLIENT = 254;

/** A datagram as the ring sees it. `from` and `to` are the last bytes of the addresses. */
function see({ atMs = 0, isDelivery = false, from = 1, to = 2, port = 9000, number = 1, text = 'a' }) {
  const ip = [0x45, 0, 0, 0, 0, number, 0, 0, 64, 17, 0, 0, 10, 0, 0, from, 10, 0, 0, to];
  const bytes = Buffer.concat([
    Buffer.from([...ip, 0, 7, port >> 8, port & 0xff, 0, 0, 0, 0]),
    Buffer.from(text),
  ]);
  return { timeNs: atMs * 1e6, isDelivery, length: bytes.length, bytes };
}

const show = (...sightings): string[] =>
  formatPackets(listPackets(sightings, NODES), 0, false).map((line) => line.trim().replaceAll(/ +/g, ' '));

describe('the packets of a guest', () => {
  it('should show each packet once, with its fate', () => {
    const lines = show(
      see({ atMs: 1, number: 1 }),
      see({ atMs: 1, number: 1, isDelivery: true }),
      see({ atMs: 2, number: 2 }),
      see({ atMs: 3, number: 3 }),
      see({ atMs: 4, from: CLIENT, isDelivery: true }),
      see({ atMs: 5, to: CLIENT }),
      see({ atMs: 23, number: 3, isDelivery: true }),
    );
    assert.deepEqual(lines, [
      '0.001000s n1:7 > n2:9000 UDP 1 B a',
      '0.002000s n1:7 > n2:9000 UDP 1 B not delivered a',
      '0.003000s n1:7 > n2:9000 UDP 1 B delivered after 20 ms a',
      '0.004000s clients:7 > n2:9000 UDP 1 B a',
      '0.005000s n1:7 > clients:9000 UDP 1 B a',
    ]);
  });

  it('should leave out probes, and packets whose header is cut off', () => {
    const whole = see({});
    assert.deepEqual(show(see({ port: 65_001 }), { ...whole, bytes: whole.bytes.subarray(0, 21) }), []);
  });

  it('should hide a secret before it cuts the content, and print no control character', () => {
    const secret = 'Zx81kQp0Lm3vB7nR';
    const [, line] = show(
      see({ number: 1, text: `password=${secret}` }),
      see({ number: 2, text: `\u001b[2J${' x'.repeat(25)} ${secret}` }),
    );
    assert.match(line, / \.\[2J x x/);
    assert.ok(!line.includes(secret.slice(0, 4)), line);
  });
});
