/**
 * The master's replicas, as a Raft group. Raft's log is the operation log, and each replica applies the committed
 * entries to its own metadata. The leader also runs a `Master`, on a copy of that metadata, for the length of its term.
 * So a change of leader looks like a restart of a lone master.
 *
 * A deposed master may not know it yet. But `durable` asks a majority, as a read does, so such a master never answers:
 * it grants no lease, changes no version, and has no replica removed. Its earlier requests count as late messages.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { NodeContext, NodeId, NodeStatus, NodeTimers } from '../../../harness/node/program.ts';
import {
  NOTHING,
  type Command,
  type Outcome,
  type Query,
  type StateMachine,
} from '../../lib/replicated-log/state-machine.ts';
import { RaftNode } from '../../raft/raft.ts';
import type { Storage } from '../../raft/storage.ts';
import type { MasterCall, MasterReply } from '../messages.ts';
import type { Master } from './master.ts';
import { Metadata, type Entry } from './metadata.ts';
import type { OperationLog } from './namespace.ts';

class MetadataMachine implements StateMachine {
  #metadata = new Metadata();

  apply(_index: number, command: Command | null): Outcome {
    if (command !== null) this.#metadata.apply(command as Entry);
    return NOTHING;
  }

  read({ f }: Query): Outcome {
    return f === 'image' ? { ok: true, value: this.#metadata.image() } : NOTHING;
  }

  save(): string {
    return JSON.stringify(this.#metadata.image());
  }

  restore(text: string): void {
    this.#metadata = new Metadata();
    for (const entry of JSON.parse(text) as Entry[]) this.#metadata.apply(entry);
  }
}

type MakeMaster = (timers: NodeTimers, log: OperationLog) => Master;

export class MasterReplica extends RaftNode {
  readonly #makeMaster: MakeMaster;
  /** The master of this term, once it has started. */
  #master: Master | undefined;
  readonly #pendingReplies = new Set<(reply: MasterReply) => void>();

  constructor(context: NodeContext, storage: Storage, makeMaster: MakeMaster) {
    super(context, storage);
    this.#makeMaster = makeMaster;
  }

  override start(): void {
    super.start();
    // A new cluster need not wait for an election timeout.
    if (this.term === 0 && this.context.id === this.electorate.voters[0])
      this.onTimeoutNow({ type: 'timeout-now', term: 0 });
  }

  handle(call: MasterCall, from: NodeId): Promise<MasterReply> {
    if (this.#master === undefined) return Promise.resolve({ leader: this.leader });
    const { promise, resolve } = Promise.withResolvers<MasterReply>();
    // `leadershipLost` responds in the master's place, because a deposed master never does.
    this.#pendingReplies.add(resolve);
    const handling = this.#master.handle(call, from);
    void handling.then(resolve).finally(() => this.#pendingReplies.delete(resolve));
    return promise;
  }

  override status(): NodeStatus & { readonly [field: string]: Json } {
    return { ...(this.#master?.status() as Record<string, Json> | undefined), ...super.status() };
  }

  /** Clients reach the master through `handle`. */
  protected override clientHandlers(): Record<string, never> {
    return {};
  }

  protected override createMachine(): StateMachine {
    return new MetadataMachine();
  }

  /** The master's answers show entries that are not committed yet, so its reads wait for the whole log. */
  protected override readIndex(): number {
    return this.log.lastIndex;
  }

  /** Once a leader has applied its no-op entry, it has also applied all entries of earlier masters. */
  protected override entryApplied(index: number, outcome: Outcome): void {
    super.entryApplied(index, outcome);
    if (this.role === 'leader' && index === this.noopIndex) void this.#takeOver(this.term);
  }

  protected override leadershipLost(): void {
    super.leadershipLost();
    this.#master = undefined;
    for (const resolve of this.#pendingReplies) resolve({ leader: this.leader });
    this.#pendingReplies.clear();
  }

  /** After the term, the master's timers do not fire and `durable` does not resolve. So all its work stops. */
  async #takeOver(term: number): Promise<void> {
    const leads = (): boolean => this.role === 'leader' && this.term === term;
    const timers: NodeTimers = {
      after: (ms, run) =>
        this.context.timers.after(ms, () => {
          if (leads()) run();
        }),
    };
    const master = this.#makeMaster(timers, {
      recover: (apply) => {
        const { value: image } = this.machine.read({ f: 'image' }) as { value: Json };
        for (const entry of image as readonly Entry[]) apply(entry);
        return Promise.resolve();
      },
      record: (entry) => {
        if (leads()) this.append({ command: { f: 'log', ...entry } });
      },
      durable: () =>
        new Promise((resolve) => {
          if (!leads()) return;
          // The read fails if this node has lost its leadership. The promise then stays pending.
          const ignore = (): void => undefined;
          this.read({ f: 'confirm' }).then(() => resolve(), ignore);
        }),
    });
    await master.start();
    if (leads()) this.#master = master;
  }
}
