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
 * Without its second phase, a read could return a value that only one owner has yet, and a later read could ask the
 * other owners and return the previous value.
 *
 * A delete writes null. Its version stays as a tombstone, or an owner that missed it would bring the value back.
 *
 * Every node performs operations for clients, and there is no leader. The price is that a register has no
 * compare-and-set: that needs consensus.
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
import { askUntil } from '../lib/quorum.ts';
import { Configuration } from '../lib/replicated-log/configuration.ts';
import { withinLimits } from '../lib/sizes.ts';
import type { Replica } from './replica.ts';
import { isNewer, newestIn, versionedIn, type Versioned } from './versions.ts';

/** Timeouts of the two phases. The second is longer: once a value may have been stored, the client cannot retry. */
export const PATIENCE = { newestMs: 1000, keepMs: 3000 };
/** The longest delay of a request on the rare path. Meanwhile, only some owners have a new value. */
const LATE_MS = 150;

/** Asks an owner for its newest value, or to keep a value if it has no newer one. */
export type OwnerRequest = JsonObject & { readonly type: 'newest' | 'keep'; readonly key: string };

/** Returns a key's owners, as one group or several. Each phase needs a majority of every group. */
export type Owners = (key: string) => readonly (readonly NodeId[])[];

export class Registers implements RunningNode {
  protected readonly context: NodeContext;
  protected readonly replica: Replica;
  readonly #ownersOf: Owners;
  readonly #calls: Calls;
  readonly #patience: typeof PATIENCE;
  #writes = 0;

  constructor(context: NodeContext, replica: Replica, ownersOf: Owners, patience = PATIENCE) {
    this.#patience = patience;
    this.context = context;
    this.replica = replica;
    this.#ownersOf = ownersOf;
    this.#calls = new Calls(context, (_from, request) => this.answer(request));
  }

  start(): void {
    const written = (key: string, value: Json): Promise<Json> => this.write(key, value).then(() => ({}));
    this.context.clients.serve(
      withinLimits({
        read: async (body) => ({ value: await this.read(keyIn(body)) }),
        write: (body) => written(keyIn(body), valueIn(body)),
        delete: (body) => written(keyIn(body), null),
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
    sometimes(
      found.some((other) => isNewer(newest, other)),
      'owners answer with different versions',
    );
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
   * @param isPointless tells when to stop waiting for answers
   */
  protected async askOwners(
    request: OwnerRequest,
    isPointless = (): boolean => false,
  ): Promise<readonly JsonObject[] | undefined> {
    const groups = this.#ownersOf(request.key).map((owners) => new Configuration(owners));
    const owners = [...new Set(groups.flatMap(({ voters }) => voters))];
    const answers = await askUntil(
      owners,
      (owner) => {
        const ask = (): Promise<JsonObject | undefined> =>
          this.ask(owner, request, this.#patience[`${request.type}Ms`]);
        if (!rarely('ask an owner late')) return ask();
        return pause(this.context.timers, this.context.random.between(0, LATE_MS)).then(ask);
      },
      (given) => isPointless() || groups.every((group) => group.hasQuorum(new Set(given.keys()))),
    );
    if (answers === undefined) return undefined;
    const hasMajority = ({ voters }: Configuration): boolean =>
      2 * voters.filter((owner) => answers.has(owner)).length > voters.length;
    always(groups.every(hasMajority) || isPointless(), 'a phase ends with a majority of the owners');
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

/** The key in a client's request. Any JSON can be a key. */
function keyIn({ key }: Partial<JsonObject>): string {
  if (key === undefined) throw new Refusal('the request body must have a "key"');
  return canonical(key);
}

function valueIn({ value }: Partial<JsonObject>): Json {
  if (value === undefined) throw new Refusal('the request body must have a "value"');
  return value;
}
