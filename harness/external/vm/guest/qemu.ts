/**
 * One process of QEMU. The guest's clock is its count of instructions, and skips idle time. The guest has one processor
 * and no device that works at the host's time, such as a network card or a drive: its images are mapped memory.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { MachineFailure } from '../../../base/errors.ts';
import { lastLines } from '../../../cluster/not-started.ts';
import { isExiting } from '../../../platform/process-table.ts';
import { Channel } from './channel.ts';
import { GATE_PORTS, MAILBOX } from './mailbox.ts';

export const QEMU = 'qemu-system-x86_64';

/** A file that the guest sees as persistent memory. Its changes stay in this process. */
export interface Window {
  readonly file: string;
  readonly bytes: number;
}

export interface Hardware {
  readonly kernel: string;
  readonly initramfs: string;
  readonly memoryMiB: number;
  readonly windows: readonly Window[];
}

export interface Start {
  readonly memoryFile: string;
  /** Whether the guest's changes of its memory go to that file. */
  readonly savesMemory: boolean;
  /** For the instruction RDRAND. */
  readonly seed: number;
  readonly flags: readonly string[];
}

/** The descriptors of QEMU's process. */
export const FD = { monitor: 3, debugger: 4, mailbox: 5, console: 6, ready: 7, gates: [8, 9] };

/** x86-64-v2. With ERMS, programs would copy memory with an instruction that QEMU runs byte by byte. */
const PROCESSOR = 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq,+rdrand';
const KERNEL_FLAGS = [
  // The console costs time, and only has to explain a panic.
  'console=ttyS0 loglevel=1 panic=-1',
  'tsc=reliable tsc_early_khz=1000000 no_timer_check nowatchdog random.trust_cpu=on',
  // QEMU translates code once for each address, so the nodes share its work if their addresses are the same.
  'nokaslr norandmaps',
  // Nothing in the guest needs protection, and each check is emulated.
  'mitigations=off init_on_alloc=0 hardened_usercopy=off randomize_kstack_offset=off audit=0 lsm=capability',
  'cryptomgr.notests psi=0 transparent_hugepage=madvise',
  // Each look at the ports in /proc walks these tables.
  'thash_entries=1024 uhash_entries=256',
  // The nodes' addresses are IPv4, and IPv6 would only send packets of its own.
  'ipv6.disable_ipv6=1',
].join(' ');
const CONSOLE_LINES = 6;
const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** QEMU separates options by commas. */
const escapePath = (path: string): string => path.replaceAll(',', ',,');

/** The flags that are the same for each process of this hardware, apart from the names of files. */
export function listFixedFlags({ memoryMiB, windows }: Hardware): string[] {
  const allBytes = windows.reduce((sum, { bytes }) => sum + bytes + GIB, memoryMiB * MIB);
  const port = (id: string, iobase: number, fd: number): string[] => [
    ...['-chardev', `file,id=${id},path=/dev/fdset/${fd},append=on`],
    ...['-device', `isa-debugcon,iobase=${iobase},chardev=${id}`],
  ];
  return [
    ...['-nodefaults', '-no-user-config', '-display', 'none', '-no-reboot', '-S'],
    ...['-accel', 'tcg,thread=single,tb-size=1024', '-cpu', PROCESSOR],
    ...['-machine', 'pc,hpet=off,smm=off,vmport=off,nvdimm=on,memory-backend=memory'],
    ...['-m', `${memoryMiB}M,slots=${windows.length},maxmem=${allBytes / MIB}M`],
    // Recording is on only for its mutex. Without it, QEMU's main thread can skip idle time from a stale count.
    ...['-icount', 'shift=0,sleep=off,rr=record,rrfile=/dev/null'],
    ...['-rtc', 'clock=vm,base=2026-01-01T00:00:00', '-append', KERNEL_FLAGS],
    ...['-chardev', `file,id=console,path=/proc/self/fd/${FD.console}`, '-serial', 'chardev:console'],
    ...[FD.ready, ...FD.gates].flatMap((fd) => ['-add-fd', `fd=${fd},set=${fd}`]),
    ...GATE_PORTS.flatMap((first, gate) => [
      ...port(`ready${gate}`, first, FD.ready),
      ...port(`gate${gate}`, first + 1, FD.gates[gate]),
    ]),
    '-object',
    `memory-backend-file,id=mailbox,size=${MAILBOX.bytes},share=on,mem-path=/proc/self/fd/${FD.mailbox}`,
    ...['-device', 'ivshmem-plain,memdev=mailbox,master=on,addr=4'],
    ...windows.flatMap((_, at) => ['-device', `nvdimm,memdev=window${at},slot=${at}`]),
    ...['-chardev', `socket,id=monitor,fd=${FD.monitor}`, '-mon', 'monitor,mode=control'],
  ];
}

function listFlags(hardware: Hardware, { memoryFile, savesMemory, seed, flags }: Start): string[] {
  const map = (id: string, { file, bytes }: Window, isShared = false): string[] => [
    '-object',
    `memory-backend-file,id=${id},size=${bytes},share=${isShared ? 'on' : 'off'},mem-path=${escapePath(file)}`,
  ];
  return [
    ...listFixedFlags(hardware),
    ...map('memory', { file: memoryFile, bytes: hardware.memoryMiB * MIB }, savesMemory),
    ...hardware.windows.flatMap((window, at) => map(`window${at}`, window)),
    ...['-kernel', hardware.kernel, '-initrd', hardware.initramfs, '-seed', String(seed), ...flags],
  ];
}

export class Qemu {
  readonly channel = new Channel();
  readonly pid: number;
  readonly failure: Promise<never>;
  readonly #child: ChildProcess;
  readonly #memoryMiB: number;
  readonly #closed: Promise<unknown>;
  #errors = '';
  #isOpen = true;

  constructor(hardware: Hardware, start: Start) {
    const { mailbox, console, ready, gates } = this.channel.files;
    this.#memoryMiB = hardware.memoryMiB;
    // Linux kills QEMU when this process dies. In a session of its own, it gets no Ctrl-C from the terminal.
    this.#child = spawn('setpriv', ['--pdeathsig', 'KILL', QEMU, ...listFlags(hardware, start)], {
      stdio: ['ignore', 'ignore', 'pipe', 'pipe', 'pipe', mailbox, console, ready, ...gates],
      detached: true,
    });
    this.pid = this.#child.pid ?? 0;
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.#errors += text));
    this.#child.on('error', ({ message }) => (this.#errors += message));
    for (const fd of [FD.monitor, FD.debugger]) this.connect(fd).on('error', () => undefined);
    this.#closed = new Promise((resolve) => this.#child.on('close', resolve));
    this.failure = this.#closed.then(() => Promise.reject(this.explainExit()));
    this.failure.catch(() => undefined);
  }

  /** Also works while the event loop is blocked. */
  get hasExited(): boolean {
    return isExiting(this.pid);
  }

  connect(fd: number): Duplex {
    return this.#child.stdio.at(fd) as Duplex;
  }

  explainExit(): MachineFailure {
    const printed = this.#isOpen ? readFileSync(`/proc/self/fd/${this.channel.files.console}`, 'utf8') : '';
    const panic = /Kernel panic - not syncing: (.*)/.exec(printed);
    if (panic === null) {
      const why = lastLines(this.#errors.trim(), CONSOLE_LINES);
      if (why !== '') return new MachineFailure(`QEMU has exited: ${why}`);
      return new MachineFailure('QEMU has exited. If this machine has run out of memory, lower --jobs');
    }
    if (/memory/i.test(panic[1]))
      return new MachineFailure(
        `the guest has run out of its ${this.#memoryMiB} MiB of memory, which also holds the nodes' disks; ` +
          'set system.memoryMiB to what one node needs',
      );
    const before = lastLines(printed.slice(0, printed.lastIndexOf('\n', panic.index) + 1), CONSOLE_LINES);
    return new MachineFailure(`the guest's kernel has panicked: ${panic[1].trim()}\n${before}`.trim());
  }

  async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#child.kill('SIGKILL');
    await this.#closed;
    this.channel.close();
  }
}
