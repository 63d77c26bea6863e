/**
 * The state machine of the coordination service: znodes by path, and sessions. It follows ZooKeeper's data model (Hunt
 * and others, "ZooKeeper: Wait-free Coordination for Internet-scale Systems", ATC 2010, sections 2.1 and 2.2). The zxid
 * of a change is the index of its log entry.
 *
 * One guarantee is stronger than ZooKeeper's: clients number the commands of a session, and a duplicate gets the
 * outcome of the first copy. So a client can find out whether its last command took effect.
 *
 * The tree has no clock, because replicas would disagree about the time. A command expires a session instead.
 */
import { equal, textBytes, type Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { answeredBefore, fingerprintOf, type LastCommand } from '../lib/replicated-log/sessions.ts';
import {
  NOTHING,
  type Command,
  type Outcome,
  type Query,
  type StateMachine,
} from '../lib/replicated-log/state-machine.ts';
import {
  ROOT,
  type Change,
  type ChildStat,
  type Stat,
  type TreeCommand,
  type TreeQuery,
  type Update,
} from './requests.ts';

/** Digits of a sequential node's number. As in ZooKeeper, they are padded, so that names sort like numbers. */
const DIGITS = 10;
/** Each node remembers this many changes. A watch that is further behind reports the oldest of them. */
const CHANGES_KEPT = 256;

interface Znode {
  data: Json;
  version: number;
  readonly czxid: number;
  readonly owner: number | null;
  /** Number of sequential nodes created under it. */
  counter: number;
  /** The zxids of its latest changes: its creation, and each time its data was set. */
  changes: number[];
  readonly children: Set<string>;
}

interface Session {
  readonly ttlMs: number;
  last: LastCommand;
  readonly nodes: Set<string>;
}

interface Saved {
  readonly zxid: number;
  readonly nodes: readonly [path: string, node: Omit<Znode, 'children'>][];
  readonly sessions: readonly [id: number, ttlMs: number, last: LastCommand][];
}

const done = (value: Json): Outcome => ({ ok: true, value });
const failed = (error: string): Outcome => ({ ok: false, error });

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));
const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
const sizeOf = (path: string, { data }: Pick<Znode, 'data'>): number => path.length + textBytes(data);

function newNode(zxid: number, data: Json, owner: number | null): Znode {
  return { data, version: 0, czxid: zxid, owner, counter: 0, changes: [zxid], children: new Set() };
}

function newSession(ttlMs: number, last: LastCommand): Session {
  return { ttlMs, last, nodes: new Set() };
}

export class Tree implements StateMachine {
  readonly #nodes = new Map([[ROOT, newNode(0, null, null)]]);
  readonly #sessions = new Map<number, Session>();
  /** Index of the last applied entry. */
  #zxid = 0;
  /** The size of all paths and data. A snapshot is one text, so it has a limit. */
  #bytes = sizeOf(ROOT, { data: null });
  readonly #bytesMax: number;

  constructor(bytesMax = Infinity) {
    this.#bytesMax = bytesMax;
  }

  apply(index: number, given: Command | null): Outcome {
    this.#zxid = index;
    if (given === null) return NOTHING;
    const command = given as TreeCommand;
    switch (command.f) {
      case 'open-session':
        this.#sessions.set(index, newSession(command.ttlMs, { sequence: 0, outcome: NOTHING }));
        return done(index);
      case 'close-session':
      case 'expire-session':
        return this.#endSession(command.session);
      default:
        return this.#updateOnce(command);
    }
  }

  #updateOnce(command: Update): Outcome {
    const session = this.#sessions.get(command.session);
    const fingerprint = fingerprintOf(command);
    const earlier = answeredBefore(session?.last, command.sequence, fingerprint);
    const isRepeated = earlier !== undefined && earlier === session?.last.outcome;
    sometimes(isRepeated, 'the tree recognises a repeated command');
    if (earlier !== undefined) return earlier;
    if (session === undefined) return failed('session-expired');
    always(command.sequence > session.last.sequence, 'the tree applies a command only under a new number');
    const outcome = this.#update(command, session);
    session.last = { sequence: command.sequence, outcome, fingerprint };
    return outcome;
  }

  #update(command: Update, session: Session): Outcome {
    if (command.f !== 'delete' && !this.#hasRoomFor(command)) return failed('store-full');
    switch (command.f) {
      case 'create':
        return this.#create(command, session);
      case 'set':
        return this.#set(command);
      case 'delete':
        return this.#delete(command);
    }
  }

  /** A change that adds no bytes always fits, so that users can make room with it. */
  #hasRoomFor({ f, path, data }: Update & { readonly f: 'create' | 'set' }): boolean {
    const replaced = f === 'set' ? this.#nodes.get(path) : undefined;
    const growth = sizeOf(path, { data }) - (replaced === undefined ? 0 : sizeOf(path, replaced));
    return growth <= 0 || this.#bytes + growth <= this.#bytesMax;
  }

  #create(command: Update & { readonly f: 'create' }, session: Session): Outcome {
    const { path, data, ephemeral, sequential } = command;
    const parent = this.#ensureParent(path);
    if (parent === undefined) return failed('ephemeral-parent');
    const fullPath = sequential ? `${path}${String(parent.counter++).padStart(DIGITS, '0')}` : path;
    if (this.#nodes.has(fullPath)) return failed('node-exists');
    this.#add(fullPath, data, ephemeral ? command.session : null);
    if (ephemeral) session.nodes.add(fullPath);
    return done({ path: fullPath, zxid: this.#zxid });
  }

  /** Returns the parent for a new node, and creates missing ancestors. Undefined if an ancestor is ephemeral. */
  #ensureParent(path: string): Znode | undefined {
    const parent = parentOf(path);
    const found = this.#nodes.get(parent);
    if (found !== undefined) return found.owner === null ? found : undefined;
    return this.#ensureParent(parent) === undefined ? undefined : this.#add(parent, null, null);
  }

  #add(path: string, data: Json, owner: number | null): Znode {
    always(!this.#nodes.has(path), 'a new node replaces no other');
    const parent = this.#nodes.get(parentOf(path));
    always(parent?.owner === null, 'a new node has a parent, which is not ephemeral');
    const node = newNode(this.#zxid, data, owner);
    this.#nodes.set(path, node);
    this.#bytes += sizeOf(path, node);
    parent?.children.add(nameOf(path));
    return node;
  }

  #set({ path, data, version, create }: Update & { readonly f: 'set' }): Outcome {
    const node = this.#nodes.get(path);
    if (node === undefined) {
      if (!create) return failed('no-node');
      if (this.#ensureParent(path) === undefined) return failed('ephemeral-parent');
      this.#add(path, data, null);
      return done({ version: 0, zxid: this.#zxid });
    }
    if (version !== null && version !== node.version) return failed('bad-version');
    this.#bytes += sizeOf(path, { data }) - sizeOf(path, node);
    node.data = data;
    node.version += 1;
    node.changes = [...node.changes, this.#zxid].slice(-CHANGES_KEPT);
    return done({ version: node.version, zxid: this.#zxid });
  }

  #delete({ path, version }: Update & { readonly f: 'delete' }): Outcome {
    const node = this.#nodes.get(path);
    if (node === undefined || path === ROOT) return failed('no-node');
    if (version !== null && version !== node.version) return failed('bad-version');
    if (node.children.size > 0) return failed('not-empty');
    this.#remove(path);
    return done({ zxid: this.#zxid });
  }

  #remove(path: string): void {
    const node = this.#nodes.get(path);
    if (node === undefined) return;
    always(node.children.size === 0, 'a deleted node has no children');
    if (node.owner !== null) this.#sessions.get(node.owner)?.nodes.delete(path);
    this.#bytes -= sizeOf(path, node);
    this.#nodes.delete(path);
    this.#nodes.get(parentOf(path))?.children.delete(nameOf(path));
  }

  #endSession(id: number): Outcome {
    const session = this.#sessions.get(id);
    if (session === undefined) return failed('session-expired');
    const owned = [...session.nodes];
    sometimes(owned.length > 1, 'a session ends with several ephemeral nodes');
    const ownsAll = owned.every((path) => this.#nodes.get(path)?.owner === id);
    always(ownsAll, 'a session takes only its own nodes with it');
    this.sessionEnded(owned);
    this.#sessions.delete(id);
    always(!owned.some((path) => this.#nodes.has(path)), 'ephemeral nodes end with their session');
    return NOTHING;
  }

  protected sessionEnded(nodes: readonly string[]): void {
    for (const path of nodes) this.#remove(path);
  }

  read(given: Query): Outcome {
    const query = given as TreeQuery;
    if (query.f === 'sessions') return done([...this.#sessions].map(([id, { ttlMs }]) => [id, ttlMs]));
    if (query.session !== null && !this.#sessions.has(query.session)) return failed('session-expired');
    switch (query.f) {
      case 'session':
        return NOTHING;
      case 'get':
        return done(this.#stat(query.path));
      case 'children':
        return done(this.#children(query.path));
      case 'change':
        return done(this.#changeSince(query.path, query.since));
    }
  }

  #stat(path: string): Stat | null {
    const node = this.#nodes.get(path);
    if (node === undefined) return null;
    const { data, version, czxid, owner, changes } = node;
    return { data, version, czxid, mzxid: changes.at(-1) ?? czxid, owner };
  }

  #children(path: string): ChildStat[] {
    const names = [...(this.#nodes.get(path)?.children ?? [])].sort();
    return names.flatMap((name) => {
      const child = this.#nodes.get(`${path}/${name}`);
      return child === undefined ? [] : [{ name, czxid: child.czxid, owner: child.owner, data: child.data }];
    });
  }

  /**
   * The first change of this node after `since`, or null if there is none yet. The tree does not remember when a node
   * was deleted, so a deletion reports the latest zxid, which is an upper bound.
   */
  #changeSince(path: string, since: number | null): Change | null {
    const node = this.#nodes.get(path);
    if (node === undefined)
      return since === null ? null : { type: 'deleted', zxid: this.#zxid, version: null };
    const { changes, czxid, version } = node;
    const at = changes.findIndex((zxid) => zxid > (since ?? 0));
    if (at === -1) return null;
    const zxid = changes[at];
    sometimes(at < changes.length - 1, 'a watch is several changes behind');
    const type = zxid === czxid ? 'created' : 'changed';
    return { type, zxid, version: version - (changes.length - 1 - at) };
  }

  /** Checks children, sessions and size against the nodes. It visits all nodes, so only snapshots call it. */
  #checkConsistency(): void {
    const counted = { bytes: 0, children: 0, ephemeral: 0 };
    for (const [path, node] of this.#nodes) {
      counted.bytes += sizeOf(path, node);
      counted.children += node.children.size;
      const isListed = path === ROOT || this.#nodes.get(parentOf(path))?.children.has(nameOf(path)) === true;
      always(isListed, 'a parent lists its child');
      const changesKept = Math.min(node.version + 1, CHANGES_KEPT);
      always(node.changes.length === changesKept, 'each version of a node has its zxid');
      if (node.owner === null) continue;
      counted.ephemeral += 1;
      const isOwned = this.#sessions.get(node.owner)?.nodes.has(path) === true;
      always(isOwned, 'a live session lists its ephemeral node');
    }
    const owned = [...this.#sessions.values()].reduce((sum, { nodes }) => sum + nodes.size, 0);
    const expected = { bytes: this.#bytes, children: this.#nodes.size - 1, ephemeral: owned };
    always(equal(counted, expected), 'the tree counts and lists no node that is gone', counted);
  }

  save(): string {
    this.#checkConsistency();
    const nodes = [...this.#nodes]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([path, { children: _, ...node }]): Saved['nodes'][number] => [path, node]);
    const sessions: Saved['sessions'] = [...this.#sessions].map(([id, { ttlMs, last }]) => [id, ttlMs, last]);
    return JSON.stringify({ zxid: this.#zxid, nodes, sessions } satisfies Saved);
  }

  restore(text: string): void {
    const { zxid, nodes, sessions } = JSON.parse(text) as Saved;
    this.#zxid = zxid;
    this.#bytes = nodes.reduce((sum, [path, node]) => sum + sizeOf(path, node), 0);
    this.#nodes.clear();
    this.#sessions.clear();
    for (const [id, ttlMs, last] of sessions) this.#sessions.set(id, newSession(ttlMs, last));
    // The paths are sorted and a parent's path is a prefix of its child's, so parents come first.
    for (const [path, node] of nodes) {
      this.#nodes.set(path, { ...node, children: new Set() });
      if (path !== ROOT) this.#nodes.get(parentOf(path))?.children.add(nameOf(path));
      if (node.owner !== null) this.#sessions.get(node.owner)?.nodes.add(path);
      sometimes(node.owner !== null, 'a snapshot holds an ephemeral node');
    }
    this.#checkConsistency();
  }
}
