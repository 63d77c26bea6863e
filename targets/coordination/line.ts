/**
 * Waiting in line, which all recipes here use ("ZooKeeper Recipes and Solutions", zookeeper.apache.org). A
 * client creates an ephemeral sequential node and lists all nodes of the line. It has the lock when no
 * earlier node blocks it. Until then it watches only the last node that does, so that a deleted node wakes
 * one client and not a herd. A client that dies loses its session and with it its place.
 *
 * The fencing token is the zxid of the change that created the node: it is greater for later places in line.
 *
 * The answer to the creation can be lost, and with it the node's number. So a client finds its node by the
 * name that it chose. That is not enough: a node with this name may belong to the client's previous session
 * and vanish at any moment (Apache Curator, CURATOR-498: "Protected Mode creation can mistake closing
 * session's node causing problems for many recipes such as LeaderLatch"). So the client also checks which
 * session owns the node.
 *
 * A client holds at most one lock, and a request for another gives up its session. Otherwise the session
 * would stay alive for the first lock while the client waits for the second, and two such clients could wait
 * for each other for ever.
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

/** The longest wait in line, and the part of an operation's time that is reserved for leaving the line. */
const WAIT_MS = 2500;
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

function recipeFor(asked: Json): Recipe {
  const kind = isJsonObject(asked) ? asked['mode'] : lock.kind;
  return RECIPES.find((recipe) => recipe.kind === kind) ?? lock;
}

/** Nodes are named `owner-kind-number`, as in the recipes. */
function placeOf(child: ChildStat): Place {
  const [number = '', kind = ''] = child.name.split('-').toReversed();
  return { ...child, kind, number: Number(number) };
}

/** One client's side of the recipes: it waits in line, and holds at most one lock at a time. */
export class Line implements LockService {
  protected readonly session: Session;
  readonly #context: ClientContext;
  #held: Held | undefined;

  constructor(context: ClientContext, session: Session) {
    this.#context = context;
    this.session = session;
  }

  async acquire(key: Json, owner: string, deadline: number, asked: Json): Promise<Asked<Grant>> {
    const recipe = recipeFor(asked);
    const directory = directoryOf(key);
    // The client asks for a lock without having released its last one. It gives up the session, as if it had died, and
    // the old lock ends with that session.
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
    /** True if a node with this name may exist. */
    let entered = false;
    let mine: Place | undefined;
    while (this.#context.now() < until) {
      if (this.session.isOver) this.session.abandon();
      const session = await this.session.open(until);
      if (session.kind !== 'done') return [mine, session.error];
      if (!entered) {
        mine = undefined;
        await this.#enter(directory, name, until);
        entered = true;
      }
      const asked = await this.session.ask('children', { path: directory }, this.#limit(until));
      if (asked.kind !== 'done') continue;
      const line = this.#inOrder(asked.value);
      mine = line.find((place) => place.name.startsWith(name) && this.isOwn(place));
      entered = mine !== undefined;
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

  /** Negative if `a` comes before `b` in line. */
  protected compare(a: Place, b: Place): number {
    return a.number - b.number;
  }

  /** The deadline for a request: `until`, or the end of the session if that is earlier. */
  #limit(until: number): number {
    return Math.min(until, this.session.validUntil);
  }

  async #enter(directory: string, name: string, until: number): Promise<void> {
    const body = {
      path: `${directory}/${name}`,
      data: this.#context.session,
      ephemeral: true,
      sequential: true,
    };
    await this.session.command('create', body, this.#limit(until));
  }

  /** Waits until this node is deleted, or for `WATCH_MS` at most. A node in line never changes in any other way. */
  async #watch(path: string, since: number, until: number): Promise<void> {
    const body = { path, since, waitMs: Math.min(WATCH_MS, Math.max(0, until - this.#context.now())) };
    await this.session.ask('watch', body, this.#limit(until));
  }

  /**
   * Leaves the line. If the deletion is not confirmed, the client gives up its session, so that its node cannot stay in
   * line and block others.
   */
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
