/**
 * The Raft group that decides on the members of the ring. Its voters follow the members, so it stays available while
 * members come and go.
 *
 * An operator says which members are wanted, and the leader takes the steps that README.md lists. Each step follows
 * from replicated state alone. So a new leader continues where its predecessor stopped, and repeats a step that failed.
 * A newcomer that is down stays wanted, and does not hold up other changes.
 */
import { messageOf } from '../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import {
  Refusal,
  type NodeContext,
  type NodeId,
  type NodeStatus,
  type RequestHandler,
} from '../../harness/node/program.ts';
import { inOrder } from '../lib/node-order.ts';
import { Reconfiguration } from '../raft/reconfiguration.ts';
import type { Storage } from '../raft/storage.ts';
import type { Outcome, Query, StateMachine } from '../lib/replicated-log/state-machine.ts';
import type { Store } from './store.ts';
import { isSame, Views, type Membership, type View } from './views.ts';

const MEMBERSHIP: Query = { f: 'membership' };

export function firstMembers({ id, peers, spares }: NodeContext): NodeId[] {
  return [id, ...peers].filter((node) => !spares.includes(node)).toSorted(inOrder);
}

export class Group extends Reconfiguration {
  readonly #store: Store;
  #isBusy = false;

  constructor(context: NodeContext, storage: Storage, store: Store) {
    super(context, storage);
    this.#store = store;
  }

  protected override createMachine(): StateMachine {
    return new Views(firstMembers(this.context));
  }

  protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
    return { members: (body) => this.#want(body) };
  }

  /** Records which members the operator wants. The change itself happens later. */
  async #want({ add, remove }: Partial<JsonObject>): Promise<Json> {
    const nodes = [this.context.id, ...this.context.peers].toSorted(inOrder);
    const node = nodes.find((each) => each === (add ?? remove));
    if (node === undefined)
      throw new Refusal(`expected {"add":node} or {"remove":node}, where node is one of ${nodes.join(', ')}`);
    const change = add === undefined ? 'remove' : 'add';
    const isRecorded = this.#membership.wanted.includes(node) === (change === 'add');
    const outcome = await (isRecorded ? this.read(MEMBERSHIP) : this.propose({ f: 'want', change, node }));
    if (!outcome.ok) throw new Refusal(outcome.error);
    return outcome.value;
  }

  get #membership(): Membership {
    const outcome = this.machine.read(MEMBERSHIP);
    if (!outcome.ok) throw new Error(outcome.error);
    return outcome.value as Membership;
  }

  protected override entryApplied(index: number, outcome: Outcome): void {
    super.entryApplied(index, outcome);
    always(this.#membership.view.epoch <= this.commitIndex, 'nodes follow only committed views');
    this.#store.adopt(this.#membership.view);
  }

  protected override leaderTicked(): void {
    super.leaderTicked();
    if (!this.#isBusy) void this.#advance();
  }

  async #advance(): Promise<void> {
    this.#isBusy = true;
    try {
      await this.#step();
    } catch (error) {
      // Another node leads now, or too few nodes answer. The leader tries again at its next tick.
      this.context.log.debug('step-failed', { error: messageOf(error) });
    }
    this.#isBusy = false;
  }

  /** The wanted members that are voters by now. If there are none, the current members stay. */
  get #nextMembers(): readonly NodeId[] {
    const { view, wanted } = this.#membership;
    const ready = wanted.filter((node) => this.log.members.voters.includes(node));
    return ready.length === 0 ? view.members : ready;
  }

  async #step(): Promise<void> {
    const { view } = this.#membership;
    const { members, next } = view;
    if (next !== null) {
      if (await this.#store.move(view)) await this.#replaceView(view, next, null);
    } else if (!isSame(members, this.#nextMembers)) {
      await this.#replaceView(view, members, this.#nextMembers);
    } else {
      await this.#changeVoters();
    }
  }

  #replaceView({ epoch }: View, members: View['members'], next: View['next']): Promise<Outcome> {
    const areVoters = (next ?? []).every((node) => this.log.members.voters.includes(node));
    always(areVoters, 'only voters become members');
    return this.proposeOwn({ f: 'replace', epoch, members, next });
  }

  async #changeVoters(): Promise<void> {
    const { wanted } = this.#membership;
    const { replicas } = this.electorate;
    const newcomer = wanted.find((node) => !replicas.includes(node));
    const caughtUp = this.log.members.learners.find((node) => this.#hasCaughtUp(node));
    if (newcomer !== undefined) await this.changeMembers({ add: newcomer, learner: true });
    else if (this.#formerMember !== undefined) await this.changeMembers({ remove: this.#formerMember });
    else if (caughtUp !== undefined) await this.changeMembers({ add: caughtUp });
  }

  #hasCaughtUp(learner: NodeId): boolean {
    return this.progress.get(learner)?.match === this.log.lastIndex;
  }

  /** A node that still receives the group's log, although it is neither a member nor wanted. */
  get #formerMember(): NodeId | undefined {
    const { view, wanted } = this.#membership;
    return this.electorate.replicas.find((node) => !wanted.includes(node) && !view.members.includes(node));
  }

  /** Whether every change of members is finished and committed, as far as this node knows. */
  get #isSettled(): boolean {
    const { members, next } = this.#membership.view;
    const isDone = next === null && isSame(members, this.#nextMembers) && this.#formerMember === undefined;
    return isDone && this.commitIndex === this.log.lastIndex;
  }

  override status(): NodeStatus & { readonly [field: string]: Json } {
    const { view, wanted } = this.#membership;
    return { ...super.status(), members: view.members, wanted, settled: this.#isSettled };
  }
}
