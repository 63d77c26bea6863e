/**
 * Anti-entropy: each node compares its Merkle tree with that of one other node after another, and exchanges the keys
 * that differ. So replicas become equal after a fault even if no client reads the keys. New owners get their keys in
 * the same way.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import { NOTHING_SEEN, seenAfter } from './contexts.ts';
import { PARTS } from './merkle-tree.ts';
import type { Compare, Compared, Exchange } from './messages.ts';
import { REPAIR_MS, type Peers } from './peers.ts';
import type { Replica } from './replica.ts';
import { isSmall as isSmallCopy } from './versions.ts';
import { isSameRound } from './view.ts';

const PAUSE_MS = 200;

export class AntiEntropy {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #peers: Peers;

  constructor(context: NodeContext, replica: Replica, peers: Peers) {
    this.#context = context;
    this.#replica = replica;
    this.#peers = peers;
  }

  async run(): Promise<void> {
    const { peers, timers, random } = this.#context;
    for (const peer of random.shuffle(peers)) {
      await pause(timers, PAUSE_MS);
      if (this.#replica.ring.nodes.includes(peer)) await this.#compare(peer, []);
    }
    void this.run();
  }

  /** Fetches the versions that this node lacks from all other members. False if one does not answer. */
  async fetchAll(): Promise<boolean> {
    const others = this.#replica.ring.nodes.filter((node) => node !== this.#context.id);
    return !(await Promise.all(others.map((peer) => this.#compare(peer, [])))).includes(false);
  }

  /** Sends each key that this node does not own to all its owners, and then drops it. False if one does not answer. */
  async handOver(): Promise<boolean> {
    const replica = this.#replica;
    const { view } = replica;
    const handOver = async (key: string): Promise<boolean> => {
      const isConfirmed = await this.#peers.push(replica.ownersOf(key), key, replica.copy(key));
      // In a later view, the owners may rely on this node's copy.
      if (!isConfirmed || !isSameRound(view, replica.view)) return false;
      this.#context.failPoint('handed-over');
      always(replica.view.era === view.era, 'a key is dropped in the round in which it was handed over');
      replica.drop(key);
      return true;
    };
    const keys = [...replica.strays];
    const { keysAtOnce } = replica.options;
    sometimes(keys.length > keysAtOnce, 'keys are handed over in several batches');
    for (let at = 0; at < keys.length; at += keysAtOnce)
      if ((await Promise.all(keys.slice(at, at + keysAtOnce).map(handOver))).includes(false)) return false;
    if (keys.length > 0) this.#context.log.info('handed-over', { keys: keys.length });
    return true;
  }

  /** Makes this subtree equal on both nodes. False if the other node does not answer. */
  async #compare(peer: NodeId, part: readonly number[]): Promise<boolean> {
    const { digest, isSmall } = this.#replica.treeWith(peer).at(part);
    const request: Compare = { f: 'compare', view: this.#replica.view, part, digest, isSmall };
    const answer = (await this.#peers.ask(peer, request, REPAIR_MS)) as Compared | undefined;
    if (answer === undefined) return false;
    const { keys, parts = [] } = answer;
    sometimes(part.length > 1, 'a comparison goes two levels down the Merkle tree');
    if (keys !== undefined) return this.#exchangeKeys(peer, part, new Map(keys));
    for (const [digit, theirs] of parts.entries()) {
      const inner = [...part, digit];
      const isEqual = this.#replica.treeWith(peer).at(inner).digest === theirs;
      if (!isEqual && !(await this.#compare(peer, inner))) return false;
    }
    return true;
  }

  async #exchangeKeys(
    peer: NodeId,
    part: readonly number[],
    theirs: ReadonlyMap<string, number>,
  ): Promise<boolean> {
    const { digests } = this.#replica.treeWith(peer).at(part);
    const all = new Set([...digests.keys(), ...theirs.keys()]);
    const different = [...all].filter((key) => digests.get(key) !== theirs.get(key));
    return !(await Promise.all(different.map((key) => this.#fetch(peer, key)))).includes(false);
  }

  /** Fetches the other node's versions of a key. A small copy goes along; the other node fetches a large one itself. */
  async #fetch(peer: NodeId, key: string): Promise<boolean> {
    const replica = this.#replica;
    const { view } = replica;
    const localCopy = replica.copy(key);
    const isOnDisk = replica.mark();
    // The other node must not learn of a version that a crash here could undo.
    await replica.durable();
    always(isOnDisk(), 'a repair sends only durable versions');
    const versions = isSmallCopy(localCopy, replica.options.pieceBytes) ? localCopy : [];
    let request: Exchange = { f: 'exchange', view, kind: 'repair', key, versions };
    for (;;) {
      const answer = await this.#peers.exchange(peer, request, REPAIR_MS);
      if (answer === undefined || !isSameRound(view, replica.view)) return false;
      if (!replica.ownersOf(key).includes(this.#context.id)) return false;
      always(replica.view.era === view.era, 'stored versions travel within one era');
      const copy = replica.merge(key, answer.versions);
      sometimes(request.except !== undefined && answer.more, 'a repair fetches a key in pieces');
      if (!answer.more) return true;
      // Asks for the next piece: all versions except those that this node has seen.
      const seenBefore = { ...NOTHING_SEEN, seen: request.except ?? {} };
      const { seen } = seenAfter(seenBefore, [...copy, ...answer.versions]);
      request = { ...request, versions: [], except: seen };
    }
  }

  /** Undefined rejects the request: trees of different views have different keys. */
  answer(from: NodeId, { view, part, digest, isSmall }: Compare): Compared | undefined {
    if (!isSameRound(view, this.#replica.view)) return undefined;
    const subtree = this.#replica.treeWith(from).at(part);
    if (subtree.digest === digest) return {};
    if (subtree.isSmall && isSmall) return { keys: [...subtree.digests] };
    return { parts: Array.from({ length: PARTS }, (_, digit) => subtree.at([digit]).digest) };
  }
}
