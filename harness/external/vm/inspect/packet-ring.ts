/**
 * Keeps the latest packets of every run in a ring in the guest's kernel. A capture that began only in a replay would
 * change all later events, so each run has the same one, and only a stopped guest is asked for it.
 *
 * An eBPF filter of packet sockets writes the ring. It accepts no packet, so nothing wakes up, and the host makes no
 * calls. The kernel's own rings for packets would not do, because they drop the newest packets when they are full.
 */
import type { NodeId } from '../../../node/program.ts';
import type { Guest } from '../guest/guest.ts';
import type { Slot } from '../guest/layout.ts';
import { packInts, packLongs } from '../guest/linux.ts';
import { BUFFERS_OFFSET, MAILBOX } from '../guest/mailbox.ts';
import { openPacketSocket } from '../guest/packet-socket.ts';
import type { GuestNetwork } from '../network.ts';

/** A power of two that fits into the mailbox. */
const RING_BYTES = 2 ** 21;
/** Of each packet. Packets in the guest have up to 64 KiB, and a few of those must not fill the ring. */
export const CAPTURED_BYTES = 4096;
/** Offsets in the map's only value. A record never wraps, so there is spare room after the ring's end. */
const RING = { written: 0, lastSize: 8, records: 16 };
const RECORD = { time: 0, previousSize: 8, length: 12, interface: 16, type: 20, bytes: 24 };
const VALUE_BYTES = RING.records + RING_BYTES + RECORD.bytes + CAPTURED_BYTES;

const BPF = { createMap: 0, lookUp: 1, loadProgram: 5, arrayMap: 2, socketFilter: 1 };
const ATTRIBUTE_BYTES = 32;
const INSTRUCTION_BYTES = 8;
/** The level and the name of the option. */
const ATTACH_FILTER = [1, 50];
/** The index of `eth0` in each node's namespace. */
const NODE_INTERFACE = 2;
/** The type of a packet that the bridge has flooded. */
const FOR_OTHER_HOST = 3;
/** `struct __sk_buff` */
const PACKET = { length: 0, type: 4, interface: 40 };
const HELPER = { readClock: 5, copyPacket: 26 };
// oxfmt-ignore
const OP = {
  set: 0xb7, copy: 0xbf, add: 0x07, addRegister: 0x0f, and: 0x57, load32: 0x61, load64: 0x79, store32: 0x63,
  store64: 0x7b, loadWide: 0x18, skipIfAtLeast: 0x35, skipIfAtMost: 0xb5, call: 0x85, exit: 0x95,
};
const MAP_VALUE = 2;

/** A packet as it leaves a node, or reaches one. */
export interface Sighting {
  /** On the world's clock. */
  readonly timeNs: number;
  /** Whether it reaches a node, after the faults of its link. */
  readonly isDelivery: boolean;
  readonly length: number;
  /** From the IP header on. */
  readonly bytes: Buffer;
}

export class PacketRing {
  readonly #guest: Guest;
  readonly #map: number;
  readonly #filter: number;

  constructor(guest: Guest) {
    this.#guest = guest;
    this.#map = this.#callBpf(BPF.createMap, () => packInts(BPF.arrayMap, 4, VALUE_BYTES, 1));
    const code = assembleFilter(this.#map);
    const count = code.length / INSTRUCTION_BYTES;
    this.#filter = this.#callBpf(
      BPF.loadProgram,
      (buffer, zeros) => Buffer.concat([packInts(BPF.socketFilter, count), packLongs(buffer, zeros)]),
      code,
    );
  }

  add(node: NodeId, { portIndex }: Slot, network: GuestNetwork): void {
    this.#listen(portIndex, 'all');
    network.enter(node, () => this.#listen(NODE_INTERFACE, 'ip'));
  }

  /** The oldest first. Call only when the run is over. */
  read(): { readonly sightings: Sighting[]; readonly isComplete: boolean } {
    const value = Buffer.alloc(VALUE_BYTES);
    this.#callBpf(BPF.lookUp, (buffer, zeros) => packLongs(this.#map, zeros, buffer), value);
    const written = Number(value.readBigUInt64LE(RING.written));
    const sightings: Sighting[] = [];
    // Each record has the size of the one before, so the loop walks back from the newest until one is overwritten.
    let size = value.readUInt32LE(RING.lastSize);
    for (let at = written - size; size > 0 && written - at <= RING_BYTES; at -= size) {
      const record = value.subarray(RING.records + (at % RING_BYTES));
      const isDelivery = record.readUInt32LE(RECORD.interface) === NODE_INTERFACE;
      if (!isDelivery || record.readUInt32LE(RECORD.type) !== FOR_OTHER_HOST)
        sightings.push({
          timeNs: this.#guest.toWorldNs(Number(record.readBigUInt64LE(RECORD.time))),
          isDelivery,
          length: record.readUInt32LE(RECORD.length),
          bytes: record.subarray(RECORD.bytes, size),
        });
      size = record.readUInt32LE(RECORD.previousSize);
    }
    return { sightings: sightings.reverse(), isComplete: written <= RING_BYTES };
  }

  #listen(interfaceIndex: number, protocol: 'all' | 'ip'): void {
    const socket = openPacketSocket(this.#guest, interfaceIndex, protocol);
    const filter = packInts(this.#filter);
    this.#guest.call('setsockopt', socket, ...ATTACH_FILTER, filter, filter.length);
  }

  /**
   * `union bpf_attr` has pointers. The mailbox has the arguments of a call one after another, so their targets go as
   * further arguments, which the kernel ignores.
   *
   * @param pack gets the addresses of the buffer, and of some zeros: the key 0, or an empty text
   */
  #callBpf(
    command: number,
    pack: (buffer: number, zeros: number) => Buffer,
    buffer: Buffer = Buffer.alloc(0),
  ): number {
    const zeros = packLongs(0);
    const zerosAddress = MAILBOX.address + BUFFERS_OFFSET + ATTRIBUTE_BYTES;
    const attribute = Buffer.concat([pack(zerosAddress + zeros.length, zerosAddress)], ATTRIBUTE_BYTES);
    return this.#guest.call('bpf', command, attribute, ATTRIBUTE_BYTES, zeros, buffer);
  }
}

/** Appends a record to the ring. Helpers take their arguments in the registers 1 to 5, and return in register 0. */
function assembleFilter(map: number): Buffer {
  const [result, scratch, size, packet, ring, written, record] = [0, 1, 4, 6, 7, 8, 9];
  const copyField = (from: number, offset: number, field: number): Instruction[] => [
    { op: OP.load32, to: scratch, from, offset },
    { op: OP.store32, to: record, from: scratch, offset: field },
  ];
  const instructions: Instruction[] = [
    { op: OP.copy, to: packet, from: 1 },
    { op: OP.loadWide, to: ring, from: MAP_VALUE, value: map },
    { op: 0 }, // A wide load takes two instructions.
    // Find the record's place, and write its header.
    { op: OP.load64, to: written, from: ring, offset: RING.written },
    { op: OP.copy, to: record, from: written },
    { op: OP.and, to: record, value: RING_BYTES - 1 },
    { op: OP.addRegister, to: record, from: ring },
    { op: OP.add, to: record, value: RING.records },
    { op: OP.call, value: HELPER.readClock },
    { op: OP.store64, to: record, from: result, offset: RECORD.time },
    ...copyField(ring, RING.lastSize, RECORD.previousSize),
    ...copyField(packet, PACKET.length, RECORD.length),
    ...copyField(packet, PACKET.interface, RECORD.interface),
    ...copyField(packet, PACKET.type, RECORD.type),
    // The kernel's verifier demands both bounds of the size.
    { op: OP.load32, to: size, from: packet, offset: PACKET.length },
    { op: OP.skipIfAtMost, to: size, value: CAPTURED_BYTES, offset: 1 },
    { op: OP.set, to: size, value: CAPTURED_BYTES },
    { op: OP.skipIfAtLeast, to: size, value: 1, offset: 1 },
    { op: OP.set, to: size, value: 1 },
    // Advance the ring.
    { op: OP.copy, to: scratch, from: size },
    { op: OP.add, to: scratch, value: RECORD.bytes },
    { op: OP.store32, to: ring, from: scratch, offset: RING.lastSize },
    { op: OP.addRegister, to: written, from: scratch },
    { op: OP.store64, to: ring, from: written, offset: RING.written },
    // copyPacket(packet, 0, record + RECORD.bytes, size)
    { op: OP.copy, to: 1, from: packet },
    { op: OP.set, to: 2, value: 0 },
    { op: OP.copy, to: 3, from: record },
    { op: OP.add, to: 3, value: RECORD.bytes },
    { op: OP.call, value: HELPER.copyPacket },
    { op: OP.set, to: result, value: 0 },
    { op: OP.exit },
  ];
  return Buffer.concat(instructions.map(packInstruction));
}

interface Instruction {
  readonly op: number;
  readonly to?: number;
  readonly from?: number;
  readonly offset?: number;
  readonly value?: number;
}

/** `struct bpf_insn` */
function packInstruction({ op, to = 0, from = 0, offset = 0, value = 0 }: Instruction): Buffer {
  return packInts(op | (to << 8) | (from << 12) | (offset << 16), value);
}
