/**
 * Makes requests that no test has sent, from the values in the data and in other requests. Each list has the likeliest
 * request first. They are only guesses: a request counts once it has succeeded alone (search.ts).
 */
import { getOrInsert } from '../../../../base/collections.ts';
import type { SqlLog, StoredRow } from '../../../../databases/change.ts';
import { findIdempotencyKey } from '../../../../databases/http/log.ts';
import { listCredentials } from '../../../../base/passwords.ts';
import { type InTable, nameTable } from '../../../observation/state.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { ID_FIELD } from '../../record/requests.ts';
import { type Memory, type User, findUser, keep, sendAs } from './memory.ts';
import { type Access, type Lookup, type Sample, findLookups, nameColumn } from './sample.ts';
import { type Slot, listSlots, replaceSlots, rewriteSlots } from './slots.ts';

/** Of each slot, and of the other users. */
const CHOICES_MAX = 3;
/** Above the number of times that a request is repeated. */
const SPARE_COUNT = 97;
/** A digit stays a digit, no number begins with 0, and hexadecimal stays hexadecimal. */
const ALPHABETS = ['123456789', '0', 'abcdef', 'ABCDEF', 'ghijklmnopqrstuvwxyz', 'GHIJKLMNOPQRSTUVWXYZ'];

/** For the starting state of one request, the *writer*. Use it only while the data is in that state. */
export class Variants {
  readonly #writer: Sample;
  readonly #memory: Memory;
  readonly #logs: ReadonlyMap<string, SqlLog>;
  readonly #rows = new Map<string, Promise<StoredRow[]>>();

  constructor(writer: Sample, memory: Memory, logs: ReadonlyMap<string, SqlLog>) {
    this.#writer = writer;
    this.#memory = memory;
    this.#logs = logs;
  }

  /** The writer with another id of the same table. */
  async changeId(slot: Slot): Promise<SentRequest[]> {
    const values = await this.#listOtherValues(slot);
    return values.map((value) => replaceSlots(this.#writer.recorded.request, new Map([[slot, value]])));
  }

  async changeUser(): Promise<SentRequest[]> {
    return (await this.#listOtherUsers()).map((user) => sendAs(this.#writer.recorded.request, user));
  }

  /** Two ids of one table trade places, or another user does to the writer's user what the writer does. */
  async swap(): Promise<SentRequest[]> {
    const { ids, recorded } = this.#writer;
    const users = await this.#listOtherUsers();
    const swapped: SentRequest[] = [];
    for (const slot of ids) {
      const peers = listPeers(this.#writer, slot);
      if (peers.length === 0) continue;
      for (const peer of ids.filter(({ value }) => peers.some((lookup) => lookup.value === value))) {
        const values = new Map([slot, peer].map((side, at) => [side, [peer, slot][at].value]));
        swapped.push(replaceSlots(recorded.request, values));
      }
      const actors = peers.flatMap(({ isSent, value }) => (isSent ? [] : value));
      for (const value of new Set([...actors, ...(await this.#listOtherValues(slot))]))
        for (const user of users)
          swapped.push(sendAs(replaceSlots(recorded.request, new Map([[slot, value]])), user));
    }
    return swapped;
  }

  /** Requests of other tests, with the ids and the user of the present data in place of those of their fixtures. */
  async adopt(samples: readonly Sample[]): Promise<SentRequest[]> {
    const ranked: [rank: number, request: SentRequest][] = [];
    for (const [place, sample] of samples.entries()) {
      const { request } = sample.recorded;
      const sender = findUser(request);
      const isAnonymous = Object.keys(sender).length === 0;
      const present = findUser(this.#writer.recorded.request);
      const users = isAnonymous ? [sender] : [present, sender, ...(await this.#listOtherUsers())];
      for (const [distance, values] of (await this.#mapIds(sample)).entries())
        for (const [at, user] of users.entries())
          ranked.push([place + distance + at, sendAs(replaceSlots(request, values), user)]);
    }
    return ranked.sort(([a], [b]) => a - b).map(([, request]) => request);
  }

  /** The latest rows that the statement may have seen. */
  async listCounted(access: Access): Promise<StoredRow[]> {
    return (await this.#listRows(access)).filter((row) => countMisses(row, access) === 0);
  }

  /** The best value for each id, and then the same with the next values for one id. */
  async #mapIds(sample: Sample): Promise<Map<Slot, string>[]> {
    const best = new Map<Slot, string>();
    const further: [rank: number, slot: Slot, value: string][] = [];
    for (const slot of sample.ids) {
      const peers = new Set(listPeers(sample, slot).map(({ value }) => value));
      // A transfer from one account to another must not become a transfer to the same account.
      const taken = [...best].flatMap(([other, value]) => (peers.has(other.value) ? value : []));
      const values = (await this.#listCounterparts(sample, slot)).filter((value) => !taken.includes(value));
      best.set(slot, values.at(0) ?? slot.value);
      for (const [rank, value] of values.slice(1, CHOICES_MAX).entries()) further.push([rank, slot, value]);
    }
    further.sort(([a], [b]) => a - b);
    return [best, ...further.map(([, slot, value]) => new Map([...best, [slot, value]]))];
  }

  /** What the writer has used in the same column, then the id itself if it still exists, and then other rows. */
  async #listCounterparts(sample: Sample, slot: Slot): Promise<string[]> {
    const lookups = findLookups(sample, slot);
    const ofWriter = lookups.flatMap((lookup) => {
      const isOwnKey = lookup.column === 'id';
      return this.#writer.lookups.filter((other) =>
        isOwnKey ? nameColumn(other) === nameColumn(lookup) : other.column === lookup.column,
      );
    });
    const stored = await this.#listValues([...ofWriter, ...lookups]);
    const values = [...ofWriter.map(({ value }) => value), ...stored.filter((value) => value === slot.value)];
    // "Remove that other member" must not become "remove myself".
    const meansAnother = listPeers(sample, slot).some(({ isSent }) => !isSent);
    const actors = meansAnother ? ofWriter.flatMap(({ isSent, value }) => (isSent ? [] : value)) : [];
    return [...new Set([...values, ...stored])].sort((a, b) => +actors.includes(a) - +actors.includes(b));
  }

  async #listOtherValues(slot: Slot): Promise<string[]> {
    const owners: Lookup[] = [];
    for (const lookup of findLookups(this.#writer, slot))
      if ((await this.#listValues([lookup])).includes(slot.value)) owners.push(lookup);
    return (await this.#listValues(owners)).filter((value) => value !== slot.value).slice(0, CHOICES_MAX);
  }

  /** The values in these columns. Rows that fit the statement's other conditions come first, as members of a team. */
  async #listValues(lookups: readonly Lookup[]): Promise<string[]> {
    const values: string[] = [];
    for (const lookup of keep(lookups, Infinity, nameColumn)) {
      const rows = await this.#listRows(lookup);
      const misses = (row: StoredRow): number => countMisses(row, lookup, lookup.column);
      for (const row of rows.toSorted((a, b) => misses(a) - misses(b)))
        values.push(...readCell(row, lookup.column));
    }
    return [...new Set(values)];
  }

  /** The users of other requests, and the writer's headers with other tokens from the same field or column. */
  async #listOtherUsers(): Promise<User[]> {
    const user = findUser(this.#writer.recorded.request);
    const headers = Object.entries(user);
    const replace = (token: string, other: string): User =>
      Object.fromEntries(headers.map(([name, value]) => [name, value.replaceAll(token, () => other)]));
    const { grants, users } = this.#memory;
    const sources = [...Map.groupBy(grants, ([name]) => name).values()].map((fields) =>
      fields.map(([, value]) => value),
    );
    for (const table of keep(this.#writer.lookups, Infinity, nameTable)) {
      const rows = await this.#listRows(table);
      for (const column of Object.keys({ ...rows.at(0)?.values }))
        sources.push(rows.flatMap((row) => readCell(row, column.toLowerCase())));
    }
    const words = new Set([...headers.flatMap(listCredentials), ...Object.values(user)]);
    const guessed = sources.flatMap((tokens) => {
      const token = tokens.find((value) => words.has(value));
      return token === undefined ? [] : tokens.map((other) => replace(token, other));
    });
    // A guess comes from the present data, and the user of another request may be that of an earlier fixture.
    const distinct = keep([user, ...interleave(users, guessed)], CHOICES_MAX + 1, JSON.stringify);
    return distinct.slice(1);
  }

  #listRows(place: InTable): Promise<StoredRow[]> {
    const { service, table } = place;
    const read = async (): Promise<StoredRow[]> =>
      (await this.#logs.get(service)?.listRows(table, this.#writer.databases.get(service))) ?? [];
    return getOrInsert(this.#rows, nameTable(place), read);
  }
}

/** The other values that the request has looked up in the slot's columns. */
export function listPeers(sample: Sample, slot: Slot): Lookup[] {
  const columns = new Set(findLookups(sample, slot).map(nameColumn));
  return sample.lookups.filter((lookup) => lookup.value !== slot.value && columns.has(nameColumn(lookup)));
}

/** The request with other new names, so that no unique column refuses it. Each `count` gives other names. */
export function rename({ recorded, ids }: Sample, count = SPARE_COUNT): SentRequest {
  const looked = new Set(ids.map(({ value }) => value));
  const isName = ({ label, value }: Slot): boolean => ID_FIELD.test(label) && !looked.has(value);
  const names = new Set(
    listSlots(recorded.request)
      .filter(isName)
      .map(({ value }) => value),
  );
  const request = rewriteSlots(recorded.request, ({ value }) =>
    names.has(value) ? respell(value, count) : value,
  );
  return renewKey(request, count);
}

/** With the same idempotency key, two requests would be one operation. */
export function renewKey(request: SentRequest, count = SPARE_COUNT): SentRequest {
  const key = findIdempotencyKey(request.headers);
  const headers = Object.entries(request.headers).map(
    ([name, value]) => [name, value === key ? respell(value, count) : value] as const,
  );
  return { ...request, headers: Object.fromEntries(headers) };
}

/** Keeps the length and the kind of each character, so that an address or a UUID stays valid. */
function respell(text: string, count: number): string {
  let rest = count;
  return text.replaceAll(/[a-zA-Z\d]/g, (character) => {
    const alphabet = ALPHABETS.find((letters) => letters.includes(character)) as string;
    const shifted = alphabet[(alphabet.indexOf(character) + rest) % alphabet.length];
    rest = Math.floor(rest / alphabet.length);
    return shifted;
  });
}

function interleave<Item>(first: readonly Item[], second: readonly Item[]): Item[] {
  const ranked = [first, second].flatMap((items) => [...items.entries()]);
  return ranked.sort(([a], [b]) => a - b).map(([, item]) => item);
}

/** Statements have their columns in lower case. */
function readCell({ values }: StoredRow, column: string): string[] {
  const cells = Object.entries(values).filter(([name]) => name.toLowerCase() === column);
  return cells.flatMap(([, value]) => (typeof value === 'object' ? [] : String(value)));
}

/** The conditions of the statement that the row fails. Those on another table of a join do not count. */
function countMisses(row: StoredRow, { picks }: Access, skipped?: string): number {
  const conditions = Object.entries(picks).filter(([column]) => column !== skipped);
  return conditions.filter(([column, values]) => readCell(row, column).some((cell) => !values.includes(cell)))
    .length;
}
