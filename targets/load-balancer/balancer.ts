/**
 * Balances requests by consistent hashing with bounded loads. A backend counts as down if it leaves a request or a
 * health check unanswered, and its requests then go to other backends. Each balancer tracks loads and health by itself.
 *
 * The checkers recompute the loads from the log entries `balancer-started`, `backends`, `assigned` and `ended`.
 */
import { equal, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeId } from '../../harness/node/program.ts';
import { pause, type Calls } from '../lib/calls.ts';
import { Backlog } from '../lib/backlog.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { textOf } from '../lib/requests.ts';
import type { BoundedLoads } from '../lib/rings/bounded-loads.ts';
import { logPlacement } from '../lib/rings/placement-log.ts';
import { HashRing } from '../lib/rings/ring.ts';
import type { Work } from './backend.ts';
import type { Members } from './members.ts';

const ANSWER_MS = 500;
const HEALTH_MS = 200;
/** Number of backends that a request is sent to, one after another. */
const ATTEMPTS = 4;

export class Balancer {
  readonly #context: NodeContext;
  readonly #calls: Calls;
  readonly #loads: BoundedLoads;
  readonly #down = new Set<NodeId>();
  /** The backend of each request in progress, by id. Assertions compare it with the loads. */
  readonly #inProgress = new Map<string, NodeId>();
  readonly #backlog = new Backlog(PIECE_BYTES_MAX);
  /** Unique to this start of the node, so that backends never mistake a new request for an old one. */
  readonly #incarnation: string;
  #members: Members = { epoch: 0, backends: [], leaving: [] };
  #requests = 0;

  constructor(context: NodeContext, calls: Calls, Loads: typeof BoundedLoads) {
    this.#context = context;
    this.#calls = calls;
    this.#incarnation = `${context.id}/${context.clock.wall()}/${context.random.next()}`;
    this.#loads = new Loads(new HashRing([]), Number(context.options.epsilon));
    context.log.info('balancer-started');
  }

  /** Spreads new requests over these backends, unless the list is outdated. */
  use(members: Members): void {
    always(members.epoch !== this.#members.epoch || equal(members, this.#members), 'an epoch has one list');
    sometimes(members.epoch < this.#members.epoch, 'a balancer gets an outdated list');
    if (members.epoch <= this.#members.epoch) return;
    for (const backend of this.#members.backends.filter((node) => !members.backends.includes(node))) {
      const requests = this.#loads.loadOf(backend);
      sometimes(requests > 0, 'a backend with requests begins to leave');
      if (requests > 0) this.#context.log.info('draining', { epoch: members.epoch, backend, requests });
    }
    always(members.epoch > this.#members.epoch, 'a balancer never returns to an older list');
    this.#members = members;
    logPlacement(this.#context.log, members.epoch, new HashRing(members.backends));
    this.#rebuildRing();
  }

  /** The epoch in use, and the number of requests in progress at each leaving backend. */
  report(): { readonly epoch: number; readonly unfinished: JsonObject } {
    const { epoch, leaving } = this.#members;
    return { epoch, unfinished: Object.fromEntries(leaving.map((node) => [node, this.#loads.loadOf(node)])) };
  }

  /** The backends that have requests of this balancer, or can get some. */
  get used(): NodeId[] {
    return [...new Set([...this.#members.backends, ...this.#inProgress.values()])];
  }

  serve(request: JsonObject): Promise<JsonObject> {
    const work = { key: textOf(request, 'key'), ...('body' in request && { body: request.body }) };
    return this.#backlog.admit(work, () => this.#forward(work));
  }

  async #forward(work: Work): Promise<JsonObject> {
    const { key } = work;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (this.#liveBackends().length === 0) {
        if (attempt === 0) throw new Refusal('no backend is up');
        break;
      }
      const backend = this.#loads.assign(key);
      const id = `${this.#incarnation}/${++this.#requests}`;
      this.#context.log.info('assigned', { id, backend, key });
      always(!this.#inProgress.has(id), 'each request has its own id');
      always(this.#members.backends.includes(backend), 'only a backend of the list gets new requests');
      sometimes(attempt > 1, 'a request goes to a third backend');
      this.#inProgress.set(id, backend);
      const answer = await this.#calls.ask(backend, { f: 'work', id, ...work }, ANSWER_MS);
      this.#loads.release(backend);
      this.#inProgress.delete(id);
      const open = [...this.#inProgress.values()].filter((node) => node === backend).length;
      always(this.#loads.loadOf(backend) === open, 'the load of a backend is the number of its requests');
      this.#context.log.info('ended', { id, backend });
      if (answer !== undefined) return { backend, ...answer };
      this.#setHealth(backend, false);
    }
    // A backend may have done the request, or may still do so.
    throw new Error('no backend answered');
  }

  async watch(): Promise<never> {
    for (;;) {
      const checks = this.#members.backends.map(async (node) => {
        const answer = await this.#calls.ask(node, { f: 'health' }, HEALTH_MS);
        const isUp = answer !== undefined && !rarely('miss the answer to a health check');
        this.#setHealth(node, isUp);
        const isUsable = isUp && this.#members.backends.includes(node);
        always(this.#liveBackends().includes(node) === isUsable, 'a backend is up if it answers');
      });
      await Promise.all(checks);
      await pause(this.#context.timers, HEALTH_MS);
    }
  }

  #setHealth(backend: NodeId, isUp: boolean): void {
    const wasUp = !this.#down.has(backend);
    if (isUp === wasUp) return;
    if (isUp) this.#down.delete(backend);
    else this.#down.add(backend);
    this.#rebuildRing();
  }

  #liveBackends(): NodeId[] {
    return this.#members.backends.filter((node) => !this.#down.has(node));
  }

  #rebuildRing(): void {
    const { epoch, backends, leaving } = this.#members;
    const up = this.#liveBackends();
    this.#loads.changeTo(new HashRing(up));
    this.#context.log.info('backends', { epoch, members: [...backends, ...leaving], up });
  }
}
