/**
 * The progress of jobs, as events. Each goes to the log, from which the report is made. The latest ones also stay in
 * memory for clients that follow a job, so both show the same.
 */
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
   * The events after a cursor, as many as fit into an answer. An epoch is one incarnation of the master, and another
   * epoch's cursor starts at the oldest event.
   */
  after(cursor: Json | undefined, epoch: number): JsonObject {
    const [, from, count] = (typeof cursor === 'string' ? /^(\d+)\/(\d+)$/.exec(cursor) : null) ?? [];
    const rest = this.#latest.slice(Number(from) === epoch ? Math.max(0, Number(count) - this.#dropped) : 0);
    if (Number(from) === epoch && Number(count) <= this.#added) {
      const unseen = this.#added - Number(count);
      const isRight =
        unseen <= this.#kept ? rest.length === unseen : rest.length >= this.#kept && rest.length <= unseen;
      always(isRight, 'a cursor skips and repeats no event that is kept');
    }
    const events = pageOf(rest);
    return {
      events,
      cursor: `${epoch}/${this.#dropped + this.#latest.length - rest.length + events.length}`,
    };
  }
}
