/**
 * The detour that packets take on a disturbed link. A route leads them into a TUN device. The pod's agent reads them
 * there, and writes them back late, twice or never (packet-line.ts). The kernel then forwards them to the peer.
 *
 * Many kernels lack netem, and a TCP proxy would miss datagrams and the connections that are open already. The detour
 * works on all IP traffic, and undisturbed links do not take it.
 */
import { execFileSync } from 'node:child_process';
import { openSync, read, writeSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type Docker from 'dockerode';
import type { LinkShape } from '../../../cluster/cluster.ts';
import type { Random } from '../../../base/random.ts';
import { PacketLine } from './packet-line.ts';

export const TUN_PATH = '/dev/net/tun';

/** The holder's settings for the detour. The kernel must forward incoming packets that have the pod's own address. */
export const DETOUR_CONFIG: Docker.HostConfig = {
  Devices: [{ PathOnHost: TUN_PATH, PathInContainer: TUN_PATH, CgroupPermissions: 'rw' }],
  Sysctls: {
    'net.ipv4.ip_forward': '1',
    'net.ipv4.conf.all.accept_local': '1',
    'net.ipv4.conf.all.rp_filter': '0',
    'net.ipv4.conf.default.rp_filter': '0',
  },
};

const DEVICE = 'detour';
/** For pods that translate addresses. Packets pass the kernel twice, and tracking them again changes their ports. */
export const UNTRACK_DETOUR = `iptables -w 5 -t raw -A PREROUTING -i ${DEVICE} -j NOTRACK`;
/** The routing table for the pod's own packets. Those that come back from the device use the main table. */
const TABLE = 77;
/** Attaches the TUN device, since Node.js has no ioctl. The numbers are TUNSETIFF and IFF_TUN | IFF_NO_PI. */
const ATTACH = `ioctl STDIN, 0x400454ca, my $request = pack 'Z16 s x22', '${DEVICE}', 0x1001 or die $!`;
const PACKET_BYTES_MAX = 65_535;

export class Detour {
  readonly #ip: string;
  readonly #random: Random;
  readonly #device = openSync(TUN_PATH, 'r+');
  /** By the address of the receiver. */
  readonly #lines = new Map<string, PacketLine>();

  /** @param ip the pod's own address */
  constructor(ip: string, random: Random) {
    this.#ip = ip;
    this.#random = random;
    execFileSync('perl', ['-e', ATTACH], { stdio: [this.#device, 'pipe', 'pipe'] });
    configure([`link set ${DEVICE} up txqueuelen 10000`, `rule add iif lo table ${TABLE}`]);
    this.#read(Buffer.alloc(PACKET_BYTES_MAX));
  }

  /** Replaces the disturbances of the links to these addresses. Packets that are under way still arrive. */
  shape(receivers: readonly string[], shape: LinkShape): void {
    for (const ip of receivers) {
      if (isDeepStrictEqual(this.#lines.get(ip)?.shape, shape)) continue;
      this.#lines.set(ip, new PacketLine(shape, this.#random, (packet) => writeSync(this.#device, packet)));
    }
    const isDisturbed = Object.keys(shape).length > 0;
    const routes = receivers.map((ip) =>
      isDisturbed ? `${ip} dev ${DEVICE} src ${this.#ip}` : `throw ${ip}`,
    );
    configure(routes.map((route) => `route replace ${route} table ${TABLE}`));
  }

  #read(buffer: Buffer): void {
    read(this.#device, buffer, 0, buffer.length, null, (error, length) => {
      if (error !== null) throw error;
      // Each read yields one packet. This is the destination in the header of IPv4 (RFC 791).
      const receiver = buffer.subarray(16, 20).join('.');
      this.#lines.get(receiver)?.send(Buffer.copyBytesFrom(buffer, 0, length));
      this.#read(buffer);
    });
  }
}

function configure(commands: readonly string[]): void {
  execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n`, stdio: 'pipe' });
}
