/**
 * Finds all processes of one node. A signal to the system's process group is not enough: PostgreSQL's children make
 * sessions of their own, and a daemon also leaves its parent. So the first process gets a random tag, which its
 * descendants inherit twice: as an environment variable and as an open file. Few programs lose both. Redis, for
 * example, overwrites its environment, and Python closes the files of its children.
 *
 * A process is never identified by its id alone, because ids are reused.
 */
import { randomUUID } from 'node:crypto';
import { openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { listProcesses, type ProcessEntry } from '../process-table.ts';

export const TAG_VARIABLE = 'SPLITBRAIN_GROUP';

export interface Group {
  /** The mark (owner.ts) of the first process, which began a session of its own. */
  readonly leader: string;
  readonly tag: string | undefined;
}

/** Makes a tag, and opens a deleted file with the tag as its name. The caller closes the descriptor. */
export function newTag(): { tag: string; descriptor: number } {
  const tag = `splitbrain-${randomUUID()}`;
  const descriptor = openSync(join(tmpdir(), tag), 'wx', 0o600);
  rmSync(join(tmpdir(), tag));
  return { tag, descriptor };
}

/** The living processes of a group: its leader, those with its tag, and their children and process groups. */
export function membersOf({ leader, tag }: Group, table = listProcesses()): ProcessEntry[] {
  const children = Map.groupBy(table, ({ parent }) => parent);
  const groups = Map.groupBy(table, ({ group }) => group);
  // Where start times are numbers, processes older than the leader need not be inspected.
  const leaderStart = Number(leader.split('@')[1]);
  const isTagged = (entry: ProcessEntry): boolean =>
    tag !== undefined && !(Number(entry.start) < leaderStart) && entry.carries(tag);
  const members = new Set(table.filter((entry) => entry.mark === leader || isTagged(entry)));
  // The loop also visits the members that it adds.
  for (const { pid, group } of members) {
    for (const other of [...(children.get(pid) ?? []), ...(groups.get(group) ?? [])]) members.add(other);
    groups.delete(group);
  }
  return [...members].filter(({ state }) => state !== 'down');
}

/** Sends SIGKILL to all members, and returns those that got it. */
export function killGroup(group: Group): ProcessEntry[] {
  // All are stopped first, so that none starts a child or reacts to another's death. This repeats until no new one
  // appears.
  const stopped = new Map<string, ProcessEntry>();
  for (let countBefore = -1; countBefore < stopped.size;) {
    countBefore = stopped.size;
    for (const member of membersOf(group)) if (send(member.pid, 'SIGSTOP')) stopped.set(member.mark, member);
  }
  // Children go first: the system wakes a stopped process group whose parent has died.
  return [...stopped.values()].reverse().filter(({ pid }) => send(pid, 'SIGKILL'));
}

/** Returns false if the process is gone, or belongs to another user. A negative id names a process group. */
export function send(pid: number, signal: NodeJS.Signals): boolean {
  return attempt(() => process.kill(pid, signal)) ?? false;
}
