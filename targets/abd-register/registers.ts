/**
 * Registers that stay available while a minority of their owners is missing (Attiya, Bar-Noy and Dolev, "Sharing Memory
 * Robustly in Message-Passing Systems", JACM 1995; with several writers as by Lynch and Shvartsman, "Robust Emulation
 * of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts", FTCS 1997).
 *
 * Reads and writes both have two phases, and each phase needs a majority of the key's owners. In the first, the owners
 * report their newest value. In the second, they store one: a write stores its own value with a higher version, and a
 * read stores the value that it found. Any two majorities have an owner in common, so every later operation finds this
 * value or a newer one.
 *
 * A delete writes null. Its version stays as a tombstone, or an owner that missed it would bring the value back.
 */
import { canonical, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import {
  Refusal,
  type NodeContext,
  type NodeId,
  type NodeStatus,
  type RunningNode,
} from '../../harness/node/program.ts';
import { Calls, pause } from '../lib/calls.ts';
import { askUntil, type Answers } from '../lib/quorum.ts';
import { Configuration } from '../lib/replicated-log/configuration.ts';
import { withinLimits } from '../lib/sizes.ts';
import type { Replica } from './replica.ts';
import { isNewer, newestIn, versionedIn, type Versioned } from './versions.ts';

/** Timeouts of the two phases. The second is longer: once a value may have been stored, the client cannot retry. */
export const TIMEOUTS = { newestMs: 1000, keepMs: 3000 };
/** `rarely` delays a request by up to this time, during which only some owners have a new value. */
const LATE_MS_MAX = 150;

/** Asks an owner for its newest value, or to keep a value if it has no newer one. */
export type OwnerRequest = JsonObject & { readonly type: 'newest' | 'keep'; readonly key: string };

/** Returns a key's owners, as one group or several. Each phase needs a majority of every group. */
export type Owners = (key: string) => readonly (readonly NodeId[])[];

export class Registers implements RunningNode {
  protected readonly context: NodeContext;
  protected readonly replica: Replica;
  readonly #ownersOf: Owners;
  readonly #calls: Calls;
  readonly #timeouts: typeof TIMEOUTS;
  #writes = 0;

  constructor(context: NodeContext, replica: Replica, ownersOf: Owners, timeouts = TIMEOUTS) {
    this.#timeouts = timeouts;
    this.context = context;
    this.replica = replica;
    this.#ownersOf = ownersOf;
    this.#calls = new Calls(context, (_from, request) => this.answer(request));
  }

  start(): void {
    const serveWrite = (key: string, value: Json): Promise<Json> => this.write(key, value).then(() => ({}));
    this.context.clients.serve(
      withinLimits({
        read: async (body) => ({ value: await this.read(parseKey(body)) }),
        write: (body) => serveWrite(parseKey(body), parseValue(body)),
        delete: (body) => serveWrite(parseKey(body), null),
      }),
    );
  }

  async read(key: string): Promise<Json> {
    const newest = await this.newest(key);
    if (!(await this.writeBack(key, newest))) throw new Refusal('too few owners stored what was read');
    return newest.value;
  }

  async write(key: string, value: Json): Promise<void> {
    const newest = await this.newest(key);
    const write = `${this.context.id}/${this.replica.incarnation}/${++this.#writes}`;
    const versioned = { counter: newest.counter + 1, write, value };
    always(versioned.counter > newest.counter, 'a write gets a version above all that it found');
    always(write !== newest.write, 'each write has a name of its own', { write });
    if (await this.keep(key, versioned)) return;
    sometimes(true, 'a write fails between its phases');
    throw new Error('too few owners have stored the value; it may or may not take effect');
  }

  /** The first phase. */
  protected async newest(key: string): Promise<Versioned> {
    const answers = await this.askOwners({ type: 'newest', key });
    if (answers === undefined) throw new Refusal('too few owners of the key answered');
    const newest = newestIn(answers);
    const found = answers.map(versionedIn).filter((versioned) => versioned !== undefined);
    always(!found.some((other) => isNewer(other, newest)), 'the first phase finds the newest answer');
    const hasOlder = found.some((other) => isNewer(newest, other));
    sometimes(hasOlder, 'owners answer with different versions');
    return newest;
  }

  /** The second phase. Resolves with whether a majority has stored this value or a newer one. */
  protected async keep(key: string, versioned: Versioned): Promise<boolean> {
    return (await this.askOwners({ type: 'keep', key, ...versioned })) !== undefined;
  }

  /** The second phase of a read. */
  protected writeBack(key: string, newest: Versioned): Promise<boolean> {
    return this.keep(key, newest);
  }

  /**
   * Asks all owners of a key. Resolves with the answers of the majorities, or with undefined if too few answer.
   *
   * @param isObsolete returns true once the caller no longer needs the answers
   */
  protected async askOwners(
    request: OwnerRequest,
    isObsolete = (): boolean => false,
  ): Promise<readonly JsonObject[] | undefined> {
    const groups = this.#ownersOf(request.key).map((owners) => new Configuration(owners));
    const owners = [...new Set(groups.flatMap(({ voters }) => voters))];
    const askOwner = (owner: NodeId): Promise<JsonObject | undefined> => {
      const timeoutMs = this.#timeouts[`${request.type}Ms`];
      if (!rarely('ask an owner late')) return this.ask(owner, request, timeoutMs);
      const delayMs = this.context.random.between(0, LATE_MS_MAX);
      return pause(this.context.timers, delayMs).then(() => this.ask(owner, request, timeoutMs));
    };
    const isEnough = (received: Answers): boolean =>
      isObsolete() || groups.every((group) => group.hasQuorum(new Set(received.keys())));
    const answers = await askUntil(owners, askOwner, isEnough);
    if (answers === undefined) return undefined;
    const hasMajority = ({ voters }: Configuration): boolean =>
      2 * voters.filter((owner) => answers.has(owner)).length > voters.length;
    always(groups.every(hasMajority) || isObsolete(), 'a phase ends with a majority of the owners');
    return [...answers.values()];
  }

  protected ask(node: NodeId, request: JsonObject, timeoutMs: number): Promise<JsonObject | undefined> {
    return node === this.context.id ? this.answer(request) : this.#calls.ask(node, request, timeoutMs);
  }

  /** Answers a request as an owner. Resolves with undefined if it is malformed. */
  protected async answer(request: JsonObject): Promise<JsonObject | undefined> {
    const { type, key } = request;
    if (typeof key !== 'string') return undefined;
    if (type === 'newest') return this.replica.get(key);
    const versioned = versionedIn(request);
    if (type !== 'keep' || versioned === undefined) return undefined;
    await this.replica.keepChecked(key, versioned);
    this.context.failPoint('value-kept');
    return {};
  }

  status(): NodeStatus {
    return { keys: this.replica.keys().length };
  }
}

function parseKey({ key }: Partial<JsonObject>): string {
  if (key === undefined) throw new Refusal('the request body must have a "key"');
  return canonical(key);
}

function parseValue({ value }: Partial<JsonObject>): Json {
  if (value === undefined) throw new Refusal('the request body must have a "value"');
  return value;
}
