/**
 * Reads the votes and decisions of each transaction from the nodes' logs. A participant logs `voted`, each process logs
 * `decided`, and the coordinator adds the votes that it received. A participant that restarts logs `recovered` with
 * what it still knows.
 */
import { asList, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { CheckContext, LogEntry } from '../../harness/history/checker.ts';
import type { Transition } from './commitment-grid.ts';

type Decision = 'commit' | 'abort';

export const DECIDED = { commit: 'committed', abort: 'aborted' } as const;

interface Event {
  readonly node: string;
  /** Milliseconds since the epoch, by the node's own clock. */
  readonly time: number;
  readonly what: string;
}

export class Transaction {
  readonly id: number;
  readonly votes = new Map<string, string>();
  readonly decisions = new Map<string, Set<Decision>>();
  /** The coordinator's decision, and the votes that it had received by then. */
  coordinator: { readonly node: string; readonly decision: Decision; readonly votes: JsonObject } | undefined;
  /** Participants that voted yes, restarted, and then did not know the transaction. */
  readonly forgotten = new Set<string>();
  /** What happened, as words for an explanation and as states for a figure. */
  readonly events: Event[] = [];
  readonly transitions: Transition[] = [];

  constructor(id: number) {
    this.id = id;
  }

  decide(node: string, decision: Decision, when: Pick<Transition, 'time' | 'isRecovered'>): void {
    this.transitions.push({ node, state: DECIDED[decision], ...when });
    this.decisions.getOrInsertComputed(node, () => new Set()).add(decision);
  }

  nodesWith(decision: Decision): string[] {
    return [...this.decisions].filter(([, decided]) => decided.has(decision)).map(([node]) => node);
  }

  get isCommitted(): boolean {
    return this.nodesWith('commit').length > 0;
  }
}

/** Returns the transaction with this id, which it creates on first use. */
type Lookup = (id: number) => Transaction;

export function readTransactions(logs: CheckContext['logs']): Transaction[] {
  const byId = new Map<number, Transaction>();
  const transactionOf: Lookup = (id) => byId.getOrInsertComputed(id, () => new Transaction(id));
  for (const [node, log] of Object.entries(logs)) readLog(node, log, transactionOf);
  return [...byId.values()];
}

function readLog(node: string, log: readonly LogEntry[], transactionOf: Lookup): void {
  /** The transactions on which this node has voted yes, and that it has not yet decided. */
  const undecided = new Set<number>();
  for (const entry of log) {
    const { event, time, transaction: id } = entry;
    if (event === 'recovered') readRecovery(node, entry, undecided, transactionOf);
    if (typeof id !== 'number' || event === 'began') continue;
    const transaction = transactionOf(id);
    if (event === 'voted') {
      const vote = entry['vote'] === 'yes' ? 'yes' : 'no';
      transaction.votes.set(node, vote);
      transaction.events.push({ node, time, what: `voted ${vote}` });
      transaction.transitions.push({ node, time, state: vote === 'yes' ? 'prepared' : 'voted no' });
      if (vote === 'yes') undecided.add(id);
    }
    const decision = decisionIn(entry);
    if (decision === undefined) continue;
    transaction.decide(node, decision, { time });
    const why = typeof entry['why'] === 'string' ? ` (${entry['why']})` : '';
    transaction.events.push({ node, time, what: `decided to ${decision}${why}` });
    if (isJsonObject(entry['votes'])) transaction.coordinator = { node, decision, votes: entry['votes'] };
    undecided.delete(id);
  }
}

function readRecovery(node: string, entry: LogEntry, undecided: Set<number>, transactionOf: Lookup): void {
  const { time } = entry;
  const when = { time, isRecovered: true };
  const inDoubt = new Set(numbersIn(entry['inDoubt']));
  // The node can have crashed between writing its vote and logging it.
  for (const id of inDoubt) {
    transactionOf(id).votes.set(node, 'yes');
    transactionOf(id).transitions.push({ node, state: 'prepared', ...when });
  }
  for (const id of numbersIn(entry['committed'])) transactionOf(id).decide(node, 'commit', when);
  for (const id of numbersIn(entry['aborted'])) transactionOf(id).decide(node, 'abort', when);
  // A restarted node must know each transaction on which it voted yes, either as in doubt or as decided.
  for (const id of undecided) {
    const transaction = transactionOf(id);
    transaction.events.push({ node, time, what: 'restarted' });
    if (inDoubt.has(id)) continue;
    if (!transaction.decisions.has(node)) {
      transaction.forgotten.add(node);
      transaction.transitions.push({ node, time, state: 'forgot its vote' });
      transaction.events.push({ node, time, what: 'did not know of its vote' });
    }
    undecided.delete(id);
  }
}

export function numbersIn(value: Json | undefined): number[] {
  return asList(value).filter((item) => typeof item === 'number');
}

function decisionIn({ event, decision }: LogEntry): Decision | undefined {
  return event === 'decided' && (decision === 'commit' || decision === 'abort') ? decision : undefined;
}
