/**
 * Delays links and limits their rate by the kernel's traffic control, if it has netem (see tc-netem(8)). The root qdisc
 * is an htb with one class and one netem for each peer. A filter puts packets into a peer's class only on connections
 * that the node dialled. So only one direction of a link is slow, and the acknowledgements that come back are not.
 *
 * Classes and filters are created once. Later changes only set the parameters of a netem, so its queued packets stay.
 */
import { defined } from '../../base/json.ts';
import { type Abilities, native } from '../../cluster/abilities.ts';
import type { LinkShape } from '../../cluster/cluster.ts';
import { PEER_PORT } from '../../platform/docker/layout.ts';

/** The network interface of a container with one network. */
const DEVICE = 'eth0';
/** A rate that is higher than a bridge can carry, and so limits nothing. */
const UNBOUNDED = 'rate 10gbit burst 15k quantum 60000';
/** Queue length in packets: more than a sender can have in flight. */
const PACKETS_MAX = 50_000;

/** A shell command that fails if the kernel lacks htb, netem or the u32 filter. */
export const NETEM_TRIAL = [
  'tc qdisc add dev lo root handle 1: htb',
  `tc class add dev lo parent 1: classid 1:1 htb ${UNBOUNDED}`,
  'tc qdisc add dev lo parent 1:1 netem delay 1ms',
  'tc filter add dev lo parent 1: protocol ip prio 1 u32 match ip dport 1 0xffff flowid 1:1',
  'tc qdisc del dev lo root',
].join(' && ');

/** A link out of this node. `ip` is that of the receiver. */
export interface QueuedLink {
  readonly ip: string;
  /** Position of the receiver in the cluster, from 0. It names the class. */
  readonly position: number;
  readonly shape: LinkShape;
}

export function queuedPart({ delayMs, jitterMs, rate }: LinkShape): LinkShape {
  return defined({ delayMs, jitterMs, rate });
}

export function unqueuedPart({ delayMs: _, jitterMs: __, rate: ___, ...rest }: LinkShape): LinkShape {
  return rest;
}

/**
 * Commands that apply these shapes to all links out of a node.
 *
 * @param fresh whether the network namespace has no queues yet, so that they must be created first
 */
export function createQueueScript(links: readonly QueuedLink[], fresh: boolean): string {
  const commands = fresh
    ? [
        `tc qdisc replace dev ${DEVICE} root handle 1: htb default 0 direct_qlen ${PACKETS_MAX}`,
        ...links.flatMap(createClassCommands),
      ]
    : [];
  return [...commands, ...links.map(createNetemCommand)].join('\n');
}

function createClassCommands({ ip, position }: QueuedLink): string[] {
  const flow = `1:${(position + 1).toString(16)}`;
  const match = `match ip dst ${ip}/32 match ip protocol 6 0xff match ip dport ${PEER_PORT} 0xffff`;
  return [
    `tc class add dev ${DEVICE} parent 1: classid ${flow} htb ${UNBOUNDED}`,
    `tc filter add dev ${DEVICE} parent 1: protocol ip prio ${position + 1} u32 ${match} flowid ${flow}`,
  ];
}

function createNetemCommand({ position, shape }: QueuedLink): string {
  const { delayMs = 0, jitterMs = 0, rate = 0 } = shape;
  const major = (0x100 + position).toString(16);
  // netem takes the mean delay, while a `LinkShape` gives the minimum.
  const middle = Math.round(1000 * (delayMs + jitterMs / 2));
  const deviation = Math.round((1000 * jitterMs) / 2);
  const bits = Math.round(8 * rate);
  return (
    `tc qdisc replace dev ${DEVICE} parent 1:${(position + 1).toString(16)} handle ${major}: ` +
    `netem limit ${PACKETS_MAX} delay ${middle}us ${deviation}us rate ${bits}bit`
  );
}

/** Whether a container has found netem in the kernel. False until one has tried. */
let hasNetem = false;

export function noteNetem(works: boolean): void {
  hasNetem = works;
}

/** Where the kernel has netem, it takes the place of the proxy that delays messages and limits their rate. */
export function withNetem(abilities: Abilities): Abilities {
  const netem = native('tc netem in the container of the sender');
  return hasNetem ? new Map([...abilities, ['delay', netem], ['rate', netem]]) : abilities;
}
