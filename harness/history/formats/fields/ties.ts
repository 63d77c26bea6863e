/**
 * Orders entries that have the same time. Equal times order nothing, but each process keeps its own order. So
 * invocations come as early, and completions as late, as their processes allow.
 *
 * No list of entries can say both if several processes end an operation and begin the next at one time. Then:
 *
 * - A check that follows each client's order gets that order, and `tiedFrom` tells it which completions come before an
 *   invocation only in the list.
 * - Any other check knows only the list. One process keeps its order, and the others continue as further processes.
 *   That causes no false alarm, but can hide a violation, which a reading with another `keptProcess` may show.
 */
import type { Draft } from '../../operation.ts';
import type { ProcessNumbers } from '../process-numbers.ts';

interface Context {
  /** Must know all clients. */
  readonly numbers: ProcessNumbers;
  readonly needsClients: boolean;
  readonly keptProcess: number | undefined;
}

interface Client {
  readonly process: number;
  /** The process under which its operations are listed at present. */
  listed: number;
  /** Its other processes: those that are free, and those whose operations end with the current tie. */
  readonly idle: number[];
  readonly busy: number[];
  /** The first index of the tie in which its entries must wait for one of its successes. */
  waitsAt: number;
  /** The indices of its latest invocation and success, and of the last success before that invocation. */
  invoked: number;
  succeeded: number;
  followed: number;
}

const NONE = -1;

export class Ties {
  /** The processes that lost some of their own order. */
  readonly unordered = new Set<number>();
  readonly #context: Context;
  readonly #clients = new Map<number, Client>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Reorders and renumbers the next entries in place. They are sorted by time, and no later entry has one of their times. */
  arrange(entries: Draft[]): Draft[] {
    for (let from = 0, to = 1; from < entries.length; from = to++) {
      while (to < entries.length && entries[to].time === entries[from].time) to++;
      if (to - from === 1 && this.unordered.size === 0) continue;
      let { index } = entries[from];
      for (const entry of this.#order(entries.slice(from, to))) {
        entry.index = index++;
        entries[from++] = entry;
      }
    }
    return entries;
  }

  #order(tied: readonly Draft[]): readonly Draft[] {
    const { needsClients } = this.#context;
    const start = tied[0].index;
    const clients = tied.map((entry) => this.#see(entry));
    const kept = this.#choose(clients, start);
    const early: Draft[] = [];
    const middle: Draft[] = [];
    const late: Draft[] = [];
    for (let at = 0; at < tied.length; at++) {
      const entry = tied[at];
      const client = clients[at];
      if (client === undefined) early.push(entry);
      else if (entry.type === 'invoke') {
        entry.process = client.listed;
        if (client.listed !== client.process) entry.ownProcess = client.process;
        (client.waitsAt === start ? middle : early).push(entry);
      } else {
        entry.process = client.listed;
        if (entry.index > client.invoked) late.push(entry);
        else if (needsClients || client === kept || client.followed < start) {
          // An operation that did not succeed precedes nothing, wherever its completion stands.
          if (entry.type === 'ok') client.waitsAt = start;
          (client.waitsAt === start ? middle : early).push(entry);
        } else {
          this.unordered.add(client.process);
          late.push(entry);
          client.busy.push(client.listed);
          client.listed = client.idle.pop() ?? this.#context.numbers.another(client.process);
        }
      }
    }
    for (const client of clients)
      if (client !== undefined && client.busy.length > 0)
        for (const process of client.busy.splice(0)) client.idle.push(process);
    if (needsClients && middle.some(({ process }) => process !== middle[0].process))
      for (const entry of middle) if (entry.type === 'invoke') entry.tiedFrom = start + early.length;
    return early.concat(middle, late);
  }

  #see({ process, type, index }: Draft): Client | undefined {
    if (process === 'nemesis') return undefined;
    let client = this.#clients.get(process);
    if (client === undefined) {
      client = {
        process,
        listed: process,
        idle: [],
        busy: [],
        invoked: NONE,
        succeeded: NONE,
        followed: NONE,
        waitsAt: NONE,
      };
      this.#clients.set(process, client);
    }
    if (type === 'ok') client.succeeded = index;
    if (type === 'invoke') {
      client.invoked = index;
      client.followed = client.succeeded;
    }
    return client;
  }

  /** The client that keeps its order, of those that go on after a success in this tie. */
  #choose(clients: readonly (Client | undefined)[], start: number): Client | undefined {
    const goesOn = (client: Client | undefined): boolean => client !== undefined && client.followed >= start;
    const wanted = this.#clients.get(this.#context.keptProcess ?? NONE);
    return goesOn(wanted) ? wanted : clients.find(goesOn);
  }
}
