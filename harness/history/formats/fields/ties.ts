/**
 * Orders entries that have the same time. Equal times order nothing, but each process keeps its own order. So
 * invocations come as early, and completions as late, as their processes allow.
 *
 * No list of entries can say both if several processes end an operation and begin the next at one time. Then:
 *
 * - A check that follows each client's order gets that order, and `tiedFrom` tells it which completions come before an
 *   invocation only in the list.
 * - Any other check knows only the list. One process keeps its order, and the others continue as further processes.
 *   That causes no false alarm, but can hide a violation, which a reading with another `keptProcess` may show. With
 *   `all`, the list orders calls that the times do not, so only a pass is certain.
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
  listed: number;
  /** Its other processes that have no open operation. */
  readonly idle: number[];
  /** The first index of the tie in which its entries must wait for one of its successes. */
  waitsAt: number;
  /** The indices of its latest invocation and success, and of the last success before that invocation. */
  invoked: number;
  succeeded: number;
  followed: number;
}

const NONE = -1;
const EARLY = 0;
const MIDDLE = 1;
const LATE = 2;

export class Ties {
  /** The processes that lost some of their own order. */
  readonly unordered = new Set<number>();
  readonly #context: Context;
  readonly #clients = new Map<number, Client>();
  /** The entries of the current tie, with their clients and ranks. New lists for each tie would cost much time. */
  readonly #tied: Draft[] = [];
  readonly #owners: (Client | undefined)[] = [];
  readonly #ranks: number[] = [];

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
    const { needsClients, keptProcess = NONE } = this.#context;
    const start = entries[from].index;
    const count = to - from;
    const tied = this.#tied;
    const owners = this.#owners;
    const ranks = this.#ranks;
    /** The client that keeps its order, of those that go on after a success. */
    let kept: Client | undefined;
    let areSeveral = false;
    for (let at = 0; at < count; at++) {
      tied[at] = entries[from + at];
      const client = (owners[at] = this.#see(tied[at]));
      if (client === undefined || client === kept || client.followed < start) continue;
      areSeveral = kept !== undefined;
      if (kept === undefined || client.process === keptProcess) kept = client;
    }
    for (let at = 0; at < count; at++) {
      const client = owners[at];
      ranks[at] =
        client === undefined
          ? EARLY
          : this.#rank(tied[at], client, start, needsClients || keptProcess === 'all' || client === kept);
    }
    for (let rank = EARLY, next = 0; rank <= LATE; rank++) {
      const first = start + next;
      for (let at = 0; at < count; at++) {
        if (ranks[at] !== rank) continue;
        const entry = tied[at];
        const client = owners[at];
        entry.index = start + next;
        entries[from + next++] = entry;
        if (rank === MIDDLE && needsClients && areSeveral && entry.type === 'invoke') entry.tiedFrom = first;
        if (rank === LATE && entry.process !== client?.listed) client?.idle.push(entry.process as number);
      }
    }
  }

  /** Says where the entry belongs in the tie that begins at index `start`, and gives it its process. */
  #rank(entry: Draft, client: Client, start: number, keepsOrder: boolean): number {
    entry.process = client.listed;
    if (entry.index > client.invoked) return LATE;
    if (entry.type === 'invoke') {
      if (client.listed !== client.process) entry.ownProcess = client.process;
    } else if (!keepsOrder && client.followed >= start) {
      this.unordered.add(client.process);
      client.listed = client.idle.pop() ?? this.#context.numbers.another(client.process);
      return LATE;
    }
    // An operation that did not succeed precedes nothing, wherever its completion stands.
    if (entry.type === 'ok') client.waitsAt = start;
    return client.waitsAt === start ? MIDDLE : EARLY;
  }

  #see({ process, type, index }: Draft): Client | undefined {
    if (process === 'nemesis') return undefined;
    const client = getOrInsert(this.#clients, process, () => ({
      process,
      listed: process,
      idle: [],
      invoked: NONE,
      succeeded: NONE,
      followed: NONE,
      waitsAt: NONE,
    }));
    if (type === 'ok') client.succeeded = index;
    if (type === 'invoke') {
      client.invoked = index;
      client.followed = client.succeeded;
    }
    return client;
  }
}
