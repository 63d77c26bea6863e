/**
 * Limits the bytes of the requests that a node has passed on and still waits for. Without a limit they would fill the
 * memory of a node that is cut off, or the queue of a link, which then drops them. The node refuses them instead.
 */
import type { Json } from '../../harness/base/json.ts';
import { Refusal } from '../../harness/node/program.ts';
import { malformed } from './requests.ts';
import { bytesOf, PIECE_BYTES_MAX } from './sizes.ts';

/** A request of this size still fits into a link's queue behind the unanswered messages. */
const REQUEST_BYTES_MAX = 2 * PIECE_BYTES_MAX;
/** This default exceeds a link's queue. A replicated log can afford that, because it has its own flow control. */
const BACKLOG_BYTES_MAX = 12 * PIECE_BYTES_MAX;

export class Backlog {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax = BACKLOG_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** Calls `send`, and counts the request until it is answered. Throws a Refusal if the backlog is full. */
  admit<Answer>(request: Json, send: () => Promise<Answer>): Promise<Answer> {
    const bytes = bytesOf(request);
    if (bytes > REQUEST_BYTES_MAX) throw malformed('body', `must have at most ${REQUEST_BYTES_MAX} bytes`);
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax)
      throw new Refusal(`busy: requests of ${this.#bytes} bytes are in progress; try again`);
    const answer = send();
    this.#bytes += bytes;
    const release = (): number => (this.#bytes -= bytes);
    answer.then(release, release);
    return answer;
  }
}
