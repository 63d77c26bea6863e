/**
 * Turns the nodes' responses to `leads` into the history's entries about terms (history/terms.ts). A term gets one
 * entry when it is confirmed, and another when its leader has acknowledged a write, which proves that it really led.
 *
 * A server may read its role and its term one after the other, so one response can pair the role of one term with the
 * number of another. Terms only rise, so a term is *confirmed* by a second response in a row with the same number.
 */
import { defined } from '../../base/json.ts';
import type { Time } from '../../base/time.ts';
import type { RoleProbe } from '../../cluster/probe.ts';
import type { Operation, ProcessId } from '../../history/operation.ts';
import { isRead } from '../../history/reads.ts';
import type { LeaderTerm } from '../../history/terms.ts';
import type { NodeId } from '../../node/program.ts';

/** Only these operations prove that a node leads. A node may serve any other from its own copy, such as `poll`. */
// prettier-ignore
const WRITE_FUNCTIONS = new Set([
  'write', 'cas', 'put', 'set', 'add', 'append', 'update', 'upsert', 'create', 'increment', 'txn', 'transfer',
  'enqueue', 'send', 'publish', 'request', 'acquire',
]);

/** The responses in a row in which a node has said that it leads one term. */
interface Tenure {
  readonly value: LeaderTerm;
  /**
   * Whether only a write can confirm the term. That holds if the node went straight from one term to the next: it may
   * have stepped down, and not yet have changed its role.
   */
  readonly needsWrite: boolean;
  isRecorded: boolean;
  /** A write that begins from this time on gets an entry. Undefined if the history needs no further write. */
  wantsWriteFromNs: number | undefined;
  /** An acknowledged write that gets its entry when the node's next response shows the same term. */
  write?: { readonly invoke: Operation; readonly acknowledgedNs: number } | undefined;
}

interface RoleResponse {
  readonly askedNs: number;
  readonly respondedNs: number;
  /** Undefined if the node has returned no term. */
  readonly tenure: Tenure | undefined;
}

export interface TermWatchOptions {
  readonly time: Time;
  readonly recordTerm: (node: NodeId, value: LeaderTerm) => void;
  /** Whether the client has sent this invocation to another node than its own, which may then have served it. */
  readonly wasRerouted: (invocation: Operation) => boolean;
}

export class TermWatch {
  readonly #options: TermWatchOptions;
  readonly #latestResponses = new Map<NodeId, RoleResponse>();
  readonly #openWrites = new Map<ProcessId, Operation>();
  #hasSeenTerm = false;

  constructor(options: TermWatchOptions) {
    this.#options = options;
  }

  get hasSeenTerm(): boolean {
    return this.#hasSeenTerm;
  }

  /** Whether the node's next response can give an entry. */
  needsResponse(node: NodeId): boolean {
    const tenure = this.#latestResponses.get(node)?.tenure;
    if (tenure === undefined) return false;
    return tenure.write !== undefined || !(tenure.isRecorded || tenure.needsWrite);
  }

  /** Takes each entry of the history. Returns whether it is a write after which its node should be asked again. */
  add(entry: Operation): boolean {
    const { process, type, f, node, value } = entry;
    if (!this.#hasSeenTerm || !WRITE_FUNCTIONS.has(f)) return false;
    if (type === 'invoke') {
      if (!isRead(entry)) this.#openWrites.set(process, entry);
      return false;
    }
    const invoke = this.#openWrites.get(process);
    this.#openWrites.delete(process);
    // A compare-and-set that returns false has written nothing.
    if (invoke === undefined || type !== 'ok' || value === false || node === undefined) return false;
    const tenure = this.#latestResponses.get(node)?.tenure;
    if (tenure?.wantsWriteFromNs === undefined || invoke.time < tenure.wantsWriteFromNs) return false;
    if (this.#options.wasRerouted(invoke)) return false;
    tenure.write ??= { invoke, acknowledgedNs: this.#options.time.now() };
    return true;
  }

  addResponse(node: NodeId, { epoch: term, group }: RoleProbe, askedNs: number): void {
    const previous = this.#latestResponses.get(node);
    // The node may have handled two overlapping requests in either order.
    if (previous !== undefined && askedNs < previous.respondedNs) return;
    const respondedNs = this.#options.time.now();
    // Only a node that leads a term reports a group.
    let tenure = group === undefined ? undefined : previous?.tenure;
    if (tenure?.value.term === term) this.#confirm(node, tenure, askedNs);
    else if (group !== undefined) {
      const value = { term, group, seenNs: respondedNs, ...defined({ afterNs: previous?.askedNs }) };
      tenure = { value, needsWrite: tenure !== undefined, isRecorded: false, wantsWriteFromNs: respondedNs };
      this.#hasSeenTerm = true;
    }
    this.#latestResponses.set(node, { askedNs, respondedNs, tenure });
  }

  #confirm(node: NodeId, tenure: Tenure, askedNs: number): void {
    const { time: clock, recordTerm } = this.#options;
    const { write, isRecorded } = tenure;
    const rivals = [...this.#latestResponses.values()].flatMap(({ tenure: other }) =>
      other !== tenure && other?.value.group === tenure.value.group ? other : [],
    );
    const value: LeaderTerm = { ...tenure.value, ...(rivals.length > 0 && { hasRival: true }) };
    // The write belongs to this term only if the node was asked after it had acknowledged the write.
    if (write !== undefined && write.acknowledgedNs <= askedNs) {
      const { index, time } = write.invoke;
      tenure.write = undefined;
      // Another leader may have appeared since the write began, and then a later write is still wanted.
      if (time >= (tenure.wantsWriteFromNs ?? Infinity)) tenure.wantsWriteFromNs = undefined;
      recordTerm(node, { ...value, write: { index, time } });
    } else if (isRecorded || tenure.needsWrite) return;
    else recordTerm(node, value);
    tenure.isRecorded = true;
    if (isRecorded) return;
    // From now on, a write at another leader of this term contradicts this entry.
    for (const rival of rivals) if (rival.value.term === value.term) rival.wantsWriteFromNs = clock.now();
  }
}
