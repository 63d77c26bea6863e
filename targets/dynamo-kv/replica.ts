/**
 * The keys that a node owns and its view of the cluster, in memory and in a journal. An answer that shows a version
 * must wait until the version is durable. Otherwise a client could replace a version that a crash undoes, and both
 * would be gone. The view is in the same journal, because it decides which versions the node forgets.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import type { HashRing } from '../lib/rings/ring.ts';
import { DurableState } from '../lib/storage/durable-state.ts';
import { eraOf } from './dots.ts';
import { MerkleTree } from './merkle-tree.ts';
import type { DynamoOptions } from './options.ts';
import {
  digestOf,
  ERAS_TO_FORGET,
  hasSpread,
  isForgettable,
  joinOf,
  piecesOf,
  without,
  type Join,
  type Version,
  type Versions,
} from './versions.ts';
import { FIRST_VIEW, merged, ringOf, type View } from './view.ts';

const FILE = 'replica.journal';

type Change =
  | { readonly key: string; readonly versions: Versions }
  | { readonly handedOver: string }
  | { readonly view: View }
  | { readonly tookPart: number }
  | { readonly life: number };

export class Replica {
  /** Called after each change of the view. */
  onView = (): void => undefined;
  readonly #context: NodeContext;
  readonly #options: DynamoOptions;
  readonly #join: Join;
  readonly #state: DurableState;
  readonly #copies = new Map<string, Versions>();
  /** For each other node, the tree of the keys that both own. */
  readonly #trees = new Map<NodeId, MerkleTree>();
  readonly #strays = new Set<string>();
  /** The keys that have a tombstone. */
  readonly #deleted = new Set<string>();
  #view = FIRST_VIEW;
  #ring: HashRing;
  /** The last era in whose round this node did its part. */
  #tookPart = 0;
  #incarnation = 0;

  constructor(context: NodeContext, options: DynamoOptions) {
    this.#context = context;
    this.#options = options;
    this.#join = joinOf(options);
    this.#ring = ringOf(context, FIRST_VIEW);
    this.#state = new DurableState(context.disk, FILE, () => this.#image());
  }

  /** Reads the journal, and begins a new incarnation. */
  async recover(): Promise<void> {
    await this.#state.recover((record) => this.#apply(record as Change));
    this.#record({ life: this.#incarnation + 1 });
    await this.durable();
  }

  /** How many times this node has started. */
  get incarnation(): number {
    return this.#incarnation;
  }

  get counts(): { readonly keys: number; readonly tombstones: number } {
    return { keys: this.#copies.size, tombstones: this.#deleted.size };
  }

  get view(): View {
    return this.#view;
  }

  get ring(): HashRing {
    return this.#ring;
  }

  /** The keys that this node still holds, though a change of members has given them to others. */
  get strays(): ReadonlySet<string> {
    return this.#strays;
  }

  ownersOf(key: string): NodeId[] {
    return this.#ring.ownersOf(key, this.#options.n);
  }

  copy(key: string): Versions {
    return this.#copies.get(key) ?? [];
  }

  /** The tree of the keys that this node and the other one both own. */
  treeWith(peer: NodeId): MerkleTree {
    const tree = this.#trees.get(peer) ?? new MerkleTree();
    this.#trees.set(peer, tree);
    return tree;
  }

  /** Joins these versions with the copy, and returns the result. */
  merge(key: string, versions: Versions): Versions {
    const before = this.copy(key);
    const added = versions.length === 0 ? [] : without(this.#join(before, versions), before);
    if (added.length > 0) this.#record({ key, versions: added });
    this.#limitTombstones();
    return this.copy(key);
  }

  /** Drops a stray key that all its owners have confirmed. */
  drop(key: string): void {
    this.#record({ handedOver: key });
  }

  /** Merges a view into this node's own. */
  learn(other: View): void {
    // Every message brings a view, and nearly always the same one.
    if (equal(other, this.#view)) return;
    const view = merged(this.#view, other);
    if (equal(view, this.#view)) return;
    const before = this.#deleted.size;
    this.#record({ view });
    const keys = before - this.#deleted.size;
    if (keys > 0) this.#context.log.info('forgot-tombstones', { keys, era: view.era });
    this.onView();
    this.#limitTombstones();
  }

  /** Starts as many rounds as it takes to forget what this era and the next replace, unless rounds are running. */
  askForRounds(): void {
    const { era, goal } = this.#view;
    if (era >= goal) this.learn({ ...this.#view, goal: era + 1 + ERAS_TO_FORGET });
  }

  /** Records that this node has done its part of the current round. */
  tookPart(): Promise<void> {
    this.#record({ tookPart: this.#view.era });
    return this.durable();
  }

  /** Resolves when everything so far would survive a crash. */
  durable(): Promise<void> {
    return this.#state.durable();
  }

  protected isForgotten({ dot, isTombstone = false }: Version): boolean {
    return isTombstone && isForgettable(eraOf(dot[0]), this.#view.era);
  }

  #limitTombstones(): void {
    if (this.#deleted.size >= this.#options.forgetAt) this.askForRounds();
  }

  #record(change: Change): void {
    this.#apply(change);
    this.#state.record(change);
  }

  #apply(change: Change): void {
    if ('life' in change) this.#incarnation = change.life;
    else if ('tookPart' in change) this.#tookPart = change.tookPart;
    else if ('view' in change) this.#enter(change.view);
    else if ('handedOver' in change) this.#set(change.handedOver, []);
    else this.#set(change.key, this.#join(this.copy(change.key), change.versions));
  }

  #enter(view: View): void {
    const hasMoved = !equal(view.changes, this.#view.changes);
    const hasMissedRound = view.era > Math.max(this.#view.era, this.#tookPart + 1);
    this.#view = view;
    if (hasMoved) {
      this.#ring = ringOf(this.#context, view);
      this.#trees.clear();
    }
    // The members may have deleted an old version, and forgotten its tombstone, while this node was away.
    const isKept = ({ dot }: Version): boolean => !hasMissedRound || !hasSpread(eraOf(dot[0]), view.era);
    for (const key of [...(hasMoved || hasMissedRound ? this.#copies.keys() : this.#deleted)])
      this.#set(key, this.copy(key).filter(isKept));
    // A node without keys has missed nothing, and must keep what is handed to it from now on.
    if (this.#copies.size === 0) this.#tookPart = view.era;
  }

  #set(key: string, all: Versions): void {
    const { id } = this.#context;
    const versions = all.filter((version) => !this.isForgotten(version));
    const owners = this.ownersOf(key);
    const [isHeld, isOwner] = [versions.length > 0, owners.includes(id)];
    if (isHeld) this.#copies.set(key, versions);
    else this.#copies.delete(key);
    this.#strays[isHeld && !isOwner ? 'add' : 'delete'](key);
    this.#deleted[versions.some(({ isTombstone }) => isTombstone) ? 'add' : 'delete'](key);
    for (const owner of isOwner ? owners.filter((node) => node !== id) : []) {
      if (isHeld) this.treeWith(owner).set(key, digestOf(versions));
      else this.treeWith(owner).delete(key);
    }
  }

  *#image(): Iterable<Json> {
    yield* [{ life: this.#incarnation }, { view: this.#view }, { tookPart: this.#tookPart }];
    for (const [key, versions] of this.#copies)
      for (const piece of piecesOf(versions)) yield { key, versions: piece };
  }
}

export type ReplicaClass = new (context: NodeContext, options: DynamoOptions) => Replica;
