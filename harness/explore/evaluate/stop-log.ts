/**
 * Records each *stop* of a node in a simulated run, which is a death or a pause, and what the nodes sent around it. A
 * report can then say what a fault interrupted (witness.ts): for example, that a node was killed between `vote to n2`
 * and `response to write`, and which unsynced writes it lost. An `EventLog` (events.ts) fills this log.
 *
 * All times are virtual nanoseconds since the simulation began.
 */
import type { SimEntry } from '../../simulator/observer.ts';

type Stop = Extract<SimEntry, { what: 'life' }>;

/** A message or a response that a node has sent, with a description such as `vote to n2`. */
interface Output {
  readonly time: number;
  readonly node: string;
  readonly description: string;
}

export class StopLog {
  readonly #describesRestarts: boolean;
  readonly #stops: Stop[] = [];
  readonly #outputs: Output[] = [];

  /** Without `describesRestarts`, `findOutputsAroundStop` gives a result only for a pause. */
  constructor({ describesRestarts }: { describesRestarts: boolean }) {
    this.#describesRestarts = describesRestarts;
  }

  addStop(stop: Stop): void {
    this.#stops.push(stop);
  }

  addOutput(output: Output): void {
    this.#outputs.push(output);
  }

  /** Describes the unsynced changes of files that these nodes lost by dying between the two times. */
  listLostWrites(nodes: readonly string[], fromNs: number, toNs: number): string[] {
    const stops = this.#stops.filter(({ node }) => nodes.includes(node));
    const stopsInRange = stops.filter(({ time }) => time >= fromNs && time <= toNs);
    return [...new Set(stopsInRange.flatMap(({ lost = [] }) => lost))];
  }

  /** The node's first death or pause from this time on. */
  findStop(node: string, fromNs: number): Stop | undefined {
    return this.#stops.find((stop) => stop.node === node && stop.time >= fromNs);
  }

  /** The node's last output before its next stop, and its first output after it. Undefined if either is missing. */
  findOutputsAroundStop(node: string, fromNs: number): [before: string, after: string] | undefined {
    const stop = this.findStop(node, fromNs);
    if (stop === undefined) return undefined;
    if (stop.change === 'down' && !this.#describesRestarts) return undefined;
    const outputs = this.#outputs.filter((output) => output.node === node);
    const before = outputs.findLast(({ time }) => time <= stop.time);
    const after = outputs.find(({ time }) => time > stop.time);
    return before && after && [before.description, after.description];
  }
}
