/**
 * Limits the bytes of the requests that a node has passed on and still waits for. A link drops what exceeds its queue,
 * so a node that passed on everything would only repeat large requests until they time out. It refuses them instead.
 */
import { textBytes, type Json } from '../../harness/base/json.ts';
import { Refusal } from '../../harness/node/program.ts';
import { PIECE_BYTES_MAX } from './sizes.ts';

export class InFlight {
  #bytes = 0;

  /** Runs `pass`, or refuses the request if it does not fit beside the others. A request alone always fits. */
  async admit<Answer>(request: Json, pass: () => Promise<Answer>): Promise<Answer> {
    const bytes = textBytes(request);
    if (this.#bytes > 0 && this.#bytes + bytes > PIECE_BYTES_MAX) {
      throw new Refusal(`busy: requests of ${this.#bytes} bytes are in progress; try again`);
    }
    this.#bytes += bytes;
    try {
      return await pass();
    } finally {
      this.#bytes -= bytes;
    }
  }
}
