/**
 * Records the processes of each run in a small file, so that the next harness can end those that a dead one left
 * behind. Node programs end by themselves when their harness dies, but paused nodes and other programs do not. The file
 * identifies the harness and each node by mark (harness/platform/owner.ts), and nodes also by tag (group.ts).
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { tryParseJson, tryReadFile } from '../../base/attempt.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import { isAlive, ownMark } from '../owner.ts';
import { killGroup, membersOf, type Group } from './group.ts';
import { removeMappedFiles, removeSegments } from './shared-memory.ts';

/** An unfinished record of this age must have been left by a dead process. */
const WRITING_MS_MAX = 60_000;
/** The permission of other users to pass through a directory, without listing it. */
const PASSABLE = 0o011;
const MOUNTS = '/proc/self/mounts';
const NAMESPACE = '/proc/self/ns/pid';

const RECORD = z.object({
  owner: z.string(),
  /** The PID namespace in which the marks are valid. Containers may share the temporary directory. */
  namespace: z.string().optional(),
  startedMs: z.number().optional(),
  nodes: z.record(z.string(), z.string()),
  // A short tag could also match unrelated processes.
  tags: z.record(z.string(), z.string().min(32).optional()).default({}),
});

export class RunMarks {
  readonly file: string;
  readonly #record: z.infer<typeof RECORD> = {
    owner: ownMark(),
    namespace: ownNamespace(),
    startedMs: Date.now(),
    nodes: {},
    tags: {},
  };

  constructor(runId: string) {
    this.file = join(ensureMarksDirectory(), `${runId}.json`);
  }

  set(node: NodeId, { leader, tag }: Group): void {
    this.#record.nodes[node] = leader;
    this.#record.tags[node] = tag;
    this.#write();
  }

  /** Makes a temporary directory that is closed to other users, and is removed with the record and its mounts. */
  privateDirectory(...names: string[]): string {
    this.#write();
    const directory = join(locateFiles(this.file), ...names);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return directory;
  }

  /** Lets other users pass through the directories above a private one, so that its owner can reach it. */
  openPathTo(directory: string): void {
    const temporaryRoot = dirname(dirname(this.file));
    for (let above = dirname(directory); above !== dirname(above); above = dirname(above)) {
      const { mode } = statSync(above);
      const isOurs = above.length > temporaryRoot.length;
      if (isOurs) chmodSync(above, mode | PASSABLE);
      else if ((mode & PASSABLE) === 0)
        throw new UsageError(
          `system.user: other users cannot enter ${above}, which holds the nodes' data; set TMPDIR=/tmp`,
        );
    }
  }

  remove(): void {
    removeRecord(this.file);
  }

  #write(): void {
    // Renamed into place, so that a reader never sees half a record.
    writeFileSync(`${this.file}.new`, JSON.stringify(this.#record), { mode: 0o600 });
    renameSync(`${this.file}.new`, this.file);
  }
}

export function listDeadRuns(): { runId: string; file: string; record: z.infer<typeof RECORD> }[] {
  const directory = ensureMarksDirectory();
  const names = readdirSync(directory).filter((file) => file.endsWith('.json'));
  return names.flatMap((name) => {
    const file = join(directory, name);
    const record = RECORD.safeParse(tryParseJson(tryReadFile(file))).data;
    if (record === undefined || isAlive(record.owner)) return [];
    if (record.namespace !== undefined && record.namespace !== ownNamespace()) return [];
    return [{ runId: basename(name, '.json'), file, record }];
  });
}

/** Ends the nodes of runs whose owner is dead, and removes what they have left; returns one line for each action. */
export function reapMarked(): string[] {
  const actions: string[] = [];
  removeUnfinished(ensureMarksDirectory());
  for (const { runId, file, record } of listDeadRuns()) {
    for (const [node, leader] of Object.entries(record.nodes)) {
      const group = { leader, tag: record.tags[node] };
      for (const path of removeMappedFiles(membersOf(group), record.startedMs ?? Infinity))
        actions.push(`removed leftover shared memory ${path} (${node} of ${runId})`);
      for (const { mark } of killGroup(group))
        actions.push(`killed leftover process ${mark} (${node} of ${runId})`);
    }
    for (const id of removeRecord(file))
      actions.push(`removed leftover shared memory segment ${id} (${runId})`);
    actions.push(`removed the record of run ${runId}, whose splitbrain process has exited`);
  }
  return actions;
}

/** Removes records whose writer died before they were complete. */
function removeUnfinished(directory: string): void {
  for (const name of readdirSync(directory).filter((file) => file.endsWith('.json.new'))) {
    const file = join(directory, name);
    const written = statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
    if (Date.now() - written > WRITING_MS_MAX) rmSync(file, { force: true });
  }
}

export function ownNamespace(): string | undefined {
  return existsSync(NAMESPACE) ? readlinkSync(NAMESPACE) : undefined;
}

function locateFiles(record: string): string {
  return record.replace(/json$/, 'files');
}

/** Detaches the disks of a run (loop-disk.ts). The kernel frees each loop device when its last user has gone. */
function unmountBelow(directory: string): void {
  if (!existsSync(MOUNTS) || !existsSync(directory)) return;
  const prefix = `${realpathSync(directory)}/`;
  const unescaped = (path: string): string =>
    path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
  for (const line of readFileSync(MOUNTS, 'utf8').trim().split('\n')) {
    const path = unescaped(line.split(' ')[1]);
    // Another harness may be removing the same run. If a mount stays, removing its directory reports it.
    if (path.startsWith(prefix)) spawnSync('umount', ['--lazy', path]);
  }
}

/** Returns the ids of the shared memory segments that it has removed too. */
function removeRecord(file: string): string[] {
  const segments = removeSegments(locateFiles(file));
  unmountBelow(locateFiles(file));
  rmSync(locateFiles(file), { recursive: true, force: true, maxRetries: 3 });
  rmSync(file, { force: true });
  return segments;
}

/** One private directory per user, because its records decide which processes get killed. */
function ensureMarksDirectory(): string {
  // The uid is preferred, because `userInfo` throws for a user who is not in `passwd`. Only Windows has no uid.
  const uid = process.geteuid?.();
  const directory = join(tmpdir(), `splitbrain-${uid ?? userInfo().username}`);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (uid !== undefined && statSync(directory).uid !== uid) {
    throw new HarnessError(
      `${directory} belongs to another user: remove it, or set TMPDIR to a directory of your own`,
    );
  }
  return directory;
}
