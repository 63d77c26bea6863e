/**
 * The master. It answers from memory, and no file contents pass through it. An answer leaves only when the state that
 * it shows is in the log, so no node acts on a state that a crash or a change of leader can undo.
 */
import { firstIndexWhere } from '../../../harness/base/searching.ts';
import { always, sometimes } from '../../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../../harness/node/program.ts';
import { fits, PIECE_BYTES_MAX } from '../../lib/sizes.ts';
import { Garbage } from './garbage.ts';
import { Leases } from './leases.ts';
import type {
  Answer,
  Change,
  ChunkId,
  Handlers,
  Heartbeat,
  MasterCall,
  MasterProtocol,
  MasterReply,
  Outcome,
  Request,
} from '../messages.ts';
import type { Namespace } from './namespace.ts';
import type { Peers } from '../peers.ts';
import { Repair } from './repair.ts';
import { Roster } from './roster.ts';
import { HEARTBEAT_MS, settingsOf, type Settings } from '../settings.ts';

/** The responses to these requests reveal nothing about the namespace, so they need not wait for the log. */
const STATELESS_REQUESTS: readonly MasterCall['f'][] = ['number', 'allocate', 'revoke'];

export class Master {
  readonly #context: NodeContext;
  readonly #settings: Settings;
  readonly #namespace: Namespace;
  readonly #roster: Roster;
  readonly #leases: Leases;
  readonly #repair: Repair;
  readonly #garbage: Garbage;

  readonly #handlers: Handlers<keyof MasterProtocol> = {
    number: () => this.#number(),
    allocate: (_, from) => ({ id: this.#garbage.reserve(), servers: this.#roster.placement(from) }),
    change: (request, from) => this.#change(from, request),
    objection: (path) => this.#whenDurable(this.#namespace.objectionToNew(path) ?? false),
    list: (path) => this.#whenDurable(this.#list(path)),
    locate: (request) => this.#whenDurable(this.#locate(request)),
    lease: async (path) => {
      const file = this.#namespace.files.get(path);
      return this.#whenDurable(file === undefined ? 'missing' : await this.#leases.leaseLastChunk(file));
    },
    revoke: (chunk) => this.#leases.revoke(chunk).then(() => true),
    heartbeat: (request, from) => this.#whenDurable(this.#heartbeat(from, request)),
  };

  constructor(context: NodeContext, peers: Peers, namespace: Namespace) {
    this.#context = context;
    this.#settings = settingsOf(context);
    this.#namespace = namespace;
    this.#roster = new Roster(context);
    const state = { context, peers, namespace, roster: this.#roster, busy: new Set<ChunkId>() };
    this.#leases = new Leases(state);
    this.#repair = new Repair(state, this.#leases);
    this.#garbage = new Garbage(state);
  }

  async start(): Promise<void> {
    await this.#namespace.recover();
    const leases = this.#leases.size;
    this.#context.log.info('master-started', { files: this.#namespace.files.size, leases });
    sometimes(leases > 0, 'a new master takes over leases');
    this.#tick();
    void this.#repair.run();
  }

  async handle({ f, request }: MasterCall, from: NodeId): Promise<MasterReply> {
    const handler = this.#handlers[f] as (request: unknown, from: NodeId) => unknown;
    const answering = handler(request, from);
    const { entries } = this.#namespace;
    const answer = await answering;
    if (!STATELESS_REQUESTS.includes(f))
      always(this.#namespace.isDurable(entries), 'an answer shows only durable state', { f });
    return { answer };
  }

  status(): NodeStatus {
    const { files, chunks } = this.#namespace;
    const { alive } = this.#roster;
    // The role `leader` makes the master the target of faults against leaders.
    return { role: 'leader', files: files.size, chunks: chunks.size, leases: this.#leases.size, alive };
  }

  #tick(): void {
    this.#roster.tick();
    this.#leases.expire();
    this.#garbage.expire();
    this.#context.timers.after(HEARTBEAT_MS, () => this.#tick());
  }

  async #whenDurable<const T>(answer: T): Promise<T> {
    await this.#namespace.durable();
    return answer;
  }

  /** The wait keeps a deposed master from giving out a number below those of its successor. A lone master has none. */
  #number(): number | Promise<number> {
    const number = this.#namespace.nextId();
    return this.#settings.masters.length === 1 ? number : this.#whenDurable(number);
  }

  async #change(node: NodeId, { ticket, change }: Request<'change'>): Promise<Outcome | null> {
    const earlier = this.#namespace.outcomeOf(node, ticket);
    sometimes(earlier === null, 'a change arrives after its sender has given up');
    if (earlier !== undefined) return this.#whenDurable(earlier);
    const failure = this.#findFailure(change);
    if (failure !== undefined && change.f === 'add') this.#garbage.release(change.chunks);
    if (failure === undefined && change.f === 'add') {
      const isSafe = change.chunks.every(({ servers }) => servers.length >= this.#settings.replicasMin);
      always(isSafe, 'a new chunk has enough replicas');
    }
    const answered = { node, ticket, outcome: failure ?? {} };
    this.#namespace.log(failure === undefined ? { answered, change } : { answered });
    await this.#namespace.durable();
    this.#context.failPoint('after-change-logged');
    return answered.outcome;
  }

  #findFailure(change: Change): Outcome | undefined {
    const objection = this.#namespace.objectionTo(change);
    if (objection !== undefined) return objection;
    const isExpired = change.f === 'add' && change.chunks.some(({ id }) => !this.#garbage.isReserved(id));
    return isExpired ? { expired: true } : undefined;
  }

  #list(path: string): Answer<'list'> {
    const files = this.#namespace
      .under(path)
      .map((file) => ({ path: file.path, chunks: this.#namespace.locate(file).map(({ chunk }) => chunk) }))
      .sort((a, b) => (a.path < b.path ? -1 : 1));
    return fits(files, PIECE_BYTES_MAX) ? files : 'too-long';
  }

  #locate({ path, range: { offset, length } }: Request<'locate'>): Answer<'locate'> {
    const file = this.#namespace.files.get(path);
    if (file === undefined) return 'missing';
    const from = countUpTo(file.starts, offset) - 1;
    const to = countUpTo(file.starts, offset + length - 1);
    return { first: file.chunks.at(0) ?? null, chunks: this.#namespace.locate(file, from, to) };
  }

  #heartbeat(server: NodeId, heartbeat: Heartbeat): Answer<'heartbeat'> {
    this.#roster.heard(server, heartbeat.damaged);
    for (const id of heartbeat.damaged) this.#repair.consider(id);
    for (const id of heartbeat.used) this.#leases.extend(id);
    return this.#garbage.answer(server, heartbeat);
  }
}

function countUpTo(sorted: readonly number[], limit: number): number {
  return firstIndexWhere(0, sorted.length, (at) => sorted[at] > limit);
}
