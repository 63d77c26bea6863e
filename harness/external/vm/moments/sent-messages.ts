/** Reports the messages that have just left a node, from a packet socket at the node's port of the bridge. */
import { BPF, type Instruction, packFilter } from '../guest/filter.ts';
import type { Guest } from '../guest/guest.ts';
import type { Slot } from '../guest/layout.ts';
import { EPOLL } from '../guest/linux.ts';
import { IP, TCP, UDP_HEADER_BYTES, openPacketSocket } from '../guest/packet-socket.ts';

const ATTACH_FILTER = { level: 1, name: 26, bytes: 16 };
/** The offset at which a filter finds the protocol of the packet's frame. */
const FRAME_PROTOCOL = -0x1000;
const PROTOCOL = { ip: 0x800, tcp: 6, udp: 17 };
/** Enough to tell the type of a message. */
const KEPT_BYTES = 2048;

const DROP: Instruction = [BPF.return, 0];
/** Datagrams, and the segments of TCP that end a write. */
const KEEP_MESSAGES: readonly Instruction[] = [
  [BPF.loadWord, FRAME_PROTOCOL],
  [BPF.ifEqual, PROTOCOL.ip, 0, 7],
  [BPF.loadByte, IP.protocol],
  [BPF.ifEqual, PROTOCOL.udp, 4, 0],
  [BPF.ifEqual, PROTOCOL.tcp, 0, 4],
  [BPF.loadHeaderLength, 0],
  [BPF.loadByteAtIndex, TCP.flags],
  [BPF.ifAnyBit, TCP.push, 0, 1],
  [BPF.return, KEPT_BYTES],
  DROP,
];

export interface SentMessage {
  readonly address: string;
  readonly port: number;
  /** Its first bytes. */
  readonly content: Buffer;
}

export class SentMessages {
  readonly #guest: Guest;
  readonly #slot: Slot;
  readonly #onMessage: (message: SentMessage) => void;
  /** It stays open, because the nodes would run while the agent closes it. */
  #socket: number | undefined;
  #isReporting = false;

  constructor(guest: Guest, slot: Slot, onMessage: (message: SentMessage) => void) {
    this.#guest = guest;
    this.#slot = slot;
    this.#onMessage = onMessage;
  }

  /** Messages are many, and each report costs time. */
  report(isWanted: boolean): void {
    if (isWanted === this.#isReporting) return;
    this.#isReporting = isWanted;
    const filter = packFilter(isWanted ? KEEP_MESSAGES : [DROP]);
    const { level, name, bytes } = ATTACH_FILTER;
    this.#guest.call('setsockopt', (this.#socket ??= this.#open()), level, name, filter, bytes);
  }

  #open(): number {
    const guest = this.#guest;
    const socket = openPacketSocket(guest, this.#slot.portIndex, 'all');
    guest.watch(socket, EPOLL.in, () => {
      const packet = guest.read(socket);
      if (typeof packet !== 'number') this.#onMessage(parsePacket(packet));
    });
    return socket;
  }
}

function parsePacket(packet: Buffer): SentMessage {
  const segment = packet.subarray(4 * (packet[0] & 0xf));
  const headerBytes =
    packet[IP.protocol] === PROTOCOL.tcp ? 4 * (segment[TCP.headerWords] >> 4) : UDP_HEADER_BYTES;
  return {
    address: packet.subarray(IP.to, IP.to + 4).join('.'),
    port: segment.length < UDP_HEADER_BYTES ? 0 : segment.readUInt16BE(2),
    content: segment.subarray(headerBytes),
  };
}
