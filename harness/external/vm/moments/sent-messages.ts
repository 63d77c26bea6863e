/** Reports the messages that have just left a node, from a packet socket at the node's port of the bridge. */
import { BPF, type Instruction, packFilter } from '../guest/filter.ts';
import type { Guest } from '../guest/guest.ts';
import type { Slot } from '../guest/layout.ts';
import { EPOLL, OPEN, SOCKET, packInts } from '../guest/linux.ts';

const PACKET_FAMILY = 17;
/** ETH_P_ALL in the network's byte order. The bridge takes the packets before any other protocol sees them. */
const ALL_PROTOCOLS = 0x300;
const ATTACH_FILTER = { level: 1, name: 26, bytes: 16 };
/** Offsets at which a filter finds facts about the packet. */
const FACT = { protocol: -0x1000, direction: -0x1000 + 4 };
const TO_NODE = 4;
const IP = { type: 0x800, protocol: 9, destination: 16, addressBytes: 4, tcp: 6, udp: 17 };
const TCP = { headerLength: 12, flags: 13, push: 8 };
const UDP_HEADER_BYTES = 8;
/** Enough to tell the type of a message. */
const KEPT_BYTES = 2048;

const DROP: Instruction = [BPF.return, 0];
/** Datagrams, and the segments of TCP that end a write. */
const KEEP_MESSAGES: readonly Instruction[] = [
  [BPF.loadWord, FACT.direction],
  [BPF.ifEqual, TO_NODE, 9, 0],
  [BPF.loadWord, FACT.protocol],
  [BPF.ifEqual, IP.type, 0, 7],
  [BPF.loadByte, IP.protocol],
  [BPF.ifEqual, IP.udp, 4, 0],
  [BPF.ifEqual, IP.tcp, 0, 4],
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
    const socket = guest.call('socket', PACKET_FAMILY, SOCKET.datagram | OPEN.nonblock | OPEN.cloexec, 0);
    // struct sockaddr_ll
    const place = packInts(PACKET_FAMILY | (ALL_PROTOCOLS << 16), this.#slot.portIndex, 0, 0, 0);
    guest.call('bind', socket, place, place.length);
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
    packet[IP.protocol] === IP.tcp ? 4 * (segment[TCP.headerLength] >> 4) : UDP_HEADER_BYTES;
  return {
    address: packet.subarray(IP.destination, IP.destination + IP.addressBytes).join('.'),
    port: segment.length < UDP_HEADER_BYTES ? 0 : segment.readUInt16BE(2),
    content: segment.subarray(headerBytes),
  };
}
