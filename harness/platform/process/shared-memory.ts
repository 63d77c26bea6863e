/**
 * Shared memory outlives a killed program, and lies in none of the run's directories. Other programs have theirs in the
 * same place, so only what can be traced to the run is removed.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import { type ProcessEntry, listProcesses } from '../process-table.ts';

/** PostgreSQL notes the key and the id of its System V segment in this line, and removes the file with the segment. */
const LOCK = { file: 'postmaster.pid', line: 6 };
/** Enough for `<node>/data/<cluster>/postmaster.pid`. */
const DEPTH_MAX = 4;

/** Removes the segments of the PostgreSQL servers that were killed below this directory, and returns their ids. */
export function removeSegments(directory: string): string[] {
  return findLockFiles(directory, DEPTH_MAX).flatMap((file) => {
    const [, key = '', id = ''] =
      /^\s*(\d+)\s+(\d+)$/.exec(tryReadFile(file).split('\n').at(LOCK.line) ?? '') ?? [];
    if (id === '' || !hasSegment(key, id)) return [];
    return spawnSync('ipcrm', ['-m', id]).status === 0 ? [id] : [];
  });
}

/** Ids are reused, so the key must match too. Linux and macOS list the two in different columns. */
function hasSegment(key: string, id: string): boolean {
  const hex = `0x${BigInt.asUintN(32, BigInt(key)).toString(16).padStart(8, '0')}`;
  const rows = String(spawnSync('ipcs', ['-m']).stdout).split('\n');
  return rows.map((row) => row.split(/\s+/, 3)).some((cells) => cells.includes(hex) && cells[1] === id);
}

function findLockFiles(directory: string, depth: number): string[] {
  return (attempt(() => readdirSync(directory, { withFileTypes: true })) ?? []).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isFile()) return entry.name === LOCK.file ? [path] : [];
    return entry.isDirectory() && depth > 1 ? findLockFiles(path, depth - 1) : [];
  });
}

/**
 * Removes the files in /dev/shm that only these processes have mapped, and returns their paths. The processes must
 * still be alive.
 *
 * @param sinceMs when their run began. An older file is not theirs.
 */
export function removeMappedFiles(owners: readonly ProcessEntry[], sinceMs: number): string[] {
  const mapped = [...new Set(owners.flatMap(listMappedFiles))];
  if (mapped.length === 0) return [];
  const others = listProcesses().filter(({ mark }) => owners.every((owner) => owner.mark !== mark));
  const shared = new Set(others.flatMap(listMappedFiles));
  const isNew = (file: string): boolean => (attempt(() => statSync(file).birthtimeMs) ?? 0) >= sinceMs;
  const removable = mapped.filter((file) => !shared.has(file) && isNew(file));
  for (const file of removable) attempt(() => rmSync(file));
  return removable.filter((file) => !existsSync(file));
}

function listMappedFiles({ pid }: ProcessEntry): string[] {
  return tryReadFile(`/proc/${pid}/maps`).match(/(?<= )\/dev\/shm\/\S+$/gm) ?? [];
}
