/**
 * The members of the ring, as a state machine that a Raft group replicates (group.ts). It records which members an
 * operator wants, and the view that all nodes follow. A view is replaced only if it is still the current one. So a
 * leader that is late cannot undo what its successor did.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { inOrder } from '../lib/node-order.ts';
import {
  NOTHING,
  type Command,
  type Outcome,
  type StateMachine,
} from '../lib/replicated-log/state-machine.ts';

export type View = {
  /** Index of the log entry that made this view; 0 for the first. */
  readonly epoch: number;
  readonly members: readonly NodeId[];
  /** The members after the change that is under way; null if there is none. */
  readonly next: readonly NodeId[] | null;
};

export type Membership = {
  readonly view: View;
  readonly wanted: readonly NodeId[];
};

export type ViewCommand =
  | { readonly f: 'want'; readonly change: 'add' | 'remove'; readonly node: NodeId }
  /** Replaces the current view if it has this epoch. The new view's epoch is the index of this log entry. */
  | ({ readonly f: 'replace' } & View);

function isNodes(value: Json | undefined): value is readonly NodeId[] {
  return Array.isArray(value) && value.length > 0 && value.every((node) => typeof node === 'string');
}

export function isView(value: Json | undefined): value is View {
  if (!isJsonObject(value)) return false;
  const { epoch, members, next } = value;
  return typeof epoch === 'number' && isNodes(members) && (next === null || isNodes(next));
}

export function isSame(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}

export class Views implements StateMachine {
  #state: Membership;

  constructor(members: readonly NodeId[]) {
    this.#state = { view: { epoch: 0, members, next: null }, wanted: members };
  }

  apply(index: number, given: Command | null): Outcome {
    if (given === null) return NOTHING;
    const command = given as ViewCommand;
    if (command.f === 'want') return this.#want(command.change, command.node);
    const { view, wanted } = this.#state;
    if (view.epoch !== command.epoch) return { ok: false, error: `the epoch is ${view.epoch}` };
    const isNextStep =
      view.next === null
        ? command.next !== null && isSame(command.members, view.members)
        : command.next === null && isSame(command.members, view.next);
    always(isNextStep && index > view.epoch, 'a new view begins a change, or ends the one under way');
    this.#state = { view: { epoch: index, members: command.members, next: command.next }, wanted };
    return NOTHING;
  }

  #want(change: 'add' | 'remove', node: NodeId): Outcome {
    const others = this.#state.wanted.filter((other) => other !== node);
    const wanted = change === 'add' ? [...others, node].sort(inOrder) : others;
    if (wanted.length === 0) return { ok: false, error: `${node} is the last member` };
    this.#state = { ...this.#state, wanted };
    return this.read();
  }

  read(): Outcome {
    return { ok: true, value: this.#state };
  }

  save(): string {
    return JSON.stringify(this.#state);
  }

  restore(text: string): void {
    this.#state = JSON.parse(text) as Membership;
  }
}
