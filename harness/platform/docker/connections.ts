/**
 * Scripts that list and end the open connections between a node and its peers. They run in a shell in the node's
 * network (programs/docker/node-network.ts), or in a pod.
 *
 * `ss --kill` ends connections if the kernel has INET_DIAG_DESTROY. Docker Desktop and WSL2 lack that. There, a packet
 * filter rule answers the node's next packet on the connection with a reset. An idle connection or a frozen node sends
 * no packet, so the script provokes one: it sends the node's kernel a SYN that seems to come from the peer. Every
 * kernel answers such a SYN with an acknowledgement (RFC 5961, section 4), which triggers the reset. The script then
 * sends the peer a SYN too, so that the peer learns that the connection is gone. All these packets stay in the network
 * of the run.
 */
import { HarnessError } from '../../base/errors.ts';
import { PEER_PORT } from './layout.ts';
import { RESTORE } from './rules.ts';

/** `dport` selects the connections that the node dialled, `sport` those that it accepted, and `any` all of them. */
export type Side = 'dport' | 'sport' | 'any';

interface End {
  readonly ip: string;
  readonly port: number;
}

export interface Connection {
  readonly here: End;
  readonly there: End;
}

/** Maximum number of SYNs to send. Kernels answer at most two per second on each connection. */
const SYN_ATTEMPTS = 30;
const TRY_AGAIN_S = 0.1;

export function createListScript(ips: readonly string[], side: Side): string {
  return `ss -Htn state established '${createFilter(ips, side)}'`;
}

export function parseConnections(lines: readonly string[]): Connection[] {
  return lines.map((line) => {
    const [, , here = '', there = ''] = line.trim().split(/\s+/);
    return { here: parseEnd(here), there: parseEnd(there) };
  });
}

/** One name for each connection: `10.0.0.2:40123>10.0.0.3:7000`. */
export function formatConnection({ here, there }: Connection): string {
  return `${formatEnd(here)}>${formatEnd(there)}`;
}

/**
 * Ends the connections with these addresses that are open now, and rejects if one survives. Connections that are made
 * meanwhile may end or stay.
 *
 * @param run runs a script in the node's network, and returns the lines that it writes
 */
export async function endConnections(
  node: string,
  ips: readonly string[],
  side: Side,
  run: (script: string) => Promise<string[]>,
): Promise<void> {
  const list = createListScript(ips, side);
  const lines = await run([list, createKillScript(ips, side), 'echo then', list].join('\n'));
  const divider = lines.indexOf('then');
  const before = new Set(parseConnections(lines.slice(0, divider)).map(formatConnection));
  const remaining = parseConnections(lines.slice(divider + 1)).filter((open) =>
    before.has(formatConnection(open)),
  );
  if (remaining.length === 0) return;
  const survivors = parseConnections(await run(createResetScript(remaining)));
  if (survivors.length === 0) return;
  throw new HarnessError(
    `Node ${node}: neither ss --kill nor iptables could close its TCP connections ` +
      `${survivors.map(formatConnection).join(', ')}; use --runtime process, which does not need these tools`,
  );
}

/** The command that makes the kernel end the connections with these addresses, if it can. */
function createKillScript(ips: readonly string[], side: Side): string {
  // The command fails when there is no connection.
  return `ss -Ktn '${createFilter(ips, side)}' > /dev/null 2>&1 || true`;
}

/** A script that resets these connections with the packet filter, and lists those that are left. */
export function createResetScript(connections: readonly Connection[]): string {
  const filters = connections.map(
    ({ here, there }) => `( src ${formatEnd(here)} and dst ${formatEnd(there)} )`,
  );
  const remaining = `ss -Htn state established '${filters.join(' or ')}'`;
  const packets = (from: keyof Connection, to: keyof Connection): string =>
    connections.map((connection) => encodeSyn(connection[from], connection[to])).join(' ');
  return [
    `rules() { ${RESTORE} <<END`,
    '*filter',
    ...connections.map((connection) => `$1 OUTPUT ${createRejectRule(connection)}`),
    'COMMIT',
    'END',
    '}',
    `send_packets() { perl -MSocket -e '${SEND_RAW_PACKETS}' "$@"; }`,
    'rules -I',
    "trap 'rules -D' EXIT",
    `for try in $(seq ${SYN_ATTEMPTS}); do`,
    `  send_packets ${packets('there', 'here')}`,
    `  [ -n "$(${remaining})" ] || break`,
    `  sleep ${TRY_AGAIN_S}`,
    'done',
    `send_packets ${packets('here', 'there')}`,
    remaining,
  ].join('\n');
}

/** A Perl program that sends raw IPv4 packets. It is not an error if a cut drops one. */
const SEND_RAW_PACKETS =
  'socket my $raw, AF_INET, SOCK_RAW, 255 or die "to end connections, the kernel must have INET_DIAG_DESTROY, ' +
  'or its container NET_RAW; --runtime process needs neither\\n";' +
  'send $raw, $_, 0, sockaddr_in 0, unpack "x16 a4", $_ for map { pack "H*", $_ } @ARGV';

/** The rule that answers the node's packets on this connection with a reset. SYN and RST packets are exempt. */
function createRejectRule({ here, there }: Connection): string {
  // The rule ignores the destination of a dialled connection, which may be redirected to the agent.
  const towards = there.port === PEER_PORT ? '' : `-d ${there.ip} --dport ${there.port} `;
  const match = `-p tcp -s ${here.ip} --sport ${here.port} ${towards}--tcp-flags SYN,RST NONE`;
  return `${match} -j REJECT --reject-with tcp-reset`;
}

function createFilter(ips: readonly string[], side: Side): string {
  const peers = `( ${ips.map((ip) => `dst ${ip}`).join(' or ')} )`;
  return side === 'any' ? peers : `${peers} and ${side} = :${PEER_PORT}`;
}

const SYN = 0x02;
const TCP = 6;

/** A SYN as an IPv4 packet in hexadecimal digits (RFC 791 and 9293). The kernel adds the IP header's checksum. */
function encodeSyn(from: End, to: End): string {
  const addresses = [from, to].flatMap(({ ip }) => ip.split('.').map(Number));
  const ports = [from, to].flatMap(({ port }) => [port >> 8, port & 0xff]);
  // The TCP header: ports, zero sequence numbers, header length, flags, window, checksum and urgent pointer.
  const segment = (sum: number): number[] => [
    ...[...ports, 0, 0, 0, 0, 0, 0, 0, 0],
    ...[0x50, SYN, 0xff, 0xff, sum >> 8, sum & 0xff, 0, 0],
  ];
  const { length } = segment(0);
  const sum = computeChecksum([...addresses, 0, TCP, 0, length, ...segment(0)]);
  // The IP header: version and header length, total length, a time to live of 64, protocol and addresses.
  const header = [0x45, 0, 0, 20 + length, 0, 0, 0, 0, 64, TCP, 0, 0, ...addresses];
  return Buffer.from([...header, ...segment(sum)]).toString('hex');
}

/** The checksum of the internet protocols (RFC 1071) of an even number of bytes. */
function computeChecksum(bytes: readonly number[]): number {
  const sum = bytes.reduce((total, byte, index) => total + (index % 2 === 0 ? byte << 8 : byte), 0);
  return 0xffff - (sum % 0xffff);
}

function parseEnd(text: string): End {
  const colon = text.lastIndexOf(':');
  // A socket that serves both versions of IP shows an IPv4 address as `[::ffff:10.0.0.2]`.
  const ip = text.slice(0, colon).replace(/^\[::ffff:(.*)\]$/, '$1');
  return { ip, port: Number(text.slice(colon + 1)) };
}

function formatEnd({ ip, port }: End): string {
  return `${ip}:${port}`;
}
