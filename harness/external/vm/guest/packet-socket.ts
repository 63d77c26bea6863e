/** Sockets that see the packets of an interface from their IP header on, and the offsets in those headers. */
import type { Guest } from './guest.ts';
import { OPEN, SOCKET, packInts } from './linux.ts';

export const IP = { version: 4, fragment: 6, fragmentMask: 0x1fff, protocol: 9, from: 12, to: 16 };
export const TCP = { headerWords: 12, flags: 13, flagBits: { FIN: 1, SYN: 2, RST: 4 }, push: 8 };
export const UDP_HEADER_BYTES = 8;

const PACKET_FAMILY = 17;
/** In the network's byte order. At a port of the bridge, only `all` sees a packet before the bridge takes it. */
const PROTOCOLS = { all: 0x0300, ip: 0x0008 };
/** The level and the name of the option. */
const IGNORE_OUTGOING = [263, 23];

/** The socket sees only what arrives at the interface, because the kernel would copy each outgoing packet for it. */
export function openPacketSocket(
  guest: Guest,
  interfaceIndex: number,
  protocol: keyof typeof PROTOCOLS,
): number {
  const socket = guest.call('socket', PACKET_FAMILY, SOCKET.datagram | OPEN.nonblock | OPEN.cloexec, 0);
  guest.call('setsockopt', socket, ...IGNORE_OUTGOING, packInts(1), Int32Array.BYTES_PER_ELEMENT);
  // struct sockaddr_ll
  const address = packInts(PACKET_FAMILY | (PROTOCOLS[protocol] << 16), interfaceIndex, 0, 0, 0);
  guest.call('bind', socket, address, address.length);
  return socket;
}
