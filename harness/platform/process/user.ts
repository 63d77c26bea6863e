/** Lets root run a node as another user. Some servers, such as PostgreSQL, refuse to run as root. */
import { spawnSync } from 'node:child_process';
import { lchownSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

export interface LocalUser {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Resolves `user` or `user:group`, as Docker writes them. Undefined if the harness cannot change its user, or if this
 * machine lacks the user: the name may be meant for an image. A group counts only if it is a number.
 */
export function findLocalUser(names: string | undefined): LocalUser | undefined {
  if (names === undefined || process.geteuid?.() !== 0) return undefined;
  const [user, group = ''] = names.split(':');
  const toNumber = (text: string): number | undefined => (/^\d+$/.test(text) ? Number(text) : undefined);
  const lookUp = (flag: string): number | undefined =>
    toNumber(String(spawnSync('id', [flag, '--', user]).stdout).trim());
  const uid = toNumber(user) ?? lookUp('-u');
  return uid === undefined ? undefined : { uid, gid: toNumber(group) ?? lookUp('-g') ?? uid };
}

/** Makes the user the owner of a directory and of all that is in it. Follows no links. */
export function chownRecursively(directory: string, user: LocalUser): void {
  lchownSync(directory, user.uid, user.gid);
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) chownRecursively(path, user);
    else lchownSync(path, user.uid, user.gid);
  }
}
