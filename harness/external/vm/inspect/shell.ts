/**
 * Connects a shell in a stopped guest to this process: through a terminal of the guest if the input is a terminal, and
 * otherwise through pipes. The guest skips idle time, so this file waits in its place, and `sleep 1` takes a second.
 */
import type { Readable, Writable } from 'node:stream';
import { ReadStream, WriteStream } from 'node:tty';
import { HarnessError, UsageError } from '../../../base/errors.ts';
import { quoted } from '../../../base/shell.ts';
import { Bell, sleep } from '../../../base/time.ts';
import type { NodeId } from '../../../node/program.ts';
import type { GuestFiles } from '../guest/files.ts';
import type { Guest } from '../guest/guest.ts';
import { EPOLL, NO_HANG, OPEN, packInts } from '../guest/linux.ts';
import type { GuestSyncs } from '../guest/syncs.ts';
import { ATTRIBUTES } from '../process.ts';
import { REQUESTS, SETUP, enterNode, locateResponse } from './scripts.ts';

/**
 * How long the guest runs at a time. A busy guest needs ten times as much real time, and cannot be interrupted
 * meanwhile. An idle guest costs CPU time for each slice, so it gets longer ones.
 */
const SLICE_MS = { busy: 20, idle: 200 };
const INPUT_BYTES = 4096;
/** Of a line that is held back until it is whole. */
const HELD_BYTES_MAX = 65_536;
const BUFFERED_BYTES_MAX = 131_072;
const READ_WRITE = 2;
const NOT_CONTROLLING = 0o400;
/** In `struct pollfd` */
const READY_EVENTS_OFFSET = 6;
const TERMINAL = { unlock: 0x4004_5431, setSize: 0x5414, path: '/dev/pts/0' };

export interface ShellStreams {
  readonly stdin: Readable;
  readonly stdout: Writable;
  readonly stderr: Writable;
}

interface Shell {
  readonly guest: Guest;
  readonly files: GuestFiles;
  /** The shell inherits the filter that holds each sync. */
  readonly syncs: GuestSyncs;
  readonly node: NodeId;
  readonly streams: ShellStreams;
  readonly signal: AbortSignal;
  /** Returns the output of `stacks` or `packets`, or throws a UsageError. */
  readonly respond: (node: NodeId, words: string[]) => string;
}

/** The agent's ends of the shell's files. */
interface Wiring {
  readonly input: number;
  readonly outputs: readonly Output[];
  /** Gives the shell the other ends. */
  readonly redirections: string;
}

export async function runShell(shell: Shell): Promise<void> {
  const { guest, node, streams } = shell;
  const status = packInts(0);
  guest.call('wait4', startScript(guest, SETUP), status, 0);
  if (status.readInt32LE() !== 0) throw new HarnessError('cannot prepare a shell in the guest');
  using cleanups = new DisposableStack();
  const { stdin } = streams;
  const wiring = stdin instanceof ReadStream ? wireTerminal(shell, stdin, cleanups) : wirePipes(shell);
  const pid = startScript(guest, `exec ${wiring.redirections}; exec ${enterNode(node)}`);
  await relay(shell, wiring, pid, cleanups);
}

function startScript(guest: Guest, script: string): number {
  const pid = packInts(0);
  const words = ['sh', '-c', `export TERM=${quoted(process.env['TERM'] ?? 'dumb')}; ${script}`];
  guest.call('posix_spawn', pid, '/bin/busybox', 0, ATTRIBUTES, words, []);
  return pid.readInt32LE();
}

/** The guest's terminal edits the lines, and turns Ctrl-C into a signal. */
function wireTerminal(
  { guest, files, streams }: Shell,
  stdin: ReadStream,
  cleanups: DisposableStack,
): Wiring {
  const { stdout } = streams;
  const master = files.open('/dev/pts/ptmx', READ_WRITE | OPEN.nonblock);
  guest.call('ioctl', master, TERMINAL.unlock, packInts(0));
  // A terminal that all have closed is always ready, so the agent would never wait, and the shell could not exit.
  files.open(TERMINAL.path, NOT_CONTROLLING);
  const resize = (): void => {
    if (stdout instanceof WriteStream)
      guest.tryCall('ioctl', master, TERMINAL.setSize, packInts(stdout.rows | (stdout.columns << 16), 0));
  };
  resize();
  stdout.on('resize', resize);
  stdin.setRawMode(true);
  cleanups.defer(() => {
    stdout.off('resize', resize);
    stdin.setRawMode(false);
  });
  const redirections = `<> ${TERMINAL.path} >&0 2>&0`;
  return { input: master, outputs: [new Output(guest, master, stdout)], redirections };
}

/** The shell opens its ends anew, so they block although the agent's do not. */
function wirePipes({ guest, streams }: Shell): Wiring {
  const createPipe = (): { read: number; write: number } => {
    const ends = packInts(0, 0);
    guest.call('pipe', ends, OPEN.cloexec | OPEN.nonblock);
    return { read: ends.readInt32LE(0), write: ends.readInt32LE(Int32Array.BYTES_PER_ELEMENT) };
  };
  const input = createPipe();
  const output = createPipe();
  const error = createPipe();
  return {
    input: input.write,
    outputs: [new Output(guest, output.read, streams.stdout), new Output(guest, error.read, streams.stderr)],
    redirections: `< /proc/1/fd/${input.read} > /proc/1/fd/${output.write} 2> /proc/1/fd/${error.write}`,
  };
}

async function relay(shell: Shell, wiring: Wiring, pid: number, cleanups: DisposableStack): Promise<void> {
  const { guest, files, syncs, streams, signal } = shell;
  const { outputs } = wiring;
  const input = cleanups.use(new Input(guest, wiring.input, streams.stdin));
  const requests = files.open(REQUESTS, READ_WRITE | OPEN.nonblock);
  const watched = [syncs.listener, requests, ...outputs.map(({ file }) => file)];
  const polled = packInts(...watched.flatMap((file) => [file, EPOLL.in]));
  // The reader of the output may close it early, as `| head` does.
  const readerLeft = new Bell();
  streams.stdout.once('error', () => readerLeft.ring());
  let idleMs = 0;
  while (!signal.aborted && !readerLeft.aborted && guest.tryCall('wait4', pid, 0, NO_HANG) === 0) {
    const beganMs = performance.now();
    const hasSent = input.send();
    const sliceMs = idleMs > 0 && !hasSent ? SLICE_MS.idle : SLICE_MS.busy;
    const isQuiet = guest.call('poll', polled, watched.length, sliceMs) === 0;
    const isSyncHeld = (polled.readUInt16LE(READY_EVENTS_OFFSET) & EPOLL.in) !== 0;
    if (isSyncHeld) syncs.receive()?.release();
    for (const output of outputs) output.receive({ flushesPartialLine: isQuiet });
    const lines = guest.read(requests);
    if (typeof lines !== 'number') answerCommands(shell, lines.toString());
    idleMs = isQuiet && !hasSent ? beganMs + sliceMs - performance.now() : 0;
    await sleep(idleMs, input.arrived);
  }
  if (guest.failure !== undefined) throw guest.failure;
  for (const output of outputs) output.drain();
}

function answerCommands({ files, respond }: Shell, lines: string): void {
  for (const [, pid, node, command] of lines.matchAll(/^(\d+) (\S+) (.+)$/gm)) {
    const words = command.trim().split(/ +/);
    try {
      files.write(locateResponse(pid, 'output'), respond(node, words));
    } catch (error) {
      if (!(error instanceof UsageError || error instanceof HarnessError)) throw error;
      files.write(locateResponse(pid, 'error'), `${words[0]}: ${error.message}\n`);
    }
  }
}

class Input implements Disposable {
  arrived = new Bell();
  readonly #guest: Guest;
  readonly #file: number;
  readonly #stream: Readable;
  readonly #ring = (): void => this.arrived.ring();
  #unsent: Buffer = Buffer.alloc(0);
  #isClosed = false;

  constructor(guest: Guest, file: number, stream: Readable) {
    this.#guest = guest;
    this.#file = file;
    this.#stream = stream.on('readable', this.#ring);
  }

  /** Returns whether the guest has taken anything. */
  send(): boolean {
    this.arrived = new Bell();
    if (this.#isClosed) return false;
    if (this.#unsent.length === 0) this.#unsent = (this.#stream.read() as Buffer | null) ?? this.#unsent;
    if (this.#unsent.length === 0) {
      this.#isClosed = !this.#stream.readable;
      if (this.#isClosed) this.#guest.call('close', this.#file);
      return this.#isClosed;
    }
    const bytes = this.#unsent.subarray(0, INPUT_BYTES);
    const count = this.#guest.tryCall('write', this.#file, bytes, bytes.length);
    this.#unsent = this.#unsent.subarray(Math.max(0, count));
    return count > 0;
  }

  [Symbol.dispose](): void {
    this.#stream.off('readable', this.#ring);
  }
}

/** Passes on whole lines if it can, because the stream masks a secret only if it lies within one write. */
class Output {
  readonly file: number;
  readonly #guest: Guest;
  readonly #stream: Writable;
  #held: Buffer = Buffer.alloc(0);

  constructor(guest: Guest, file: number, stream: Writable) {
    this.file = file;
    this.#guest = guest;
    this.#stream = stream;
  }

  /** A job in the background may still write, so it reads no more than a pipe or a terminal can hold. */
  drain(): void {
    for (let left = BUFFERED_BYTES_MAX, count = 1; left > 0 && count > 0; left -= count)
      count = this.receive({ flushesPartialLine: false });
    this.receive({ flushesPartialLine: true });
  }

  /** Returns the number of new bytes. A partial line, such as a prompt, is flushed when its rest is not coming. */
  receive({ flushesPartialLine }: { readonly flushesPartialLine: boolean }): number {
    const read = this.#guest.read(this.file);
    const bytes = typeof read === 'number' ? Buffer.alloc(0) : read;
    const pending = Buffer.concat([this.#held, bytes]);
    const wholeLines = pending.lastIndexOf('\n') + 1;
    const end =
      flushesPartialLine || pending.length - wholeLines > HELD_BYTES_MAX ? pending.length : wholeLines;
    if (end > 0) this.#stream.write(pending.subarray(0, end));
    this.#held = pending.subarray(end);
    return bytes.length;
  }
}
