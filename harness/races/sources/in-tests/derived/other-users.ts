/**
 * Finds the credentials of users other than the sender of a recorded request. Some are known from other requests, and
 * others are guessed: if the sender's token is in `session.token`, the other values there are probably tokens too.
 */
import { interleave } from '../../../../base/collections.ts';
import { listCredentials } from '../../../../base/passwords.ts';
import { toTableKey } from '../../../observation/state.ts';
import { type RequestMemory, type UserHeaders, findUser, takeDistinct } from './memory.ts';
import type { Sample } from './sample.ts';
import type { StoredRows } from './stored-rows.ts';

/** Only the first few candidates get tried anyway. */
const OTHER_USERS_MAX = 3;

export async function listOtherUsers(
  sample: Sample,
  memory: RequestMemory,
  rows: StoredRows,
): Promise<UserHeaders[]> {
  const sender = findUser(sample.recorded.request);
  const guessedUsers = guessUsers(sender, await listTokenGroups(sample, memory, rows));
  // The two sources alternate, because a guess may be wrong, and a known user may belong to an earlier test's data.
  const users = interleave([memory.users, guessedUsers]);
  const toKey = (user: UserHeaders): string => JSON.stringify(user);
  const otherUsers = users.filter((user) => toKey(user) !== toKey(sender));
  return takeDistinct(otherUsers, OTHER_USERS_MAX, toKey);
}

/** Lists the values that may be tokens, grouped by origin: a field of responses, or a column that the request uses. */
async function listTokenGroups(sample: Sample, memory: RequestMemory, rows: StoredRows): Promise<string[][]> {
  const fieldsByName = Map.groupBy(memory.issuedTokens, ([name]) => name);
  const groups = [...fieldsByName.values()].map((fields) => fields.map(([, value]) => value));
  for (const table of takeDistinct(sample.lookups, Infinity, toTableKey))
    groups.push(...(await rows.listColumns(table)));
  return groups;
}

/** For each group that contains the user's token, returns the user's headers with each token of that group. */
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
