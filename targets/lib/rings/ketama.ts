/**
 * Rings that place keys as ketama does, the consistent hashing of many memcached clients. So a program can share its
 * cache with programs that use libketama or libmemcached.
 *
 * Ketama takes four points from each MD5 digest. A server's number of points depends on its share of the total weight.
 * So with different weights, a join also changes the points of old servers, and moves a few keys between them.
 */
import { md5 } from '@noble/hashes/legacy.js';
import { utf8ToBytes } from '@noble/hashes/utils.js';
import { HashRing, type RingNode } from './ring.ts';

const POINTS_PER_DIGEST = 4;
const DIGESTS_PER_SERVER = 40;

export interface KetamaOptions {
  /** A port, usually 11211, that is omitted when a server's name is hashed, as in libmemcached. Default: none. */
  readonly defaultPort?: number;
}

/** The first `count` little-endian 32-bit numbers of the text's MD5 digest. */
function numbersOf(text: string, count: number): number[] {
  const { buffer, byteOffset } = md5(utf8ToBytes(text));
  const digest = new DataView(buffer, byteOffset);
  return Array.from({ length: count }, (_, index) => digest.getUint32(4 * index, true));
}

/**
 * Creates a hash ring that places keys as the ketama algorithm of memcached clients does.
 *
 * @example ketamaRing(['10.0.0.1:11211', { name: '10.0.0.2:11211', weight: 2 }]).ownerOf('user/17')
 */
export function ketamaRing(
  servers: readonly (string | RingNode)[],
  { defaultPort }: KetamaOptions = {},
): HashRing {
  const weighted = servers.map((server) => (typeof server === 'string' ? { name: server } : server));
  const total = weighted.reduce((sum, { weight = 1 }) => sum + weight, 0);
  const digestsOf = ({ weight = 1 }: RingNode): number =>
    // Both libraries calculate in single precision, which sometimes decides whether there is one more digest.
    Math.floor(Math.fround(Math.fround(weight / total) * DIGESTS_PER_SERVER * servers.length));
  return new HashRing(
    weighted.map((server) => ({ name: server.name, weight: digestsOf(server) })),
    {
      virtualNodes: POINTS_PER_DIGEST,
      hash: (key) => numbersOf(key, 1)[0],
      pointsOf(name, count) {
        const suffix = `:${defaultPort}`;
        const isDefault = defaultPort !== undefined && name.endsWith(suffix);
        const hashedName = isDefault ? name.slice(0, -suffix.length) : name;
        return Array.from({ length: count / POINTS_PER_DIGEST }, (_, index) =>
          numbersOf(`${hashedName}-${index}`, POINTS_PER_DIGEST),
        ).flat();
      },
    },
  );
}
