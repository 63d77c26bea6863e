/**
 * Makes up requests that no test has sent, to race them against a request that a test did send (the *writer*). They are
 * built from recorded requests, with ids from the database's rows and with the credentials of other users. pairs.ts
 * decides which kind of variant a race needs.
 *
 * For example, the writer is `DELETE /teams/2/members/22`, sent by user 21. `swapActorAndObject` then gives
 * `DELETE /teams/2/members/21`, sent by user 22, so that two owners remove each other.
 *
 * A *slot* is a value in a request (slots.ts), and a *lookup* is a statement's use of a value in a column (sample.ts).
 * Every variant is only a guess, which attempt.ts tries out first. So each list has the likeliest request first.
 */
import { getOrInsert } from '../../../../base/collections.ts';
import type { SqlLog, StoredRow } from '../../../../databases/change.ts';
import { listCredentials } from '../../../../base/passwords.ts';
import { type TableRef, toTableKey } from '../../../observation/state.ts';
import type { SentRequest } from '../../record/exchange.ts';
import {
  type RequestMemory,
  type UserHeaders,
  findUser,
  isAnonymous,
  sendAs,
  takeDistinct,
} from './memory.ts';
import { type Lookup, type Sample, type TableAccess, findLookups, findPeers, toColumnKey } from './sample.ts';
import { type Slot, replaceSlots } from './slots.ts';

/**
 * How many values are considered for one id, and how many other users. Only the first few variants get tried anyway.
 */
const CHOICES_MAX = 3;

/** It caches the rows that it reads, so create a new instance whenever the data has changed. */
export class Variants {
  readonly #writer: Sample;
  readonly #memory: RequestMemory;
  /** Gives access to the rows of each SQL service. */
  readonly #logsByService: ReadonlyMap<string, SqlLog>;
  /** By `toTableKey`: the table's most recently written rows, the latest first. */
  readonly #rowsByTable = new Map<string, Promise<StoredRow[]>>();

  constructor(writer: Sample, memory: RequestMemory, logsByService: ReadonlyMap<string, SqlLog>) {
    this.#writer = writer;
    this.#memory = memory;
    this.#logsByService = logsByService;
  }

  /** Returns the writer with other ids from the same column in this slot. */
  async changeId(slot: Slot): Promise<SentRequest[]> {
    const values = await this.#listOtherValues(slot);
    return values.map((value) => this.#replaceInWriter(slot, value));
  }

  /** Returns the writer as other users would send it. */
  async changeUser(): Promise<SentRequest[]> {
    const users = await this.#listOtherUsers();
    return users.map((user) => sendAs(this.#writer.recorded.request, user));
  }

  /** Returns the writer in the opposite direction: a transfer from B to A, or a removal of the user who removes. */
  async swapActorAndObject(): Promise<SentRequest[]> {
    const { idSlots, recorded } = this.#writer;
    const otherUsers = await this.#listOtherUsers();
    const requests: SentRequest[] = [];
    for (const slot of idSlots) {
      const peers = findPeers(this.#writer, slot);
      if (peers.length === 0) continue;
      // If the request contains both ids, they trade places.
      const peerSlots = idSlots.filter(({ value }) => peers.some((peer) => peer.value === value));
      for (const peerSlot of peerSlots) {
        const swapped = new Map([
          [slot, peerSlot.value],
          [peerSlot, slot.value],
        ]);
        requests.push(replaceSlots(recorded.request, swapped));
      }
      // If the session supplies one of the ids, that id moves into the slot, and another user sends the request.
      const objects = new Set([...listActorIds(peers), ...(await this.#listOtherValues(slot))]);
      for (const object of objects)
        for (const user of otherUsers) requests.push(sendAs(this.#replaceInWriter(slot, object), user));
    }
    return requests;
  }

  /**
   * Adapts requests from other tests to the writer's data, by replacing the ids and the user of their own fixtures.
   *
   * @param samples the requests, the most promising first
   */
  async adapt(samples: readonly Sample[]): Promise<SentRequest[]> {
    const writerUser = findUser(this.#writer.recorded.request);
    const ranked: { rank: number; request: SentRequest }[] = [];
    for (const [sampleRank, sample] of samples.entries()) {
      const { request } = sample.recorded;
      const originalUser = findUser(request);
      const users = isAnonymous(request)
        ? [originalUser]
        : [writerUser, originalUser, ...(await this.#listOtherUsers())];
      const idMappings = await this.#listIdMappings(sample);
      // Adding the ranks lets the first few variants differ in all three respects.
      for (const [mappingRank, ids] of idMappings.entries())
        for (const [userRank, user] of users.entries())
          ranked.push({
            rank: sampleRank + mappingRank + userRank,
            request: sendAs(replaceSlots(request, ids), user),
          });
    }
    return ranked.sort((a, b) => a.rank - b.rank).map(({ request }) => request);
  }

  /** Returns the rows that meet the conditions of a statement, the most recently written row first. */
  async listMatchingRows(access: TableAccess): Promise<StoredRow[]> {
    const rows = await this.#listRows(access);
    return rows.filter((row) => countFailedConditions(row, access) === 0);
  }

  #replaceInWriter(slot: Slot, value: string): SentRequest {
    return replaceSlots(this.#writer.recorded.request, new Map([[slot, value]]));
  }

  /** The first mapping has the best new value for each id of the sample. Each further mapping differs in one id. */
  async #listIdMappings(sample: Sample): Promise<Map<Slot, string>[]> {
    const bestValues = new Map<Slot, string>();
    const alternatives: { rank: number; slot: Slot; value: string }[] = [];
    for (const slot of sample.idSlots) {
      // A transfer from one account to another must not become a transfer to the same account.
      const peerValues = new Set(findPeers(sample, slot).map(({ value }) => value));
      const takenByPeers = [...bestValues]
        .filter(([mappedSlot]) => peerValues.has(mappedSlot.value))
        .map(([, value]) => value);
      const replacements = await this.#listReplacements(sample, slot);
      const values = replacements.filter((value) => !takenByPeers.includes(value));
      bestValues.set(slot, values.at(0) ?? slot.value);
      for (const [rank, value] of values.slice(1, CHOICES_MAX).entries())
        alternatives.push({ rank, slot, value });
    }
    alternatives.sort((a, b) => a.rank - b.rank);
    return [bestValues, ...alternatives.map(({ slot, value }) => new Map([...bestValues, [slot, value]]))];
  }

  /**
   * Lists the values that can replace an id in another test's request. The values that the writer has used in the same
   * column come first, then the id itself if its row still exists, and then the values of other rows.
   */
  async #listReplacements(sample: Sample, slot: Slot): Promise<string[]> {
    const lookups = findLookups(sample, slot);
    const writerLookups = lookups.flatMap((lookup) =>
      this.#writer.lookups.filter((writerLookup) => holdsSameKindOfId(lookup, writerLookup)),
    );
    const storedValues = await this.#listStoredValues([...writerLookups, ...lookups]);
    const ranked = new Set([
      ...writerLookups.map(({ value }) => value),
      ...storedValues.filter((value) => value === slot.value),
      ...storedValues,
    ]);
    // "Remove that other member" must not become "remove myself", so the id of the writer's user then comes last.
    const targetsAnotherUser = listActorIds(findPeers(sample, slot)).length > 0;
    const lastValues = targetsAnotherUser ? listActorIds(writerLookups) : [];
    return [...ranked].sort((a, b) => Number(lastValues.includes(a)) - Number(lastValues.includes(b)));
  }

  /** Lists other values for one of the writer's ids, from the columns that really contain that id. */
  async #listOtherValues(slot: Slot): Promise<string[]> {
    const confirmedLookups: Lookup[] = [];
    for (const lookup of findLookups(this.#writer, slot)) {
      const columnValues = await this.#listStoredValues([lookup]);
      if (columnValues.includes(slot.value)) confirmedLookups.push(lookup);
    }
    const values = await this.#listStoredValues(confirmedLookups);
    return values.filter((value) => value !== slot.value).slice(0, CHOICES_MAX);
  }

  /**
   * Lists the distinct values in the columns of these lookups. Rows that meet the statement's other conditions come
   * first. For `team_id = 2 AND user_id = 22`, the members of team 2 come before all other users.
   */
  async #listStoredValues(lookups: readonly Lookup[]): Promise<string[]> {
    const values: string[] = [];
    for (const lookup of takeDistinct(lookups, Infinity, toColumnKey)) {
      const rows = await this.#listRows(lookup);
      const countFailures = (row: StoredRow): number => countFailedConditions(row, lookup, lookup.column);
      for (const row of rows.toSorted((a, b) => countFailures(a) - countFailures(b)))
        values.push(...readCell(row, lookup.column));
    }
    return [...new Set(values)];
  }

  /** Lists credentials of users other than the writer's: those of other requests, and guessed ones. */
  async #listOtherUsers(): Promise<UserHeaders[]> {
    const writerUser = findUser(this.#writer.recorded.request);
    const guessedUsers = guessUsers(writerUser, await this.#listTokenGroups());
    // The two sources alternate, because a guess may be wrong, and a known user may belong to an earlier test's data.
    const users = interleave(this.#memory.users, guessedUsers);
    // The writer's user goes first, so that its duplicates are dropped, and is then dropped too.
    return takeDistinct([writerUser, ...users], CHOICES_MAX + 1, JSON.stringify).slice(1);
  }

  /** Lists the values that may be tokens, grouped by origin: a field of responses, or a column that the writer uses. */
  async #listTokenGroups(): Promise<string[][]> {
    const fieldsByName = Map.groupBy(this.#memory.issuedTokens, ([name]) => name);
    const groups = [...fieldsByName.values()].map((fields) => fields.map(([, value]) => value));
    for (const table of takeDistinct(this.#writer.lookups, Infinity, toTableKey)) {
      const rows = await this.#listRows(table);
      for (const column of Object.keys(rows.at(0)?.values ?? {}))
        groups.push(rows.flatMap((row) => readCell(row, column.toLowerCase())));
    }
    return groups;
  }

  #listRows(place: TableRef): Promise<StoredRow[]> {
    const { service, table } = place;
    const database = this.#writer.databasesByService.get(service);
    const read = async (): Promise<StoredRow[]> =>
      (await this.#logsByService.get(service)?.listRows(table, database)) ?? [];
    return getOrInsert(this.#rowsByTable, toTableKey(place), read);
  }
}

/** A value that was looked up, but is not in the request, is taken for the id of the user who sends the request. */
function listActorIds(lookups: readonly Lookup[]): string[] {
  return lookups.filter(({ isInRequest }) => !isInRequest).map(({ value }) => value);
}

/** A column such as `team_id` means the same in every table, but `id` does not. */
function holdsSameKindOfId(a: Lookup, b: Lookup): boolean {
  return a.column === 'id' ? toColumnKey(a) === toColumnKey(b) : a.column === b.column;
}

/** If a group contains the user's token, as `session.token` may, its other values are probably other users' tokens. */
function guessUsers(user: UserHeaders, tokenGroups: readonly string[][]): UserHeaders[] {
  const headers = Object.entries(user);
  const credentials = new Set([...headers.flatMap(listCredentials), ...Object.values(user)]);
  return tokenGroups.flatMap((tokens) => {
    const userToken = tokens.find((token) => credentials.has(token));
    if (userToken === undefined) return [];
    // A replacer function keeps a `$` in the token from being read as a pattern.
    return tokens.map((token) =>
      Object.fromEntries(headers.map(([name, value]) => [name, value.replaceAll(userToken, () => token)])),
    );
  });
}

/** Takes items from the two lists in turn, and then the remaining items of the longer list. */
function interleave<Item>(first: readonly Item[], second: readonly Item[]): Item[] {
  const entries = [...first.entries(), ...second.entries()];
  return entries.sort(([indexA], [indexB]) => indexA - indexB).map(([, item]) => item);
}

/**
 * Returns a list with the cell's value as text. It is empty if the row lacks the column, or the value is null or JSON.
 *
 * @param column in lower case, as parsed statements have it
 */
function readCell({ values }: StoredRow, column: string): string[] {
  const cells = Object.entries(values).filter(([name]) => name.toLowerCase() === column);
  return cells.flatMap(([, value]) => (typeof value === 'object' ? [] : String(value)));
}

/** A condition on a column that the row lacks belongs to another table of a join, and does not count as failed. */
function countFailedConditions(row: StoredRow, { picks }: TableAccess, ignoredColumn?: string): number {
  const failed = Object.entries(picks).filter(([column, values]) => {
    if (column === ignoredColumn) return false;
    return readCell(row, column).some((cell) => !values.includes(cell));
  });
  return failed.length;
}
