/** The harness's end of the guards: it sets their phase, and reads their reports (protocol.ts). */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../base/attempt.ts';
import { listOpenFiles } from './open-files.ts';
import { FILE_NAMES, type Phase, type WriteReport } from './protocol.ts';
import { type FileRules, judgeChange, toDatabasePath } from './rules.ts';

export interface WatchedProcesses {
  /** The directories that the guards of the processes look at. */
  readonly directories: readonly string[];
  readonly listPids: () => readonly number[];
  /** Default: all processes serve requests. */
  readonly listServingPids?: () => readonly number[];
}

export class FileWatch {
  readonly rules: FileRules;
  readonly #processes: WatchedProcesses;
  /** How many reports of each directory have been taken. */
  readonly #takenCounts = new Map<string, number>();

  constructor(rules: FileRules, processes: WatchedProcesses) {
    this.rules = { ...rules, allowed: [...rules.allowed, ...processes.directories] };
    this.#processes = processes;
  }

  setPhase(name: 'reporting' | 'stopping' | 'none', directories = this.#processes.directories): void {
    const servingPids = this.#processes.listServingPids?.();
    const phase: Phase = { rules: this.rules, stops: name === 'stopping', servingPids };
    for (const directory of directories) {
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
      const lines = readLines(directory, FILE_NAMES.writes);
      const taken = this.#takenCounts.get(directory) ?? 0;
      this.#takenCounts.set(directory, lines.length);
      return lines.slice(taken).map((line) => JSON.parse(line) as WriteReport);
    });
  }

  /** Returns a protected file that is open in code which the preloaded script cannot stop. */
  async findUnguardedFile(): Promise<string | undefined> {
    const { directories, listPids, listServingPids = listPids } = this.#processes;
    const openFiles = await listOpenFiles(listPids());
    const lines = directories.flatMap((directory) => readLines(directory, FILE_NAMES.guarded));
    const guarded = new Set(lines.map((line) => toDatabasePath(JSON.parse(line) as string)));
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
}

/** The text after the last newline is still being written. */
const readLines = (directory: string, name: string): string[] =>
  tryReadFile(join(directory, name)).split('\n').slice(0, -1);
