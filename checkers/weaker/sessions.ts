/**
 * Session guarantees (Terry, Demers, Petersen, Spreitzer, Theimer and Welch, "Session guarantees for weakly
 * consistent replicated data", PDIS 1994), as defined by Viotti and Vukolić in "Consistency in non-transactional
 * distributed storage systems" (ACM Computing Surveys 49, 2016). There is one version order for all clients, and
 * for each read a set of writes that it saw. The read returns the latest of them. Within a session and for one key:
 *
 *   read your writes      a read sees the writes that the session made before it;
 *   monotonic reads       a read sees what the session's earlier reads saw;
 *   monotonic writes      the session's writes are versions in the order in which it made them;
 *   writes follow reads   a write makes a later version than those that the session's earlier reads saw.
 *
 * Compare-and-set counts as a read and then a write.
 *
 * The check uses only what the responses prove, so it is the weakest reading: a guarantee is broken only if no
 * version order at all keeps it. Each guarantee makes some versions come before others, and a version order exists
 * if and only if these constraints have no cycle. Monotonic writes and writes follow reads, by themselves, put
 * writes in the order in which they began, so reads and writes alone never break them. They can only be
 * incompatible with another guarantee: a reader that sees one session's writes in the wrong order breaks monotonic
 * reads or monotonic writes. So the answer also lists every smallest set of guarantees that cannot hold together.
 *
 * Each key is judged by itself, because Terry's write order binds only writes that do not commute: a session that
 * saw a write to one key need not see an earlier write to another. Real time does not count either, except that no
 * read may return a value whose write began after the read returned.
 */
import { worst, type Examined, type Validity } from '../../harness/history/checker.ts';
import type { Json } from '../../harness/base/json.ts';
import type { History } from '../../harness/history/operation.ts';
import type { OperationEvidence } from '../linearizable/index.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import { bySession, evidenceOf, type ClientCall } from './client-calls.ts';
import { ConstraintGraph, type Constraint } from '../common/constraint-graph.ts';
import { examinedReads, versionedKeys, type Version, type VersionedKey } from './versions.ts';

const GUARANTEES = [
  'read your writes',
  'monotonic reads',
  'monotonic writes',
  'writes follow reads',
] as const;

/** A session guarantee, such as read-your-writes. */
export type Guarantee = (typeof GUARANTEES)[number];

/** Two values of a key that must have been written in this order. */
export interface VersionConstraint {
  /** The value that must be older. */
  readonly before: Json;
  /** The value that must be newer. */
  readonly after: Json;
  /** The guarantee that forces this order. Null if `before` is the initial value, which is always the oldest. */
  readonly guarantee: Guarantee | null;
  /** The operations of one session that show this order. */
  readonly operations: readonly OperationEvidence[];
}

/** Guarantees that cannot hold together on one key. Without any one of them, the others could. */
export interface SessionConflict {
  /** The key on which the guarantees conflict. Null if the history has no keys. */
  readonly key: Json;
  /** A minimal set of guarantees that cannot all hold. */
  readonly guarantees: readonly Guarantee[];
  /** The evidence: a cycle of values in which each value must be older than the next. */
  readonly cycle: readonly VersionConstraint[];
}

/** The session guarantees that a history keeps. */
export interface SessionResult {
  /** Whether all four guarantees hold together, and every value that was read had been written. */
  readonly valid: Validity;
  /** Why some key could not be checked. Null if all keys were checked. */
  readonly why: string | null;
  /** One sentence: what was checked, and the verdict. */
  readonly summary: string;
  /** Counts the operations that could have shown a violation. */
  readonly examined: Examined;
  /** The verdict on each guarantee by itself. */
  readonly guarantees: Readonly<Record<Guarantee, Validity>>;
  /** The sets of guarantees that the history violates, each with its key and evidence. */
  readonly conflicts: readonly SessionConflict[];
  /** The reads of values that no client had begun to write. The check of the guarantees ignores these reads. */
  readonly garbage: readonly OperationEvidence[];
}

interface Reason {
  readonly guarantee: Guarantee | null;
  readonly operations: readonly ClientCall[];
}

/** The versions that a call read and wrote, by number. */
interface Access {
  readonly call: ClientCall;
  read?: number;
  written?: number;
}

/**
 * Walks through one session's accesses to one key and adds the constraints of each guarantee. If a version must
 * come after many others, these are collected in a chain of helper nodes, so that the number of constraints stays
 * linear.
 */
class SessionWalk {
  readonly #graph: ConstraintGraph<Reason>;
  #lastRead: { readonly version: number; readonly call: ClientCall } | undefined;
  /** The helper node that comes after all versions that were read. */
  #allRead: number | undefined;
  readonly #ownWrites: { readonly version: number; readonly call: ClientCall }[] = [];
  /** For each version that the session wrote, its position in `#ownWrites`. */
  readonly #ownPlaces = new Map<number, number>();
  /** For each position in `#ownWrites`, the helper node that comes after all own writes up to it. */
  readonly #allWritten: number[] = [];
  /** Positions of own writes that the session read, each with the last own write before that read. */
  readonly #readBack = new Map<number, number>();
  /** Positions of own writes that are certainly older versions than an earlier own write. */
  readonly #overtaken = new Set<number>();
  /** Whether two own writes must each come before the other. Then no further constraint is needed for a cycle. */
  #hasCycle = false;

  constructor(graph: ConstraintGraph<Reason>) {
    this.#graph = graph;
  }

  step({ call, read, written }: Access): void {
    if (read !== undefined) this.#read(call, read);
    if (written !== undefined) this.#write(call, written);
  }

  #read(call: ClientCall, version: number): void {
    const place = this.#ownPlaces.get(version);
    this.#readYourWrites(call, version, place ?? this.#ownWrites.length);
    if (place !== undefined) this.#readBackOwn(call, version, place);
    if (this.#lastRead !== undefined && this.#lastRead.version !== version) {
      const reason: Reason = { guarantee: 'monotonic reads', operations: [this.#lastRead.call, call] };
      this.#graph.add(this.#lastRead.version, version, reason);
    }
    this.#lastRead = { version, call };
    const reason: Reason = { guarantee: 'writes follow reads', operations: [call] };
    this.#allRead = this.#addHelper(this.#allRead, version, reason);
  }

  /** Puts the session's writes before position `place` in `#ownWrites` before the version that was read. */
  #readYourWrites(call: ClientCall, version: number, place: number): void {
    if (place === 0) return;
    const reason: Reason = { guarantee: 'read your writes', operations: [call] };
    this.#graph.add(this.#allWritten[place - 1], version, reason);
  }

  /**
   * Handles a read of the session's own write at `place`. The session's later writes also come before that version,
   * because they were made before the read. These constraints have no chain of helper nodes, so they are added one by
   * one. Adding stops once two writes must each come before the other, which keeps their number linear.
   */
  #readBackOwn(call: ClientCall, version: number, place: number): void {
    this.#hasCycle ||= this.#overtaken.has(place);
    // An earlier read of this version has already added the constraints up to this position.
    const known = this.#readBack.get(place) ?? place;
    for (let later = known + 1; later < this.#ownWrites.length && !this.#hasCycle; later++) {
      const laterWrite = this.#ownWrites[later];
      const reason: Reason = { guarantee: 'read your writes', operations: [laterWrite.call, call] };
      this.#graph.add(laterWrite.version, version, reason);
      this.#overtaken.add(later);
      this.#hasCycle = this.#readBack.has(later);
    }
    this.#readBack.set(place, this.#ownWrites.length - 1);
  }

  #write(call: ClientCall, version: number): void {
    if (this.#allRead !== undefined) {
      this.#graph.add(this.#allRead, version, { guarantee: 'writes follow reads', operations: [call] });
    }
    const previous = this.#ownWrites.at(-1);
    if (previous !== undefined) {
      const reason: Reason = { guarantee: 'monotonic writes', operations: [previous.call, call] };
      this.#graph.add(previous.version, version, reason);
    }
    const reason: Reason = { guarantee: 'read your writes', operations: [call] };
    this.#allWritten.push(this.#addHelper(this.#allWritten.at(-1), version, reason));
    this.#ownPlaces.set(version, this.#ownWrites.length);
    this.#ownWrites.push({ version, call });
  }

  /** Adds a helper node after the version and after an earlier helper node. */
  #addHelper(earlier: number | undefined, version: number, reason: Reason): number {
    const node = this.#graph.addNode();
    this.#graph.add(version, node, reason);
    if (earlier !== undefined) this.#graph.add(earlier, node, { ...reason, operations: [] });
    return node;
  }
}

function buildConstraints(versions: readonly Version[]): ConstraintGraph<Reason> {
  const graph = new ConstraintGraph<Reason>(versions.length);
  const accesses = new Map<ClientCall, Access>();
  const accessOf = (call: ClientCall): Access => accesses.getOrInsert(call, { call });
  for (const [number, { write, reads }] of versions.entries()) {
    if (write !== undefined) accessOf(write).written = number;
    for (const read of reads) accessOf(read).read = number;
  }
  const initial = versions.findIndex(({ write }) => write === undefined);
  if (initial !== -1) {
    for (const other of versions.keys())
      if (other !== initial) graph.add(initial, other, { guarantee: null, operations: [] });
  }
  const calls = [...accesses.keys()].sort((a, b) => a.invoked - b.invoked);
  for (const session of bySession(calls)) {
    const walk = new SessionWalk(graph);
    for (const call of session) walk.step(accessOf(call));
  }
  return graph;
}

/** All sets of guarantees, the small ones first. */
const SUBSETS: readonly (readonly Guarantee[])[] = Array.from({ length: 2 ** GUARANTEES.length }, (_, bits) =>
  GUARANTEES.filter((_guarantee, place) => (bits >> place) % 2 === 1),
).sort((a, b) => a.length - b.length);

function findConflicts({ key, versions }: VersionedKey): SessionConflict[] {
  const graph = buildConstraints(versions);
  if (graph.cycle() === undefined) return [];
  const conflicts: SessionConflict[] = [];
  for (const guarantees of SUBSETS) {
    const hasConflictingSubset = conflicts.some((smaller) =>
      smaller.guarantees.every((name) => guarantees.includes(name)),
    );
    if (hasConflictingSubset) continue;
    const counts = ({ guarantee }: Reason): boolean => guarantee === null || guarantees.includes(guarantee);
    const cycle = graph.cycle({ counts });
    if (cycle !== undefined) conflicts.push({ key, guarantees, cycle: withoutHelpers(cycle, versions) });
  }
  return conflicts;
}

/** The cycle without helper nodes: a path through them becomes one constraint. */
function withoutHelpers(
  cycle: readonly Constraint<Reason>[],
  versions: readonly Version[],
): VersionConstraint[] {
  const isVersion = (node: number): boolean => node < versions.length;
  const begin = cycle.findIndex(({ before }) => isVersion(before));
  const constraints: VersionConstraint[] = [];
  let from: number | undefined;
  let operations: ClientCall[] = [];
  for (const { before, after, reason } of [...cycle.slice(begin), ...cycle.slice(0, begin)]) {
    from ??= before;
    operations.push(...reason.operations);
    if (!isVersion(after)) continue;
    constraints.push({
      before: versions[from].value,
      after: versions[after].value,
      guarantee: reason.guarantee,
      operations: operations.map(evidenceOf),
    });
    from = undefined;
    operations = [];
  }
  return constraints;
}

/**
 * Checks the session guarantees, for reads, writes and compare-and-set of single keys. A value that was written
 * twice and read makes its key unknown, unless the key is linearizable. So does a compare-and-set that did not match.
 * `init` is the initial value of every key, by default null.
 *
 * @example
 * const { guarantees, conflicts } = checkSessions(history);
 */
export function checkSessions(history: History, { init }: { readonly init?: Json } = {}): SessionResult {
  const keys = versionedKeys(history, { init, cas: true });
  const unknown = keys.find(({ why, miss }) => why !== null || miss !== undefined);
  const conflicts = keys.filter(({ why }) => why === null).flatMap(findConflicts);
  const garbage = keys.flatMap((key) => key.garbage.map(evidenceOf));
  const withoutConflict: Validity = unknown === undefined ? true : 'unknown';
  const brokenAlone = conflicts.flatMap(({ guarantees }) => (guarantees.length === 1 ? guarantees : []));
  const verdictOn = (guarantee: Guarantee): Validity => !brokenAlone.includes(guarantee) && withoutConflict;
  const valid = worst([withoutConflict, conflicts.length === 0 && garbage.length === 0]);
  const result = {
    valid,
    why: unknown === undefined ? null : `key ${show(unknown.key)}: ${explainUnknown(unknown)}`,
    guarantees: {
      'read your writes': verdictOn('read your writes'),
      'monotonic reads': verdictOn('monotonic reads'),
      'monotonic writes': verdictOn('monotonic writes'),
      'writes follow reads': verdictOn('writes follow reads'),
    },
    conflicts,
    garbage,
    examined: examinedReads(keys),
  };
  return { ...result, summary: summaryOf(result, keys.length) };
}

function explainUnknown({ why, miss }: VersionedKey): string {
  if (miss === undefined || why !== null) return why ?? '';
  return (
    `the cas at operation ${miss.invoked} did not match, and it is unknown which value it found; ` +
    'record a read of that value, or record the cas as failed'
  );
}

function summaryOf({ valid, why, conflicts, garbage }: Omit<SessionResult, 'summary'>, keys: number): string {
  if (valid === true) return `All four session guarantees hold together on ${plural(keys, 'key')}.`;
  if (valid === 'unknown') return `The session guarantees could not be checked on every key: ${why ?? ''}.`;
  const conflict = conflicts.at(0);
  const read = garbage.at(0);
  const parts: string[] = [];
  if (read !== undefined) {
    parts.push(`${read.text} (index ${read.invoked}) returned a value that no client had begun to write`);
  }
  if (conflict !== undefined) {
    const circle = conflict.cycle.map(({ before }) => show(before)).join(' before ');
    const end = show(conflict.cycle[0].before);
    const kept = conflict.guarantees.length === 1 ? 'is violated' : 'cannot hold together';
    parts.push(
      `${conflict.guarantees.join(' and ')} ${kept} on key ${show(conflict.key)}, ` +
        `as that requires the impossible order ${circle} before ${end}`,
    );
  }
  return `Session guarantees: ${parts.join('; ')}.`;
}
