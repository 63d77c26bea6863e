/**
 * Turns the nodes' responses to `leads` into the history's entries about terms (history/terms.ts). leader-watch.ts
 * asks the nodes, and asks again where this watch needs that.
 *
 * A server may read its role and its term one after the other, so one response can pair the role of one term with the
 * number of another. Terms only rise between two reads, so two responses in a row with the same term are right.
 */
import { defined } from '../../base/json.ts';
import type { Time } from '../../base/time.ts';
import type { RoleProbe } from '../../cluster/probe.ts';
import type { Operation, ProcessId } from '../../history/operation.ts';
import { isRead } from '../../history/reads.ts';
import type { LeaderTerm } from '../../history/terms.ts';
import type { NodeId } from '../../node/program.ts';

/** Any other operation may be served from a node's own copy, even if it is not a read by its name, such as `poll`. */
// prettier-ignore
const WRITE_FUNCTIONS = new Set([
  'write', 'cas', 'put', 'set', 'add', 'append', 'update', 'upsert', 'create', 'increment', 'txn', 'transfer',
  'enqueue', 'send', 'publish', 'request', 'acquire',
]);

/** The responses in a row in which a node has said that it leads one term. */
interface Tenure {
  readonly value: LeaderTerm;
  /** A node that goes from one term straight to the next may have stepped down, and not yet have changed its role. */
  readonly needsWrite: boolean;
  isRecorded: boolean;
  /** A write that begins from this time on is worth an entry. Infinity if none is. */
  wantsWriteFromNs: number;
  write?: { readonly invoke: Operation; readonly acknowledgedNs: number } | undefined;
}

interface RoleResponse {
  readonly askedNs: number;
  readonly respondedNs: number;
  /** Undefined if the node has returned no term. */
  readonly tenure: Tenure | undefined;
}

export interface TermWatchOptions {
  /** The test's clock. */
  readonly time: Time;
  /** Adds an entry to the history. */
  readonly recordTerm: (node: NodeId, value: LeaderTerm) => void;
  /** Whether the client has sent this invocation to another node than its own, which may then have served it. */
  readonly wasRerouted: (invocation: Operation) => boolean;
}

export class TermWatch {
  readonly #options: TermWatchOptions;
  /** Each node's latest response. */
  readonly #responses = new Map<NodeId, RoleResponse>();
  /** The open writes. */
  readonly #invocations = new Map<ProcessId, Operation>();
  #hasSeenTerm = false;

  constructor(options: TermWatchOptions) {
    this.#options = options;
  }

  get hasSeenTerm(): boolean {
    return this.#hasSeenTerm;
  }

  /** Whether the node's next response can give an entry. */
  needsResponse(node: NodeId): boolean {
    const tenure = this.#responses.get(node)?.tenure;
    if (tenure === undefined) return false;
    return tenure.write !== undefined || !(tenure.isRecorded || tenure.needsWrite);
  }

  /** Takes each entry of the history. Returns whether it is a write after which its node should be asked again. */
  add(entry: Operation): boolean {
    const { process, type, f, node, value } = entry;
    if (!this.#hasSeenTerm || !WRITE_FUNCTIONS.has(f)) return false;
    if (type === 'invoke') {
      if (!isRead(entry)) this.#invocations.set(process, entry);
      return false;
    }
    const invoke = this.#invocations.get(process);
    this.#invocations.delete(process);
    if (invoke === undefined || type !== 'ok' || value === false || node === undefined) return false;
    const tenure = this.#responses.get(node)?.tenure;
    if (tenure === undefined || invoke.time < tenure.wantsWriteFromNs) return false;
    if (this.#options.wasRerouted(invoke)) return false;
    tenure.write ??= { invoke, acknowledgedNs: this.#options.time.now() };
    return true;
  }

  addResponse(node: NodeId, { epoch: term, group }: RoleProbe, askedNs: number): void {
    const previous = this.#responses.get(node);
    // The node may have handled two overlapping requests in either order.
    if (previous !== undefined && askedNs < previous.respondedNs) return;
    const respondedNs = this.#options.time.now();
    let tenure = group === undefined ? undefined : previous?.tenure;
    if (tenure?.value.term === term) this.#confirm(node, tenure, askedNs);
    else if (group !== undefined) {
      const value = { term, group, seenNs: respondedNs, ...defined({ afterNs: previous?.askedNs }) };
      tenure = { value, needsWrite: tenure !== undefined, isRecorded: false, wantsWriteFromNs: respondedNs };
      this.#hasSeenTerm = true;
    }
    this.#responses.set(node, { askedNs, respondedNs, tenure });
  }

  #confirm(node: NodeId, tenure: Tenure, askedNs: number): void {
    const { time: clock, recordTerm } = this.#options;
    const { write, isRecorded } = tenure;
    const rivals = [...this.#responses.values()].flatMap(({ tenure: other }) =>
      other !== tenure && other?.value.group === tenure.value.group ? other : [],
    );
    const value: LeaderTerm = { ...tenure.value, ...(rivals.length > 0 && { hasRival: true }) };
    if (write !== undefined && write.acknowledgedNs <= askedNs) {
      const { index, time } = write.invoke;
      tenure.write = undefined;
      // Another leader may have appeared since the write began, and then a later write is still wanted.
      if (time >= tenure.wantsWriteFromNs) tenure.wantsWriteFromNs = Infinity;
      recordTerm(node, { ...value, write: { index, time } });
    } else if (isRecorded || tenure.needsWrite) return;
    else recordTerm(node, value);
    tenure.isRecorded = true;
    if (isRecorded) return;
    // From now on, a write at another leader of this term contradicts this entry.
    for (const rival of rivals) if (rival.value.term === value.term) rival.wantsWriteFromNs = clock.now();
  }
}
