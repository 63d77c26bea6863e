/**
 * Coordinates the requests of clients. Every node can do that for every key, also for keys that it does not own: it
 * asks the key's owners all at once, and answers as soon as enough of them have.
 *
 * Strict quorums only count owners. With sloppy quorums, another node can answer in an owner's place, in the order of
 * the ring. So writes succeed although most owners are out of reach, but reads may miss them until the owners are back.
 * While keys move to new owners, two quorums of owners need not overlap, so strict requests are refused.
 */
import { textBytes } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeId } from '../../harness/node/program.ts';
import { askUntil } from '../lib/quorum.ts';
import { malformed } from '../lib/requests.ts';
import { pastIn, rangesIn, type Seen } from './contexts.ts';
import { dotsOf, eraOf, has, nameIn, union, type Dot, type Dots } from './dots.ts';
import type { Exchange, Exchanged } from './messages.ts';
import type { DynamoOptions } from './options.ts';
import type { Peers } from './peers.ts';
import type { Replica } from './replica.ts';
import { joinOf, pieceOf, without, type Version, type Versions } from './versions.ts';
import { isSettled } from './view.ts';

/** How long a node has to respond, by the kind of quorum. A sloppy quorum can ask another node instead. */
const TIMEOUT_MS = { strict: 1500, sloppy: 300 };

export interface Dependencies {
  readonly context: NodeContext;
  readonly options: DynamoOptions;
  readonly replica: Replica;
  readonly peers: Peers;
}

export interface Access {
  readonly key: string;
  readonly isStrict: boolean;
}

export class Coordinator {
  protected readonly deps: Dependencies;
  /** Number of versions of each key that this incarnation has made in this era. */
  #made = { era: 0, counts: new Map<string, number>() };
  readonly #pendingQuorums = new Set<Promise<unknown>>();

  constructor(deps: Dependencies) {
    this.deps = deps;
  }

  /** Writes a value or a tombstone in place of everything that the client has seen, and returns the new version. */
  async write(access: Access, content: Pick<Version, 'value' | 'isTombstone'>, seen: Seen): Promise<Version> {
    const { context, options, replica } = this.deps;
    const request = this.#request(access);
    const { era } = request.view;
    const dot = this.#nextDot(access.key, era, seen.seen);
    const unmeasured = { dot, ...pastIn(era, seen), ...content, time: context.clock.wall() };
    const version: Version = { ...unmeasured, bytes: textBytes(unmeasured) };
    if (rangesIn(era, version.past) > options.rangesMax) replica.askForRounds();
    const copies = await this.#askOwners({ ...request, versions: [version] }, options.w);
    if (copies === undefined)
      throw new Error(`fewer than ${options.w} nodes have confirmed the write so far`);
    return version;
  }

  /** The siblings that `r` owners know, as far as they fit into one answer. */
  async read(access: Access, except?: Dots): Promise<Exchanged> {
    const { r, pieceBytes } = this.deps.options;
    const copies = await this.#askOwners({ ...this.#request(access), ...(except && { except }) }, r);
    if (copies === undefined) throw new Refusal(`fewer than ${r} nodes have answered`);
    const replaced = union(copies.map((copy) => copy.replaced ?? {}));
    const joined = this.#joined(copies);
    const current = joined.filter(({ dot }) => !has(replaced, dot));
    // Later pieces replace all versions of this piece. An empty response is useless, so this reads the next piece.
    if (current.length === 0 && joined.length > 0)
      return this.read(access, union([except ?? {}, ...joined.map(({ dot }) => dotsOf(dot))]));
    const versions = pieceOf(current, pieceBytes);
    return { versions, more: versions.length < current.length || copies.some(({ more }) => more) };
  }

  /** Resolves when the requests that are open now have ended. */
  async drained(): Promise<void> {
    await Promise.all(this.#pendingQuorums);
  }

  /**
   * This node's name in dots. Each incarnation has its own, because the counts are in memory: with a reused name, one
   * dot would stand for two versions, and one of them would be lost.
   */
  protected get name(): string {
    return `${this.deps.context.id}.${this.deps.replica.incarnation}`;
  }

  #nextDot(key: string, era: number, seen: Dots): Dot {
    always(era >= this.#made.era, 'a coordinator never returns to an earlier era');
    if (this.#made.era !== era) this.#made = { era, counts: new Map() };
    const { counts } = this.#made;
    const dot: Dot = [nameIn(era, this.name), (counts.get(key) ?? 0) + 1];
    // A member is at most one era behind. A tombstone must not be much older than the versions that it deletes.
    if (Object.keys(seen).some((name) => eraOf(name) > era + 1))
      throw malformed('context', 'is from a later time than this node knows; ask a member');
    counts.set(key, dot[1]);
    return dot;
  }

  #request({ key, isStrict }: Access): Exchange {
    const { view } = this.deps.replica;
    if (isStrict && !isSettled(view))
      throw new Refusal(
        'keys are moving to new owners; repeat the strict request when "members" is not pending',
      );
    return { f: 'exchange', view, kind: isStrict ? 'strict' : 'sloppy', key, versions: [] };
  }

  /** Sends a request to the owners. Resolves with the copies of the first `enough` to answer, or with undefined. */
  async #askOwners(request: Exchange, enough: number): Promise<Exchanged[] | undefined> {
    const { options, replica } = this.deps;
    const nodes = replica.ring.ownersOf(request.key, Infinity);
    const owners = nodes.slice(0, options.n);
    const fallbacks = nodes.slice(options.n);
    const responders = new Set<NodeId>();
    const asked = new Map(owners.map((owner) => [owner, this.#ask(owner, request, fallbacks, responders)]));
    if (request.except === undefined && !rarely('skip a read repair')) void this.#repair(request, asked);
    const quorum = askUntil(
      owners,
      (owner) => asked.get(owner) ?? Promise.resolve(undefined),
      ({ size }) => size >= enough,
    );
    this.#pendingQuorums.add(quorum);
    const answers = await quorum;
    this.#pendingQuorums.delete(quorum);
    if (answers === undefined) return undefined;
    const respondingOwners = owners.filter((owner) => responders.has(owner)).length;
    const counted = request.kind === 'strict' ? respondingOwners : responders.size;
    const needed = request.versions.length > 0 ? options.w : options.r;
    always(counted >= needed, 'a quorum has enough distinct nodes');
    sometimes(respondingOwners === 0, 'a quorum has no owner');
    return [...answers.values()] as Exchanged[];
  }

  /**
   * Asks an owner, and adds the node that responds to `responders`. With sloppy quorums, it then tries the `fallbacks`.
   * All owners share that list, so each fallback stands in for only one of them.
   */
  async #ask(
    owner: NodeId,
    request: Exchange,
    fallbacks: NodeId[],
    responders: Set<NodeId>,
  ): Promise<Exchanged | undefined> {
    const mayHint = request.kind === 'sloppy' && request.versions.length > 0 && fallbacks.length > 1;
    const skipsOwner = mayHint && rarely('take an owner for silent');
    const answer = skipsOwner ? undefined : await this.#exchange(owner, request);
    if (answer !== undefined) responders.add(owner);
    if (answer !== undefined || request.kind === 'strict') return answer;
    for (let fallback = fallbacks.shift(); fallback !== undefined; fallback = fallbacks.shift()) {
      const fallbackAnswer = await this.#exchange(fallback, { ...request, for: owner });
      if (fallbackAnswer === undefined) continue;
      responders.add(fallback);
      return fallbackAnswer;
    }
    return undefined;
  }

  /** A node leaves a large copy out of its first response. A read then asks again, but a write needs no copy. */
  async #exchange(node: NodeId, request: Exchange): Promise<Exchanged | undefined> {
    const timeoutMs = request.kind === 'strict' ? TIMEOUT_MS.strict : TIMEOUT_MS.sloppy;
    const answer = await this.deps.peers.exchange(node, request, timeoutMs);
    const isFirstOfRead = request.versions.length === 0 && request.except === undefined;
    return isFirstOfRead && answer?.more === true ? this.#exchange(node, { ...request, except: {} }) : answer;
  }

  /** Read repair: once all owners have answered or timed out, sends the joined versions to owners that lack some. */
  async #repair(
    request: Exchange,
    asked: ReadonlyMap<NodeId, Promise<Exchanged | undefined>>,
  ): Promise<void> {
    const copies = await Promise.all(asked.values());
    const joined = this.#joined(copies.filter((copy) => copy !== undefined));
    const versions = pieceOf(joined, this.deps.options.pieceBytes);
    for (const [at, owner] of [...asked.keys()].entries()) {
      const copy = copies[at];
      if (copy === undefined || copy.more || without(versions, copy.versions).length === 0) continue;
      void this.deps.peers.exchange(owner, { ...request, kind: 'repair', versions }, TIMEOUT_MS.strict);
    }
  }

  #joined(copies: readonly Exchanged[]): Versions {
    // Most copies are equal, and joining equal copies is fast. So this starts from the first copy and not from [].
    const [first = [], ...others] = copies.map(({ versions }) => versions);
    return others.reduce(joinOf(this.deps.options), first);
  }
}
