/**
 * The requests of clients that have reached a simulated node, until their answers have travelled back. A connection
 * ends with the node, so a node that dies before an answer has arrived loses that answer too.
 */
import type { JsonObject } from '../base/json.ts';
import type { Reply } from '../cluster/cluster.ts';
import type { Subject } from './event-queue.ts';
import { supervisor } from './guard/supervisor.ts';
import type { MomentRandom } from './moment-random.ts';
import { drawMs, type Distribution } from './options.ts';
import { EVENT, type World } from './world.ts';

export interface VisitsPlan {
  readonly world: World;
  /** The node. */
  readonly subject: Subject;
  readonly random: MomentRandom;
  readonly latencyMs: Distribution;
}

/** A request that has arrived. `done` is called once, with the outcome. */
export interface Visit {
  readonly id: number;
  readonly path: string;
  /** Whether the answer is on its way. */
  isAnswered: boolean;
  done(reply: Reply): void;
}

export class Visits {
  readonly #plan: VisitsPlan;
  readonly #open = new Set<Visit>();
  /** Answers that arrive although the node has died. */
  readonly #spared = new Set<Visit>();
  #count = 0;

  constructor(plan: VisitsPlan) {
    this.#plan = plan;
  }

  add(path: string, done: (reply: Reply) => void): Visit {
    const visit = { id: this.#count++, path, isAnswered: false, done };
    this.#open.add(visit);
    return visit;
  }

  /** Tells the observer that the node begins to handle the request. */
  begin({ id, path }: Visit, body: JsonObject): void {
    const { world, subject } = this.#plan;
    if (world.observer !== undefined)
      world.note({ time: world.now, what: 'request', id, node: subject.name, path, body });
  }

  /** Sends the answer. Returns false if the connection is broken already. */
  answer(visit: Visit, reply: Reply): boolean {
    const { world, subject } = this.#plan;
    if (!this.#open.has(visit)) return false;
    if (world.observer !== undefined) {
      const { id, path } = visit;
      const answer = reply.kind === 'answer' ? reply.body : reply.error;
      world.note({ time: world.now, what: 'reply', id, node: subject.name, path, kind: reply.kind, answer });
    }
    visit.isAnswered = true;
    this.#send(reply, () => {
      if (!this.#open.delete(visit) && !this.#spared.delete(visit)) return;
      if (supervisor === undefined || reply.kind !== 'answer' || visit.path.startsWith('_/'))
        visit.done(reply);
      else
        supervisor.turn({ id: subject.name, world }, { what: 'answer', path: visit.path }, () =>
          visit.done(reply),
        );
    });
    return true;
  }

  /** Lets the answers that have left arrive, even after `breakOff`. */
  spareAnswered(): void {
    for (const visit of this.#open) if (visit.isAnswered && this.#open.delete(visit)) this.#spared.add(visit);
  }

  /** The node died: each waiting client learns that its connection broke. */
  breakOff(): void {
    for (const visit of this.#open) {
      const reply: Reply = { kind: 'lost', error: `${this.#plan.subject.name} broke the connection` };
      this.#send(reply, () => visit.done(reply));
    }
    this.#open.clear();
  }

  #send(reply: Reply, arrive: () => void): void {
    const { world, subject, random, latencyMs } = this.#plan;
    world.after(drawMs(latencyMs, random.here()), EVENT.reply, arrive, subject, reply);
  }
}
