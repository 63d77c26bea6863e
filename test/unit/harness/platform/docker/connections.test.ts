/**
 * Reads a node's connections from the kernel's lists, and builds the packets that end them.
 * test/integration/docker/links.test.ts checks in containers that they do.
 */
import assert from 'node:assert/strict';
import {
  parseConnections,
  formatConnection,
  createResetScript,
} from '../../../../../harness/platform/docker/connections.ts';

const LIST = [
  '0      0      10.213.7.11:40123  10.213.7.12:7000 ',
  '0 36 10.213.7.11:7000 10.213.7.12:51000',
];
const [dialled, accepted] = parseConnections(LIST);

describe('docker connections', () => {
  it("should read the kernel's list", () => {
    const names = ['10.213.7.11:40123>10.213.7.12:7000', '10.213.7.11:7000>10.213.7.12:51000'];
    assert.deepEqual(parseConnections(LIST).map(formatConnection), names);
    assert.deepEqual(parseConnections([]), []);
  });

  it('should read IPv4 addresses of a socket that also serves IPv6', () => {
    assert.deepEqual(parseConnections(['0 0 [::ffff:10.213.7.11]:7000 [::ffff:10.213.7.12]:51000']), [
      accepted,
    ]);
  });

  it('should reset by the port of the end that dialled', () => {
    assert.ok(dialled !== undefined && accepted !== undefined);
    const reset = '--tcp-flags SYN,RST NONE -j REJECT --reject-with tcp-reset';
    assert.ok(
      createResetScript([dialled]).includes(`$1 OUTPUT -p tcp -s 10.213.7.11 --sport 40123 ${reset}`),
    );
    const exactly = `$1 OUTPUT -p tcp -s 10.213.7.11 --sport 7000 -d 10.213.7.12 --dport 51000 ${reset}`;
    assert.ok(createResetScript([accepted]).includes(exactly));
  });

  it('should show each end a SYN of the other with correct checksums', () => {
    const packets = [...createResetScript(parseConnections(LIST)).matchAll(/\b45[\da-f]{78}\b/g)].map(
      ([hex]) => Buffer.from(hex, 'hex'),
    );
    const ports = packets.map((packet) => [packet.readUInt16BE(20), packet.readUInt16BE(22)]);
    assert.deepEqual(ports, [
      [7000, 40123],
      [51000, 7000],
      [40123, 7000],
      [7000, 51000],
    ]);
    for (const packet of packets) {
      // The checksum also covers the addresses, the protocol and the length (RFC 9293, section 3.1).
      let sum = 6 + 20;
      for (let at = 12; at < packet.length; at += 2) sum += packet.readUInt16BE(at);
      assert.equal(sum % 0xffff, 0);
    }
  });
});
