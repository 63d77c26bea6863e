/** The progress of jobs, as events. They go to the log for the report, and the latest stay in memory for clients. */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import type { NodeContext } from '../../harness/node/program.ts';
import { pageOf } from '../lib/sizes.ts';

export class Events {
  readonly #context: NodeContext;
  readonly #latest: JsonObject[] = [];
  readonly #kept: number;
  #dropped = 0;
  /** Only an assertion uses this count. */
  #added = 0;

  /** @param kept at least this many events are kept, and fewer than twice as many */
  constructor(context: NodeContext, kept: number) {
    this.#kept = kept;
    this.#context = context;
  }

  add(event: string, fields: JsonObject): void {
    const { log, clock } = this.#context;
    log.info(event, fields);
    this.#added++;
    this.#latest.push({ time: clock.wall(), level: 'info', event, ...fields });
    if (this.#latest.length === 2 * this.#kept) this.#dropped += this.#latest.splice(0, this.#kept).length;
  }

  /**
   * Returns the events after a cursor, as many as fit into a response. A cursor has the form `epoch/count`, where the
   * epoch counts the master's starts. A cursor from another epoch starts at the oldest event.
   */
  after(cursor: Json | undefined, epoch: number): JsonObject {
    const match = typeof cursor === 'string' ? /^(\d+)\/(\d+)$/.exec(cursor) : null;
    const isCurrent = match !== null && Number(match[1]) === epoch;
    const seen = isCurrent ? Number(match[2]) : 0;
    const rest = this.#latest.slice(Math.max(0, seen - this.#dropped));
    if (isCurrent && seen <= this.#added) {
      const unseen = this.#added - seen;
      const isRight = rest.length >= Math.min(unseen, this.#kept) && rest.length <= unseen;
      always(isRight, 'a cursor skips and repeats no event that is kept');
    }
    const events = pageOf(rest);
    const skipped = this.#dropped + this.#latest.length - rest.length;
    return { events, cursor: `${epoch}/${skipped + events.length}` };
  }
}
