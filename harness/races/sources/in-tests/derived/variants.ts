/**
 * Makes up second requests for a writer, from recorded requests, ids in the database and other users' credentials.
 * Every variant is only a guess, which attempt.ts tries out first, so each list has the likeliest request first.
 *
 * For example, user 21 has sent `DELETE /teams/2/members/22`. `swapActorAndObject` then gives `DELETE
 * /teams/2/members/21`, sent by user 22, so that two owners remove each other.
 */
import type { SqlLog } from '../../../../databases/change.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { type RequestMemory, type UserHeaders, findUser, isAnonymous, sendAs } from './memory.ts';
import { listOtherUsers } from './other-users.ts';
import { type Lookup, type Sample, findLookups, findPeers, toColumnKey } from './sample.ts';
import { type Slot, replaceSlots } from './slots.ts';
import { StoredRows } from './stored-rows.ts';

/** How many values are considered for one id. Only the first few variants get tried anyway. */
const VALUES_PER_ID_MAX = 3;

/** An instance caches the rows that it reads, so create a new instance whenever the data has changed. */
export class Variants {
  readonly #writer: Sample;
  readonly #memory: RequestMemory;
  readonly #rows: StoredRows;

  constructor(writer: Sample, memory: RequestMemory, logsByService: ReadonlyMap<string, SqlLog>) {
    this.#writer = writer;
    this.#memory = memory;
    this.#rows = new StoredRows(writer, logsByService);
  }

  /** Returns the writer with other ids from the same column in this slot. */
  async changeId(slot: Slot): Promise<SentRequest[]> {
    const values = await this.#listOtherValues(slot);
    return values.map((value) => this.#replaceInWriter(slot, value));
  }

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
      const newValues = new Set([...listActorIds(peers), ...(await this.#listOtherValues(slot))]);
      for (const value of newValues)
        for (const user of otherUsers) requests.push(sendAs(this.#replaceInWriter(slot, value), user));
    }
    return requests;
  }

  /** Gives requests from other tests, the most promising first, the ids and the users of the writer's data. */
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
      // A rank is a position in a list, with 0 for the best. Sorting by the sum of the ranks tries the second-best
      // sample, ids and user early, instead of first trying every user with the best sample.
      for (const [mappingRank, ids] of idMappings.entries())
        for (const [userRank, user] of users.entries())
          ranked.push({
            rank: sampleRank + mappingRank + userRank,
            request: sendAs(replaceSlots(request, ids), user),
          });
    }
    return ranked.sort((a, b) => a.rank - b.rank).map(({ request }) => request);
  }

  #replaceInWriter(slot: Slot, value: string): SentRequest {
    return replaceSlots(this.#writer.recorded.request, new Map([[slot, value]]));
  }

  /**
   * Lists ways to give the sample's ids new values. The first mapping has the best value for each id, and each further
   * mapping differs from the first in one id.
   */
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
      for (const [rank, value] of values.slice(1, VALUES_PER_ID_MAX).entries())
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
    const storedValues = await this.#rows.listValues([...writerLookups, ...lookups]);
    const writerValues = writerLookups.map(({ value }) => value);
    const originalValue = storedValues.includes(slot.value) ? [slot.value] : [];
    const ranked = [...new Set([...writerValues, ...originalValue, ...storedValues])];
    // "Remove that other member" must not become "remove myself", so the id of the writer's user then comes last.
    const targetsAnotherUser = listActorIds(findPeers(sample, slot)).length > 0;
    const lastValues = targetsAnotherUser ? listActorIds(writerLookups) : [];
    const comesLast = (value: string): boolean => lastValues.includes(value);
    return [...ranked.filter((value) => !comesLast(value)), ...ranked.filter(comesLast)];
  }

  /** Lists other values for one of the writer's ids, from the columns that really contain that id. */
  async #listOtherValues(slot: Slot): Promise<string[]> {
    const confirmedLookups: Lookup[] = [];
    for (const lookup of findLookups(this.#writer, slot)) {
      const columnValues = await this.#rows.listValues([lookup]);
      if (columnValues.includes(slot.value)) confirmedLookups.push(lookup);
    }
    const values = await this.#rows.listValues(confirmedLookups);
    return values.filter((value) => value !== slot.value).slice(0, VALUES_PER_ID_MAX);
  }

  #listOtherUsers(): Promise<UserHeaders[]> {
    return listOtherUsers(this.#writer, this.#memory, this.#rows);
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
