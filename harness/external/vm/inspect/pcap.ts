/** Writes packets in the format pcapng, which, unlike pcap, lets a packet say that it was not delivered. */
import { EPOCH_MS } from '../../../simulator/world.ts';
import { packInts, packLongs } from '../guest/linux.ts';
import { CAPTURED_BYTES } from './packet-ring.ts';
import { type Packet, describeFate } from './packets.ts';

const BLOCK = { section: 0x0a0d_0d0a, interface: 1, packet: 6 };
const BYTE_ORDER_MARK = 0x1a2b_3c4d;
const VERSION = 1;
const UNKNOWN_LENGTH = -1;
const RAW_IP = 101;
const COMMENT = 1;

/** The times are those of the nodes' clocks, and so of their logs. */
export function packCapture(packets: readonly Packet[]): Buffer {
  return Buffer.concat([
    packBlock(BLOCK.section, packInts(BYTE_ORDER_MARK, VERSION), packLongs(UNKNOWN_LENGTH)),
    packBlock(BLOCK.interface, packInts(RAW_IP, CAPTURED_BYTES)),
    ...packets.map(packPacket),
  ]);
}

function packPacket(packet: Packet): Buffer {
  const { timeNs, bytes, length } = packet;
  const micros = EPOCH_MS * 1000 + Math.round(timeNs / 1000);
  const header = packInts(0, Math.floor(micros / 2 ** 32), micros % 2 ** 32, bytes.length, length);
  const fate = Buffer.from(describeFate(packet));
  const options = fate.length === 0 ? [] : [packInts(COMMENT | (fate.length << 16)), fate, packInts(0)];
  return packBlock(BLOCK.packet, header, bytes, ...options);
}

function packBlock(type: number, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.concat([part], Math.ceil(part.length / 4) * 4)));
  const length = body.length + 3 * Int32Array.BYTES_PER_ELEMENT;
  return Buffer.concat([packInts(type, length), body, packInts(length)]);
}
