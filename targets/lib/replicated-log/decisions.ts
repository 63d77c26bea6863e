/**
 * Statistics on how commands were decided: by which kind of round, after how many message delays and
 * milliseconds. A node logs them as sums at intervals, and reports/decisions.ts draws them.
 *
 * Message delays are the length of the longest chain of messages that had to follow one another, from the
 * client's request to the decision. The messages carry the count, so it means the same on every runtime.
 * Milliseconds are counted from the arrival of the request at the node.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { NodeContext } from '../../../harness/node/program.ts';

/** The client's request is the first message delay. */
export const REQUEST_DELAYS = 1;

/** A summary is logged after this many decisions, or after `INTERVAL_MS` if there are fewer. */
const DECISIONS_MAX = 64;
const INTERVAL_MS = 1000;

interface DecisionGroup {
  readonly round: string;
  readonly delays: number;
  commands: number;
  ms: number;
}

export class DecisionLog {
  readonly #context: Pick<NodeContext, 'log' | 'clock'>;
  readonly #groups = new Map<string, DecisionGroup>();
  #count = 0;
  #flushedAt: number;

  constructor(context: Pick<NodeContext, 'log' | 'clock'>) {
    this.#context = context;
    this.#flushedAt = context.clock.monotonic();
  }

  /** Counts a command whose client waits for the answer at this node. */
  add(round: string, delays: number, ms: number): void {
    const key = `${round}/${delays}`;
    const group = this.#groups.getOrInsert(key, { round, delays, commands: 0, ms: 0 });
    group.commands += 1;
    group.ms += ms;
    this.#count += 1;
    if (this.#count >= DECISIONS_MAX) this.flush();
  }

  tick(): void {
    if (this.#context.clock.monotonic() - this.#flushedAt >= INTERVAL_MS) this.flush();
  }

  flush(): void {
    if (this.#count === 0) return;
    const decided = [...this.#groups.values()].map((group): Json => ({ ...group }));
    this.#context.log.info('decisions', { decided });
    this.#groups.clear();
    this.#count = 0;
    this.#flushedAt = this.#context.clock.monotonic();
  }
}
