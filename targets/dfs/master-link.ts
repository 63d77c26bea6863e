/**
 * How a node reaches the acting master. It asks the replica that answered last, follows the hint of one that does not
 * lead, and moves on from one that is silent. Any request is safe to repeat, because changes have tickets.
 */
import type { Json } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import type { Answer, MasterProtocol, Request } from './messages.ts';
import type { Peers } from './peers.ts';
import { settingsOf } from './settings.ts';

const TIMEOUT_MS = 5000;
/** The timeout for one replica. It grows after each timeout, because the master may only be slow. */
const ATTEMPT_MS = { first: 400, more: 200, longest: 2000 };
/** Pause after a hint. The leader that it names may not be ready. */
const HINT_MS = 20;

export class MasterLink {
  readonly #context: NodeContext;
  readonly #peers: Peers;
  readonly #masters: readonly NodeId[];
  #lastResponder: NodeId;

  constructor(context: NodeContext, peers: Peers) {
    this.#context = context;
    this.#peers = peers;
    this.#masters = settingsOf(context).masters;
    [this.#lastResponder] = this.#masters;
  }

  /** Resolves with null if the master cannot serve the request, and with undefined if no master answers. */
  async ask<F extends keyof MasterProtocol>(
    f: F,
    request: Request<F>,
    timeoutMs = TIMEOUT_MS,
  ): Promise<Answer<F> | null | undefined> {
    const { clock, timers } = this.#context;
    const masters = this.#masters;
    const deadline = clock.monotonic() + timeoutMs;
    let attemptMs = masters.length === 1 ? Infinity : ATTEMPT_MS.first;
    for (let master = this.#lastResponder; clock.monotonic() < deadline;) {
      const transfer = { timeoutMs: Math.min(attemptMs, deadline - clock.monotonic()) };
      const reply = await this.#peers.ask(master, 'master', { f, request: request as Json }, transfer);
      if (reply && 'answer' in reply) {
        this.#lastResponder = master;
        return reply.answer as Answer<F> | null;
      }
      if (reply) await pause(timers, HINT_MS);
      else attemptMs = Math.min(attemptMs + ATTEMPT_MS.more, ATTEMPT_MS.longest);
      master = reply?.leader ?? masters[(masters.indexOf(master) + 1) % masters.length];
    }
    return undefined;
  }
}
