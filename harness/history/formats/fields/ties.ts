/**
 * Orders a *tie*, a group of entries with the same time. Equal times imply no order between processes, but each process
 * keeps its own order. So invocations are placed as early, and completions as late, as their processes allow.
 *
 * If several processes each end an operation and begin the next in one tie, no list of entries satisfies both rules. A
 * check that follows each client's order then gets that order, and `tiedFrom` marks the completions that precede an
 * invocation only in the list.
 *
 * For any other check, one process keeps its order, and the others continue under new process numbers. That causes no
 * false alarm, but can hide a violation, which a second reading with another `keptProcess` may find. With `all`, the
 * list orders calls that the times do not, so only a pass is reliable.
 */
import type { Draft } from '../../operation.ts';
import type { ProcessNumbers } from '../process-numbers.ts';
import { getOrInsert } from '../../../base/collections.ts';

interface Context {
  /** Must know all clients. */
  readonly numbers: ProcessNumbers;
  readonly needsClients: boolean;
  readonly keptProcess: number | 'all' | undefined;
}

interface Client {
  readonly process: number;
  /** The process under which its operations are listed at present. */
  listedAs: number;
  /** Its other processes that have no open operation. */
  readonly idle: number[];
  /** The first index of the latest tie in which it had a success, which its later entries there must follow. */
  blockedTieStart: number;
  lastInvokeIndex: number;
  lastOkIndex: number;
  /** The index of the last success before its latest invocation. */
  okBeforeInvokeIndex: number;
}

const NONE = -1;
/**
 * The sections of an ordered tie. EARLY has the entries that follow no success of their own client. MIDDLE has each
 * success that its client follows with an invocation, and the entries after it. LATE has all other completions.
 */
const EARLY = 0;
const MIDDLE = 1;
const LATE = 2;

export class Ties {
  /** The processes that lost some of their own order. */
  readonly unordered = new Set<number>();
  readonly #context: Context;
  readonly #clients = new Map<number, Client>();
  /** The entries of the current tie, with their clients and sections. New lists for each tie would cost much time. */
  readonly #tied: Draft[] = [];
  readonly #owners: (Client | undefined)[] = [];
  readonly #sections: number[] = [];

  constructor(context: Context) {
    this.#context = context;
  }

  /** Reorders and renumbers the next entries in place. They are sorted by time, and hold whole ties. */
  arrange(entries: Draft[]): Draft[] {
    for (let from = 0, to = 1; from < entries.length; from = to++) {
      while (to < entries.length && entries[to].time === entries[from].time) to++;
      if (to - from > 1 || this.unordered.size > 0) this.#order(entries, from, to);
    }
    return entries;
  }

  #order(entries: Draft[], from: number, to: number): void {
    const { needsClients, keptProcess } = this.#context;
    const tieStart = entries[from].index;
    const count = to - from;
    const tied = this.#tied;
    const owners = this.#owners;
    const sections = this.#sections;
    // Of the clients that invoke again after a success in this tie, choose the one that keeps its order.
    let keptClient: Client | undefined;
    let hasSeveralContinuing = false;
    for (let at = 0; at < count; at++) {
      tied[at] = entries[from + at];
      const client = (owners[at] = this.#trackClient(tied[at]));
      if (client === undefined || client === keptClient || !continuesIn(tieStart, client)) continue;
      hasSeveralContinuing = keptClient !== undefined;
      if (keptClient === undefined || client.process === keptProcess) keptClient = client;
    }
    for (let at = 0; at < count; at++) {
      const client = owners[at];
      const keepsOrder = needsClients || keptProcess === 'all' || client === keptClient;
      sections[at] = client === undefined ? EARLY : this.#place(tied[at], client, tieStart, keepsOrder);
    }
    // Write the entries back section by section, in their old order within each.
    const marksInvocations = needsClients && hasSeveralContinuing;
    for (let section = EARLY, next = 0; section <= LATE; section++) {
      const sectionStart = tieStart + next;
      for (let at = 0; at < count; at++) {
        if (sections[at] !== section) continue;
        const entry = tied[at];
        const client = owners[at];
        entry.index = tieStart + next;
        entries[from + next++] = entry;
        if (section === MIDDLE && marksInvocations && entry.type === 'invoke') entry.tiedFrom = sectionStart;
        // The client has moved on to another process, so this completion frees the old one.
        if (section === LATE && entry.process !== client?.listedAs)
          client?.idle.push(entry.process as number);
      }
    }
  }

  /** Gives the entry its process, and returns its section in the tie that begins at index `tieStart`. */
  #place(entry: Draft, client: Client, tieStart: number, keepsOrder: boolean): number {
    entry.process = client.listedAs;
    if (entry.index > client.lastInvokeIndex) return LATE;
    if (entry.type === 'invoke') {
      if (client.listedAs !== client.process) entry.ownProcess = client.process;
    } else if (!keepsOrder && continuesIn(tieStart, client)) {
      this.unordered.add(client.process);
      client.listedAs = client.idle.pop() ?? this.#context.numbers.another(client.process);
      return LATE;
    }
    // An operation that did not succeed precedes nothing, wherever its completion stands.
    if (entry.type === 'ok') client.blockedTieStart = tieStart;
    return client.blockedTieStart === tieStart ? MIDDLE : EARLY;
  }

  #trackClient({ process, type, index }: Draft): Client | undefined {
    if (process === 'nemesis') return undefined;
    const client = getOrInsert(this.#clients, process, () => ({
      process,
      listedAs: process,
      idle: [],
      lastInvokeIndex: NONE,
      lastOkIndex: NONE,
      okBeforeInvokeIndex: NONE,
      blockedTieStart: NONE,
    }));
    if (type === 'ok') client.lastOkIndex = index;
    if (type === 'invoke') {
      client.lastInvokeIndex = index;
      client.okBeforeInvokeIndex = client.lastOkIndex;
    }
    return client;
  }
}

/** Whether the client's latest invocation follows a success of its own in the tie that begins at this index. */
function continuesIn(tieStart: number, client: Client): boolean {
  return client.okBeforeInvokeIndex >= tieStart;
}
