/** The harness's end of the guards: it sets their phase, and reads their reports (protocol.ts). */
import { renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../base/attempt.ts';
import type { GuardedProgram } from '../../cluster/access.ts';
import { socketsOf } from '../../platform/process/socket-table.ts';
import { findChangedPath } from './changed-files.ts';
import { listOpenFiles } from './open-files.ts';
import { FILE_NAMES, type Lines, type Phase, type WriteReport } from './protocol.ts';
import { type FileRules, judgeChange, resolvePath, toDatabasePath } from './rules.ts';

export interface WatchedProcesses {
  /** The directories that the guards of the processes look at. */
  readonly directories: readonly string[];
  readonly listPids: () => readonly number[];
  /** Default: all processes serve requests. */
  readonly listServingPids?: () => readonly number[];
  /** Present if splitbrain has started the application, and no tests run in its processes. */
  readonly programs?: readonly GuardedProgram[];
}

export class FileWatch {
  readonly rules: FileRules;
  readonly #processes: WatchedProcesses;
  /** How many reports of each directory have been taken. */
  readonly #takenCounts = new Map<string, number>();

  constructor(rules: FileRules, processes: WatchedProcesses) {
    const ownFolders = processes.directories.map((directory) => resolvePath(directory));
    this.rules = { ...rules, allowed: [...rules.allowed, ...ownFolders] };
    this.#processes = processes;
  }

  /** Whether every change comes from a request, and none from a test that prepares its files. */
  get hasOnlyRequests(): boolean {
    return this.#processes.programs !== undefined;
  }

  /** @param nodes Default: all processes. */
  setPhase(name: 'reporting' | 'stopping' | 'none', nodes?: readonly string[]): void {
    const servingPids = this.#processes.listServingPids?.();
    const phase: Phase = { rules: this.rules, stops: name === 'stopping', servingPids };
    for (const directory of this.#listDirectories(nodes)) {
      const file = join(directory, FILE_NAMES.phase);
      if (name === 'none') rmSync(file, { force: true });
      else {
        // Renamed into place, so that a guard never reads half of it.
        writeFileSync(`${file}.new`, JSON.stringify(phase));
        renameSync(`${file}.new`, file);
      }
    }
  }

  /** Returns the reports that have come since the last call. */
  takeReports(): WriteReport[] {
    return this.#processes.directories.flatMap((directory) => {
      const lines = readLines(directory, 'writes');
      const taken = this.#takenCounts.get(directory) ?? 0;
      this.#takenCounts.set(directory, lines.length);
      return lines.slice(taken);
    });
  }

  /** Call it right after `setPhase`. The result searches the project for what has changed since then. */
  prepareSearch(): () => string | undefined {
    const sinceMs = statSync(join(this.#processes.directories[0], FILE_NAMES.phase)).ctimeMs;
    return () => findChangedPath({ rules: this.rules, sinceMs, guarded: this.#listGuardedFiles() });
  }

  /** Returns an instance that has a process with sockets but no preloaded script, unless the project may change. */
  async findUnguardedInstance(): Promise<string | undefined> {
    if (this.rules.allowed.includes(this.rules.project)) return undefined;
    for (const { node, directory, isInstance, listPids } of this.#processes.programs ?? []) {
      const loadedPids = readLines(directory, 'loaded');
      const otherPids = isInstance ? listPids().filter((pid) => !loadedPids.includes(pid)) : [];
      if ((await socketsOf(otherPids, true)).length > 0) return node;
    }
    return undefined;
  }

  /** Returns a protected file that is open in code which the preloaded script cannot stop. */
  async findUnguardedFile(): Promise<string | undefined> {
    const { listPids, listServingPids = listPids } = this.#processes;
    const openFiles = await listOpenFiles(listPids());
    const guarded = this.#listGuardedFiles();
    const servingPids = listServingPids();
    return openFiles
      .filter(({ pid, isWriteOnly }) => !isWriteOnly || servingPids.includes(pid))
      .filter(({ path, isWriteOnly }) => {
        const action = isWriteOnly ? 'append' : 'replace';
        return judgeChange({ action, path }, this.rules) === 'forbid';
      })
      .map(({ path }) => toDatabasePath(path))
      .find((path) => !guarded.has(path));
  }

  /** Only programs that splitbrain has started belong to nodes. Without any, a list of nodes selects nothing. */
  #listDirectories(nodes: readonly string[] | undefined): readonly string[] {
    const { programs, directories } = this.#processes;
    if (programs === undefined) return nodes === undefined ? directories : [];
    return programs.filter(({ node }) => nodes?.includes(node) ?? true).map(({ directory }) => directory);
  }

  #listGuardedFiles(): Set<string> {
    const paths = this.#processes.directories.flatMap((directory) => readLines(directory, 'guarded'));
    return new Set(paths.map(toDatabasePath));
  }
}

/** The text after the last newline is still being written. */
function readLines<Name extends keyof Lines>(directory: string, name: Name): Lines[Name][] {
  const lines = tryReadFile(join(directory, FILE_NAMES[name])).split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Lines[Name]);
}
