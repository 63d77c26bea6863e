/**
 * The agent (engine/agents/agent.ts) in the holder of a pod. It answers link probes on behalf of the user's program,
 * and disturbs the packets that leave the pod.
 */
import type { LinkShape } from '../../cluster/cluster.ts';
import { serve } from '../../engine/agents/agent.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom } from '../../base/random.ts';
import { Detour } from './detour.ts';
import { ProbeListener } from './probe-listener.ts';

/** The agent's only argument, as JSON. */
export interface AgentConfig {
  readonly ip: string;
  /** The addresses of the other nodes. */
  readonly peers: Readonly<Record<NodeId, string>>;
  readonly port: number;
  readonly seed: string;
}

const { ip, peers, seed } = JSON.parse(process.argv[2]) as AgentConfig;

class PodAgent extends ProbeListener {
  #detour: Detour | undefined;

  shape(receivers: readonly string[], shape: LinkShape): void {
    this.#detour ??= new Detour(ip, createRandom(seed));
    this.#detour.shape(receivers, shape);
  }
}

export type { PodAgent };

await serve(new PodAgent(peers));
