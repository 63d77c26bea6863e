/**
 * The real resources of a simulated server: its directory, its keeper process (turns/keeper.c), and the messages of
 * turns/turns.h. A turn is one write, one signal and one blocking read, so it fits into one simulated event.
 *
 * The setup costs more than a small run, so later runs reuse a keeper. It exits after some idle time, or just after the
 * harness, and removes its own files.
 */
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, ftruncateSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import { HarnessError } from '../../../base/errors.ts';
import { RunMarks } from '../../../platform/process/marks.ts';
import type { Installation } from '../../../databases/database.ts';
import type { ServerProgram } from '../../system.ts';
import { ENVIRONMENT, assertPreloadable, writeLibrary } from './library.ts';
import { install } from './program.ts';

// These lists and numbers must match turns/turns.h.
const INPUTS = ['nothing', 'dial', 'bytes', 'end', 'reset', 'reap'] as const;
const NOTES = [
  ...(['parked', 'left', 'forked', 'woke', 'logged', 'listens', 'accepted', 'watches', 'sent'] as const),
  ...(['closed', 'started', 'exited', 'died', 'spins', 'blocks', 'gone'] as const),
];
export const INPUT_MAX = 1 << 18;
const TURN_HEAD_BYTES = 48;
const NOTE_HEAD_BYTES = 12;
const WAKE_SIGNAL = 40;
const COMMAND = { start: 's', kill: 'k' };
const IDLE_MS = 10_000;

/** What a process learns as its turn begins. The subject is a connection or a child. */
export interface Input {
  readonly kind: (typeof INPUTS)[number];
  readonly subject?: number;
  readonly bytes?: Buffer;
}

/** Something that happened in a turn. `lost` means that the keeper itself has died. */
export interface Note {
  readonly kind: (typeof NOTES)[number] | 'lost';
  readonly subject: number;
  readonly bytes: Buffer;
}

export interface Moment {
  readonly nowUs: number;
  readonly wallOffsetUs: number;
  readonly seed: number;
}

/** As large as a pipe can be, so that a read never ends inside a note. */
const scratch = Buffer.allocUnsafeSlow(1 << 20);
const turnHead = new Float64Array(scratch.buffer, 0, TURN_HEAD_BYTES / 8);
const idle = new Map<Keeper, NodeJS.Timeout>();

export class Keeper {
  readonly #key: string;
  readonly #marks = new RunMarks(`server-${randomUUID()}`);
  readonly #descriptors = new Set<number>();
  readonly #installation: Installation;
  readonly #commands: number;
  readonly #notes: number;
  readonly #turn: number;
  readonly #log: number;
  #unread = Buffer.alloc(0);
  #unreadAt = 0;
  #logAt = 0;
  #isLost = false;

  /** A keeper with fresh data, which is the caller's until `release`. */
  static acquire(program: ServerProgram, turnLimitMs: number): Keeper {
    const key = JSON.stringify([program, turnLimitMs]);
    const keeper =
      [...idle.keys()].find((candidate) => candidate.#key === key && !candidate.#isLost) ??
      new Keeper(key, program, turnLimitMs);
    clearTimeout(idle.get(keeper));
    idle.delete(keeper);
    try {
      keeper.#installation.data.restore(keeper.#installation.template);
    } catch (error) {
      keeper.#dispose();
      throw error;
    }
    return keeper;
  }

  static dismissIdle(): void {
    for (const keeper of idle.keys()) keeper.#dispose();
  }

  private constructor(key: string, program: ServerProgram, turnLimitMs: number) {
    this.#key = key;
    try {
      const home = this.#marks.privateDirectory();
      writeLibrary(join(home, 'turns.so'));
      const library = this.#open(join(home, 'turns.so'), 'r');
      assertPreloadable(program.executable, library);
      this.#installation = install(program, home);
      const { args, data } = this.#installation;
      const commands = this.#openPipe(join(home, 'commands'));
      const notes = this.#openPipe(join(home, 'notes'));
      this.#commands = commands.writer;
      this.#notes = notes.reader;
      this.#turn = this.#open(join(home, 'turn'), 'w+');
      this.#log = this.#open(join(home, 'log'), 'a+');
      const directory = this.#open(data.path, 'r');
      const markLost = (): boolean => (this.#isLost = true);
      const child = spawn(program.executable, args, {
        cwd: '/',
        detached: true,
        stdio: [commands.reader, this.#log, this.#log, library, directory, notes.writer, this.#turn],
        env: {
          ...ENVIRONMENT,
          LD_BIND_NOW: '1',
          TURNS_USER: data.owner === undefined ? '' : `${data.owner.uid}:${data.owner.gid}`,
          TURNS_LIMIT_MS: String(turnLimitMs),
          TURNS_FILES: home,
          TURNS_RECORD: this.#marks.file,
        },
      });
      child.on('error', markLost).on('exit', markLost).unref();
      this.#close(commands.reader, notes.writer, library, directory);
    } catch (error) {
      this.#dispose();
      throw error;
    }
  }

  /** Starts a server, whose first turn begins at once. `kill` must follow, even if the server exits. */
  start(moment: Moment): void {
    rmSync(join(this.#installation.data.path, 'postmaster.pid'), { force: true });
    ftruncateSync(this.#log);
    this.#logAt = 0;
    this.#writeTurn(moment, { kind: 'nothing' });
    attempt(() => writeSync(this.#commands, COMMAND.start));
  }

  /** Begins a turn. If the process is gone, the next note says so. */
  wake(pid: number, moment: Moment, input: Input): void {
    this.#writeTurn(moment, input);
    this.signal(pid, WAKE_SIGNAL);
  }

  signal(pid: number, signal: number | NodeJS.Signals): void {
    if (!this.#isLost) attempt(() => process.kill(pid, signal));
  }

  readNote(): Note {
    if (this.#unreadAt === this.#unread.length) {
      this.#unread = Buffer.from(scratch.subarray(0, readBlocking(this.#notes)));
      this.#unreadAt = 0;
    }
    const unread = this.#unread;
    if (unread.length === 0) {
      this.#isLost = true;
      return { kind: 'lost', subject: 0, bytes: unread };
    }
    // The head of a note has three 32-bit numbers: its kind, its subject, and the length of its bytes.
    const at = this.#unreadAt;
    this.#unreadAt += NOTE_HEAD_BYTES + unread.readInt32LE(at + 8);
    const bytes = unread.subarray(at + NOTE_HEAD_BYTES, this.#unreadAt);
    return { kind: NOTES[unread.readInt32LE(at)], subject: unread.readInt32LE(at + 4), bytes };
  }

  /** What the server has printed since the last call. */
  readLog(): string {
    const parts: Buffer[] = [];
    for (let size; (size = readSync(this.#log, scratch, { position: this.#logAt })) > 0; this.#logAt += size)
      parts.push(Buffer.from(scratch.subarray(0, size)));
    return Buffer.concat(parts).toString();
  }

  /** Returns when no process of the server is left. */
  kill(): void {
    attempt(() => writeSync(this.#commands, COMMAND.kill));
    while (!['gone', 'lost'].includes(this.readNote().kind));
  }

  release(): void {
    if (this.#isLost) this.#dispose();
    else idle.set(this, setTimeout(() => this.#dispose(), IDLE_MS).unref());
  }

  #writeTurn({ nowUs, wallOffsetUs, seed }: Moment, { kind, subject = 0, bytes }: Input): void {
    const length = bytes?.copy(scratch, TURN_HEAD_BYTES) ?? 0;
    turnHead.set([nowUs, wallOffsetUs, seed, INPUTS.indexOf(kind), subject, length]);
    writeSync(this.#turn, scratch, 0, TURN_HEAD_BYTES + length, 0);
  }

  /** Closing the pipe of commands makes the keeper process exit. */
  #dispose(): void {
    clearTimeout(idle.get(this));
    idle.delete(this);
    this.#marks.remove();
    this.#close(...this.#descriptors);
  }

  /** A named pipe, because Node.js has no blocking read on those that `spawn` makes. */
  #openPipe(path: string): { reader: number; writer: number } {
    const { status, stderr, error } = spawnSync('mkfifo', [path]);
    if (status !== 0) throw new HarnessError(`mkfifo failed: ${error?.message ?? String(stderr).trim()}`);
    // Opening one end would wait for the other.
    const both = this.#open(path, 'r+');
    const ends = { reader: this.#open(path, 'r'), writer: this.#open(path, 'w') };
    this.#close(both);
    return ends;
  }

  #open(path: string, flags: string): number {
    const descriptor = openSync(path, flags);
    this.#descriptors.add(descriptor);
    return descriptor;
  }

  #close(...descriptors: number[]): void {
    for (const descriptor of descriptors) if (this.#descriptors.delete(descriptor)) closeSync(descriptor);
  }
}

/** The signals of a profiler or a debugger interrupt a read. */
function readBlocking(descriptor: number): number {
  for (;;) {
    try {
      return readSync(descriptor, scratch, 0, scratch.length, null);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EINTR') throw error;
    }
  }
}
