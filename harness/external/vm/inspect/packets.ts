/** Turns what the ring has seen into packets with their fate, and those into lines for people. All of it is pure. */
import { attempt } from '../../../base/attempt.ts';
import { hideText } from '../../../base/secrets/hide.ts';
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../../base/time.ts';
import { formatTable, spanWords } from '../../../base/words.ts';
import { GATEWAY } from '../guest/layout.ts';
import { IP, TCP, UDP_HEADER_BYTES } from '../guest/packet-socket.ts';
import { PING_PORT } from '../network.ts';
import type { Sighting } from './packet-ring.ts';
import type { NodePlace } from './scripts.ts';

/** The name of the address from which the clients connect. */
export const CLIENTS = 'clients';
const PROTOCOLS: Readonly<Record<number, string | undefined>> = { 1: 'ICMP', 6: 'TCP', 17: 'UDP' };
/** These include the IP header's number, and the sequence numbers of TCP. */
const IDENTIFYING_BYTES = 40;
/** Above the default latency of links. */
const USUAL_DELAY_MS = 3;
const PREVIEW_LENGTH = 64;

interface End {
  /** A node, `CLIENTS`, or any other address. */
  readonly name: string;
  readonly port: number | undefined;
}

export interface Packet extends Pick<Sighting, 'length' | 'bytes'> {
  /** When it was sent, on the world's clock. */
  readonly timeNs: number;
  /** Undefined if a fault has dropped it, or still delays it. */
  deliveredNs: number | undefined;
  readonly from: End;
  readonly to: End;
  readonly protocol: string;
  /** Those of TCP that open or close a connection. */
  readonly flags: readonly string[];
  readonly headerBytes: number;
}

/** The IP packets of the nodes, without the harness's probes. A packet between two nodes is seen twice. */
export function listPackets(
  sightings: readonly Sighting[],
  nodes: readonly Pick<NodePlace, 'id' | 'slot'>[],
): Packet[] {
  const byAddress = new Map(nodes.map(({ id, slot }) => [slot.address, id])).set(GATEWAY, CLIENTS);
  const underway = new Map<string, Packet[]>();
  const packets: Packet[] = [];
  for (const sighting of sightings) {
    const { bytes, isDelivery, timeNs } = sighting;
    if (bytes[0] >> 4 !== IP.version) continue;
    const packet = attempt(() => decode(sighting, byAddress));
    if (packet === undefined || packet.to.port === PING_PORT) continue;
    const copies = underway.getOrInsertComputed(bytes.toString('latin1', 0, IDENTIFYING_BYTES), () => []);
    const sent = isDelivery ? copies.pop() : undefined;
    if (sent === undefined) packets.push(packet);
    // The ring sees no delivery to the clients, and no fault affects their link.
    if (isDelivery || packet.to.name === CLIENTS) (sent ?? packet).deliveredNs = timeNs;
    else copies.push(packet);
  }
  return packets;
}

/** Throws if a header is cut off. */
function decode({ timeNs, length, bytes }: Sighting, names: ReadonlyMap<string, string>): Packet {
  const ipBytes = 4 * (bytes[0] & 0xf);
  const isLaterFragment = (bytes.readUInt16BE(IP.fragment) & IP.fragmentMask) !== 0;
  const protocol = isLaterFragment ? 'fragment' : (PROTOCOLS[bytes[IP.protocol]] ?? 'IP');
  const inner = bytes.subarray(ipBytes);
  const innerBytes = { TCP: 4 * (inner[TCP.headerWords] >> 4), UDP: UDP_HEADER_BYTES }[protocol] ?? 0;
  const readEnd = (addressAt: number, portAt: number): End => {
    const address = bytes.subarray(addressAt, addressAt + 4).join('.');
    return {
      name: names.get(address) ?? address,
      port: innerBytes === 0 ? undefined : inner.readUInt16BE(portAt),
    };
  };
  const flags = Object.entries(TCP.flagBits)
    .filter(([, bit]) => protocol === 'TCP' && (inner[TCP.flags] & bit) !== 0)
    .map(([name]) => name);
  return {
    timeNs,
    deliveredNs: undefined,
    from: readEnd(IP.from, 0),
    to: readEnd(IP.to, 2),
    protocol,
    flags,
    length,
    bytes,
    headerBytes: ipBytes + innerBytes,
  };
}

export function isBareAcknowledgement({ protocol, flags, length, headerBytes }: Packet): boolean {
  return protocol === 'TCP' && flags.length === 0 && length === headerBytes;
}

/** `not delivered`, `delivered after 20 ms`, or nothing for a packet that has taken no longer than usual. */
export function describeFate({ timeNs, deliveredNs }: Packet): string {
  if (deliveredNs === undefined) return 'not delivered';
  return deliveredNs - timeNs < USUAL_DELAY_MS * NANOS_PER_MS
    ? ''
    : `delivered after ${spanWords(deliveredNs - timeNs)}`;
}

/** @param startedNs the start of the test, on the world's clock */
export function formatPackets(packets: readonly Packet[], startedNs: number, isWhole: boolean): string[] {
  const formatEnd = ({ name, port }: End): string => (port === undefined ? name : `${name}:${port}`);
  const rows = packets.map((packet) => {
    const { timeNs, from, to, protocol, flags, length, headerBytes } = packet;
    const content = formatContent(packet);
    return [
      `${((timeNs - startedNs) / NANOS_PER_SECOND).toFixed(6)}s`,
      `${formatEnd(from)} > ${formatEnd(to)}`,
      [protocol, ...flags].join(' '),
      `${length - headerBytes} B`,
      describeFate(packet),
      isWhole || content.length <= PREVIEW_LENGTH ? content : `${content.slice(0, PREVIEW_LENGTH)}…`,
    ];
  });
  return formatTable(...rows);
}

/** Secrets are hidden first, because a cut or rewritten one would not be recognized. */
function formatContent({ bytes, headerBytes }: Packet): string {
  return hideText(bytes.toString('utf8', headerBytes)).replaceAll(/[\p{C}\p{Zl}\p{Zp}\uFFFD]/gu, '.');
}
