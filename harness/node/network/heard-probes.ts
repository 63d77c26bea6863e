/**
 * Remembers the probes that reached a node. The harness sends a probe over a link and then asks the receiver whether
 * it arrived (harness/cluster/probe.ts). The program does not see probes.
 */
import type { JsonObject } from '../../base/json.ts';
import type { NodeId } from '../program.ts';

/** Number of probes to remember. The harness asks for each within seconds. */
const PROBES_MAX = 4096;

export interface HeardProbe {
  readonly from: NodeId;
  /** Number of copies that arrived: more than one if a fault duplicates messages. */
  readonly times: number;
}

export class HeardProbes {
  /** By nonce, the oldest first. */
  readonly #heard = new Map<string, HeardProbe>();

  remember(nonce: string, from: NodeId): void {
    this.#heard.set(nonce, { from, times: 1 + (this.#heard.get(nonce)?.times ?? 0) });
    if (this.#heard.size <= PROBES_MAX) return;
    const [oldest] = this.#heard.keys();
    this.#heard.delete(oldest);
  }

  find(nonce: string): HeardProbe | undefined {
    return this.#heard.get(nonce);
  }
}

export function numberNonces(nonce: string, times: number): string[] {
  return Array.from({ length: times }, (_, number) => `${nonce}#${number}`);
}

export function tallyProbes(found: readonly (HeardProbe | undefined)[]): JsonObject {
  const heard = found.filter((probe) => probe !== undefined);
  if (heard.length === 0) return { heard: false };
  const copies = heard.reduce((sum, { times }) => sum + times, 0);
  return { heard: true, from: heard[0].from, probes: heard.length, copies };
}
