/** Lets the HTTP helpers write their requests straight to simulated TCP, without a socket of Node.js in between. */
import type { Simulation } from '../../simulator/application/simulation.ts';
import { HARNESS } from '../../simulator/application/tcp.ts';
import type { KeepAliveOptions } from '../../simulator/builtins/network/stream-end.ts';
import { DirectHttp, KEEP_ALIVE_MS, type Network } from '../http/direct.ts';

/** What Node's agent asks of TCP. */
const KEEP_ALIVE: KeepAliveOptions = { idleMs: KEEP_ALIVE_MS, intervalMs: 1000, count: 10 };

export function createSimulatedTransport(simulation: Simulation): DirectHttp {
  const connect: Network['connect'] = ({ host, port }, receive) => {
    const end = simulation.tcp.connect(HARNESS, port, host);
    if (end === undefined) return undefined;
    let isOpen = false;
    const describeBreak = (): string => {
      const { hasTimedOut, peer } = end;
      if (isOpen) return `read ${hasTimedOut ? 'ETIMEDOUT' : 'ECONNRESET'}`;
      return `connect ${hasTimedOut ? 'ETIMEDOUT' : 'ECONNREFUSED'} ${peer.local.address}:${peer.local.port}`;
    };
    end.receive = (segment) => {
      isOpen ||= segment === 'open';
      receive(segment === 'refused' || segment === 'reset' ? { error: describeBreak() } : segment);
    };
    end.setKeepAlive(KEEP_ALIVE);
    return end;
  };
  return new DirectHttp({
    connect,
    isUsable: () => !simulation.harness.hasEnded,
    startTimer: (ms, run) => simulation.harness.after(ms, run),
  });
}
