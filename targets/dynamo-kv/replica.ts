/**
 * The keys that a node owns and its view of the cluster, in memory and in a journal. An answer that shows a version
 * must wait until the version is durable. Otherwise a client could replace a version that a crash undoes, and both
 * would be gone. The view is in the same journal, because it decides which versions the node forgets.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import type { HashRing } from '../lib/rings/ring.ts';
import { DurableState, markOf } from '../lib/storage/durable-state.ts';
import { eraOf, has } from './dots.ts';
import { MerkleTree } from './merkle-tree.ts';
import type { DynamoOptions } from './options.ts';
import {
  digestOf,
  ERAS_TO_FORGET,
  hasSpread,
  isForgettable,
  isSame,
  joinOf,
  piecesOf,
  without,
  type Join,
  type Version,
  type Versions,
} from './versions.ts';
import { FIRST_VIEW, hasGrown, merged, ringOf, type View } from './view.ts';

const FILE = 'replica.journal';
/** The assertions about a merge compare all pairs of versions, so they leave out larger merges. */
const CHECKED_VERSIONS_MAX = 32;

type Change =
  | { readonly key: string; readonly versions: Versions }
  | { readonly handedOver: string }
  | { readonly view: View }
  | { readonly decided: View['changes'] }
  | { readonly tookPart: number }
  | { readonly life: number };

export class Replica {
  onView = (): void => undefined;
  readonly options: DynamoOptions;
  readonly #context: NodeContext;
  readonly #join: Join;
  readonly #state: DurableState;
  readonly #copies = new Map<string, Versions>();
  /** For each other node, the tree of the keys that both own. */
  readonly #trees = new Map<NodeId, MerkleTree>();
  readonly #strays = new Set<string>();
  readonly #deletedKeys = new Set<string>();
  #view = FIRST_VIEW;
  /** The `changes` of the last change of members that this node accepted. They enter the view once they are durable. */
  #decided: View['changes'] | undefined;
  #ring: HashRing;
  /** The last era in whose round this node did its part. */
  #tookPart = 0;
  #incarnation = 0;

  constructor(context: NodeContext, options: DynamoOptions) {
    this.#context = context;
    this.options = options;
    this.#join = joinOf(options);
    this.#ring = ringOf(context, FIRST_VIEW);
    this.#state = new DurableState(context.disk, FILE, () => this.#image());
  }

  async recover(): Promise<void> {
    await this.#state.recover((record) => this.#apply(record as Change));
    this.#record({ life: this.#incarnation + 1 });
    this.learn(this.intended);
    await this.durable();
  }

  /** How many times this node has started. */
  get incarnation(): number {
    return this.#incarnation;
  }

  get counts(): Readonly<Record<'keys' | 'tombstones' | 'era' | 'tookPart', number>> {
    return {
      keys: this.#copies.size,
      tombstones: this.#deletedKeys.size,
      era: this.#view.era,
      tookPart: this.#tookPart,
    };
  }

  get view(): View {
    return this.#view;
  }

  /** The view with the changes of members that are still on their way to the disk. */
  get intended(): View {
    return merged(this.#view, { ...FIRST_VIEW, changes: this.#decided ?? {} });
  }

  get ring(): HashRing {
    return this.#ring;
  }

  /** The keys that this node still holds, though a change of members has given them to others. */
  get strays(): ReadonlySet<string> {
    return this.#strays;
  }

  ownersOf(key: string): NodeId[] {
    return this.#ring.ownersOf(key, this.options.n);
  }

  copy(key: string): Versions {
    return this.#copies.get(key) ?? [];
  }

  treeWith(peer: NodeId): MerkleTree {
    return this.#trees.getOrInsertComputed(peer, () => new MerkleTree(this.options.leafKeys));
  }

  merge(key: string, versions: Versions): Versions {
    const before = this.copy(key);
    const added = versions.length === 0 ? [] : without(this.#join(before, versions), before);
    if (added.length > 0) this.#record({ key, versions: added });
    if (versions.length > 0) this.#checkMerge(key, [...before, ...versions]);
    this.#limitTombstones();
    return this.copy(key);
  }

  /** @param known the versions that the key had before the merge, and those that were offered */
  #checkMerge(key: string, known: Versions): void {
    always(this.ownersOf(key).includes(this.#context.id), 'only an owner stores versions');
    if (this.options.lastWriterWins || known.length > CHECKED_VERSIONS_MAX) return;
    const copy = this.copy(key);
    for (const version of known) {
      const kept = copy.find((other) => isSame(version, other));
      const isReplacedIn = (versions: Versions): boolean =>
        versions.some(({ past }) => has(past, version.dot));
      if (kept === undefined) {
        always(isReplacedIn(known) || this.isForgotten(version), 'a merge drops only replaced versions');
        continue;
      }
      always(kept.time === version.time && kept.bytes === version.bytes, 'a dot names one version');
      always(!isReplacedIn(copy), 'a copy holds no replaced version');
    }
  }

  drop(key: string): void {
    always(!this.ownersOf(key).includes(this.#context.id), 'an owner never drops its key');
    this.#record({ handedOver: key });
  }

  /**
   * Changes the members once the change is durable. Otherwise gossip could outlive a crash that undoes the change here,
   * and it would take effect after every node has told the operator that it did not happen.
   */
  decide({ changes }: View): void {
    this.#record({ decided: changes });
    void this.durable().then(() => this.learn({ ...this.#view, changes }));
  }

  /**
   * Merges a view into this node's own. Gossip passes it on before it is durable here. That is safe for a change of
   * members, which the node that decided it has on disk.
   */
  learn(other: View): void {
    // Every message brings a view, and nearly always the same one.
    if (equal(other, this.#view)) return;
    const view = merged(this.#view, other);
    if (equal(view, this.#view)) return;
    always(hasGrown(other, view), 'a merged view has all news');
    const before = this.#deletedKeys.size;
    this.#record({ view });
    const keys = before - this.#deletedKeys.size;
    sometimes(keys > 0, 'a tombstone is forgotten');
    if (keys > 0) this.#context.log.info('forgot-tombstones', { keys, era: view.era });
    this.onView();
    this.#limitTombstones();
  }

  /** Unless rounds are running, starts enough of them to forget the versions that this era and the next replace. */
  askForRounds(): void {
    const { era, goal } = this.#view;
    if (era >= goal) this.learn({ ...this.#view, goal: era + 1 + ERAS_TO_FORGET });
  }

  tookPart(): Promise<void> {
    always(this.#strays.size === 0, 'a node that has done its part holds no keys of others');
    this.#record({ tookPart: this.#view.era });
    return this.durable();
  }

  durable(): Promise<void> {
    return this.#state.durable();
  }

  /** Returns a function that tells whether everything so far has reached the disk. */
  mark(): () => boolean {
    return markOf(this.#state);
  }

  protected isForgotten({ dot, isTombstone = false }: Version): boolean {
    return isTombstone && isForgettable(eraOf(dot[0]), this.#view.era);
  }

  #limitTombstones(): void {
    if (this.#deletedKeys.size >= this.options.forgetAt) this.askForRounds();
  }

  #record(change: Change): void {
    this.#apply(change);
    this.#state.record(change);
  }

  #apply(change: Change): void {
    if ('life' in change) this.#incarnation = change.life;
    else if ('tookPart' in change) this.#tookPart = change.tookPart;
    else if ('decided' in change) this.#decided = change.decided;
    else if ('view' in change) this.#applyView(change.view);
    else if ('handedOver' in change) this.#set(change.handedOver, []);
    else this.#set(change.key, this.#join(this.copy(change.key), change.versions));
  }

  #applyView(view: View): void {
    const hasMoved = !equal(view.changes, this.#view.changes);
    const hasMissedRound = view.era > Math.max(this.#view.era, this.#tookPart + 1);
    always(hasGrown(this.#view, view), 'a view only grows');
    sometimes(hasMissedRound && this.#copies.size > 0, 'a node with keys has missed a round');
    this.#view = view;
    if (hasMoved) {
      this.#ring = ringOf(this.#context, view);
      this.#trees.clear();
    }
    // The members may have deleted an old version, and forgotten its tombstone, while this node was away.
    const isKept = ({ dot }: Version): boolean => !hasMissedRound || !hasSpread(eraOf(dot[0]), view.era);
    for (const key of [...(hasMoved || hasMissedRound ? this.#copies.keys() : this.#deletedKeys)])
      this.#set(key, this.copy(key).filter(isKept));
    // A node without keys has missed nothing, and must keep what is handed to it from now on.
    if (this.#copies.size === 0) this.#tookPart = view.era;
  }

  /** Stores the copy of a key, and updates the indexes and the Merkle trees. An empty copy removes the key. */
  #set(key: string, copy: Versions): void {
    const { id } = this.#context;
    const versions = copy.filter((version) => !this.isForgotten(version));
    const owners = this.ownersOf(key);
    const isHeld = versions.length > 0;
    const isOwner = owners.includes(id);
    if (isHeld) this.#copies.set(key, versions);
    else this.#copies.delete(key);
    if (isHeld && !isOwner) this.#strays.add(key);
    else this.#strays.delete(key);
    if (versions.some(({ isTombstone }) => isTombstone)) this.#deletedKeys.add(key);
    else this.#deletedKeys.delete(key);
    if (!isOwner) return;
    for (const owner of owners.filter((node) => node !== id)) {
      if (isHeld) this.treeWith(owner).set(key, digestOf(versions));
      else this.treeWith(owner).delete(key);
    }
  }

  #image(): Change[] {
    const image: Change[] = [{ life: this.#incarnation }, { view: this.#view }, { tookPart: this.#tookPart }];
    if (this.#decided !== undefined) image.push({ decided: this.#decided });
    for (const [key, versions] of this.#copies)
      for (const piece of piecesOf(versions, this.options.pieceBytes)) image.push({ key, versions: piece });
    // The rebuilt replica computes its trees from scratch, so this also checks the incremental updates of the trees.
    const rebuilt = new Replica(this.#context, this.options);
    for (const change of image) rebuilt.#apply(change);
    always(equal(rebuilt.#summary(), this.#summary()), 'a shortened journal rebuilds the replica');
    return image;
  }

  #summary(): Json {
    const trees = this.#context.peers.map((peer) => this.treeWith(peer).digest);
    const copies = Object.fromEntries([...this.#copies].map(([key, copy]) => [key, digestOf(copy)]));
    return [this.#incarnation, this.intended, this.counts, this.#strays.size, trees, copies];
  }
}
