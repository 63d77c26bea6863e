/**
 * The client's side of the lock recipes ("ZooKeeper Recipes and Solutions", zookeeper.apache.org). A client creates an
 * ephemeral sequential node and lists all nodes in line. It has the lock when no earlier node blocks it. Until then it
 * watches only the last node that blocks it, so that a deletion wakes one client and not all. The fencing token is the
 * zxid of the node's creation, which is greater for later places in line.
 *
 * The response to the creation can be lost, so a client finds its node by the name that it chose. It also checks which
 * session owns the node, because a node of its previous session can vanish at any moment (Apache Curator, CURATOR-498).
 *
 * A client holds at most one lock, and a request for another gives up its session. Otherwise two clients could each
 * hold one lock and wait forever for the other.
 */
import type { ClientContext } from '../../harness/client/client.ts';
import { canonical, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Asked, Grant, LockService } from '../lib/guarded-resource/lock-service.ts';
import {
  candidate,
  leaderOf,
  lock,
  readLock,
  writeLock,
  type Leader,
  type Place,
  type Recipe,
} from './recipes.ts';
import type { ChildStat } from './requests.ts';
import type { Session } from './session.ts';

const WAIT_MS = 2500;
/** The part of an operation's time that is reserved for leaving the line. */
const LEAVE_MS = 500;
/** A watch is set again after this time. That also keeps the session alive. */
export const WATCH_MS = 250;

const RECIPES: readonly Recipe[] = [lock, readLock, writeLock, candidate];

interface Held {
  readonly directory: string;
  readonly path: string;
  readonly session: number | null;
}

/** The path of the key's own node. All other nodes for this key are its children. */
export function directoryOf(key: Json): string {
  return `/${encodeURIComponent(canonical(key))}`;
}

function recipeFor(request: Json): Recipe {
  const kind = isJsonObject(request) ? request['mode'] : lock.kind;
  return RECIPES.find((recipe) => recipe.kind === kind) ?? lock;
}

/** Nodes are named `owner-kind-number`, as in the recipes. */
function placeOf(child: ChildStat): Place {
  const [number = '', kind = ''] = child.name.split('-').toReversed();
  return { ...child, kind, number: Number(number) };
}

export class Line implements LockService {
  protected readonly session: Session;
  readonly #context: ClientContext;
  #held: Held | undefined;

  constructor(context: ClientContext, session: Session) {
    this.#context = context;
    this.session = session;
  }

  async acquire(key: Json, owner: string, deadline: number, request: Json): Promise<Asked<Grant>> {
    const recipe = recipeFor(request);
    const directory = directoryOf(key);
    // The client has not released its last lock. Giving up the session ends that lock too.
    if (this.#held?.session === this.session.id) this.session.abandon();
    const until = Math.min(this.#context.now() + WAIT_MS, deadline - LEAVE_MS);
    const [mine, error] = await this.#waitInLine(directory, `${owner}-${recipe.kind}-`, recipe, until);
    if (mine === undefined || error !== undefined) {
      await this.#leave(directory, mine, deadline);
      return { kind: 'refused', error: error ?? 'held' };
    }
    this.#held = { directory, path: `${directory}/${mine.name}`, session: this.session.id };
    const { validUntil } = this.session;
    const grant = { owner, token: mine.czxid, validUntil };
    return { kind: 'done', value: recipe.mode === undefined ? grant : { ...grant, mode: recipe.mode } };
  }

  /** Waits in line. Returns the client's place, and an error if the client did not get the lock. */
  async #waitInLine(
    directory: string,
    name: string,
    recipe: Recipe,
    until: number,
  ): Promise<[mine: Place | undefined, error?: string]> {
    let mayBeInLine = false;
    let mine: Place | undefined;
    while (this.#context.now() < until) {
      if (this.session.isOver) this.session.abandon();
      const session = await this.session.open(until);
      if (session.kind !== 'done') return [mine, session.error];
      if (!mayBeInLine) {
        mine = undefined;
        await this.#enter(directory, name, until);
        mayBeInLine = true;
      }
      const asked = await this.session.ask('children', { path: directory }, this.#requestDeadline(until));
      if (asked.kind !== 'done') continue;
      const line = this.#inOrder(asked.value);
      mine = line.find((place) => place.name.startsWith(name) && this.isOwn(place));
      mayBeInLine = mine !== undefined;
      if (mine === undefined) continue;
      const blocker = recipe.blocker(line.slice(0, line.indexOf(mine)));
      if (blocker === undefined) return [mine];
      await this.#watch(`${directory}/${blocker.name}`, blocker.czxid, until);
    }
    return [mine, 'held'];
  }

  protected isOwn({ owner }: Place): boolean {
    return owner === this.session.id;
  }

  /** The leader in the election of this key. The query needs no session. */
  async leader(key: Json, deadline: number): Promise<Asked<Leader>> {
    const asked = await this.session.look('children', { path: directoryOf(key) }, deadline);
    return asked.kind === 'done' ? { kind: 'done', value: leaderOf(this.#inOrder(asked.value)) } : asked;
  }

  #inOrder(children: Json): Place[] {
    return (children as ChildStat[]).map(placeOf).sort((a, b) => this.compare(a, b));
  }

  protected compare(a: Place, b: Place): number {
    return a.number - b.number;
  }

  /** A request must not outlast the session. */
  #requestDeadline(until: number): number {
    return Math.min(until, this.session.validUntil);
  }

  async #enter(directory: string, name: string, until: number): Promise<void> {
    const path = `${directory}/${name}`;
    const body = { path, data: this.#context.session, ephemeral: true, sequential: true };
    await this.session.command('create', body, this.#requestDeadline(until));
  }

  /** Waits until this node is deleted, or for `WATCH_MS` at most. A node in line never changes in any other way. */
  async #watch(path: string, since: number, until: number): Promise<void> {
    const body = { path, since, waitMs: Math.min(WATCH_MS, Math.max(0, until - this.#context.now())) };
    await this.session.ask('watch', body, this.#requestDeadline(until));
  }

  /** If the deletion is not confirmed, the client gives up its session, so that its node cannot block others. */
  async #leave(directory: string, mine: Place | undefined, deadline: number): Promise<void> {
    if (mine !== undefined && this.isOwn(mine)) {
      const left = await this.#remove(`${directory}/${mine.name}`, deadline);
      if (left.kind === 'done') return;
    }
    this.session.abandon();
  }

  #remove(path: string, deadline: number): Promise<Asked<Json>> {
    return this.session.command('delete', { path, version: null }, deadline);
  }

  async renew(key: Json, grant: Grant, deadline: number): Promise<Asked<Grant>> {
    if (this.#heldNow(key) === undefined) return { kind: 'refused', error: 'not-held' };
    const asked = await this.session.ask('touch', {}, deadline);
    if (asked.kind === 'done')
      return { kind: 'done', value: { ...grant, validUntil: this.session.validUntil } };
    // Without an answer the session is not extended, so the client must not rely on more time.
    return { kind: 'refused', error: asked.error };
  }

  async release(key: Json, _grant: Grant, deadline: number): Promise<Asked<null>> {
    const held = this.#heldNow(key);
    if (held === undefined) return { kind: 'refused', error: 'not-held' };
    this.#held = undefined;
    const asked = await this.#remove(held.path, deadline);
    if (asked.kind === 'done') return { kind: 'done', value: null };
    this.session.abandon();
    return asked;
  }

  /** The lock that this client holds for the key, unless the session in which it acquired it is over. */
  #heldNow(key: Json): Held | undefined {
    const held = this.#held;
    return held?.directory === directoryOf(key) && held.session === this.session.id ? held : undefined;
  }
}
