/**
 * Makes a frozen process of Go or Java print its stacks. It must run for that, and the guest's clock has gone on since
 * the stop. So the threads that print get real-time priority, and stop the others before those act on their timers.
 */
import { posix } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import { UsageError } from '../../../base/errors.ts';
import { formatDuration } from '../../../base/time.ts';
import type { GuestFiles } from '../guest/files.ts';
import type { Guest } from '../guest/guest.ts';
import { OPEN, SIGNALS, packInts } from '../guest/linux.ts';

const POLL_MS = 5;
const LIMIT_MS = 5000;
/** SCHED_FIFO, below the agent's priority. */
const REAL_TIME = { policy: 1, priority: 1 };
/** `Elf64_Ehdr` and `Elf64_Shdr` */
const ELF = { sections: 40, namesIndex: 62, sectionBytes: 64, sectionOffset: 24 };

interface Language {
  readonly signal: 'SIGABRT' | 'SIGQUIT';
  /** The descriptor to which it prints. */
  readonly output: number;
  /** Besides the main thread, which gets the signal. */
  readonly printingThreads: readonly string[];
  /** Comes shortly before the end. */
  readonly lastLine: RegExp;
  readonly exits: boolean;
}

const LANGUAGES = {
  // SIGQUIT does the same, but many servers catch it.
  Go: { signal: 'SIGABRT', output: 2, printingThreads: [], lastLine: /^rflags /m, exits: true },
  Java: {
    signal: 'SIGQUIT',
    output: 1,
    printingThreads: ['Signal Dispatch', 'VM Thread'],
    lastLine: /^JNI global ref/m,
    exits: false,
  },
} satisfies Record<string, Language>;

export interface FrozenProcess {
  readonly guest: Guest;
  readonly files: GuestFiles;
  readonly pid: number;
  readonly cgroup: string;
}

/** Undefined unless the process runs Go or Java. Throws a UsageError if it prints no stacks. */
export function dumpStacks(target: FrozenProcess): string | undefined {
  const name = findLanguage(target);
  if (name === undefined) return undefined;
  const { files, pid } = target;
  const language: Language = LANGUAGES[name];
  const title = `process ${pid} (${name})`;
  const [, caught] = /^SigCgt:\s*(\w+)/m.exec(files.readText(`/proc/${pid}/status`)) ?? [];
  const signalBit = 1n << BigInt(SIGNALS[language.signal] - 1);
  const handlesSignal = (BigInt(`0x${caught}`) & signalBit) !== 0n;
  if (!handlesSignal)
    throw new UsageError(
      `${title} does not handle ${language.signal}: it is still starting, or has the flag -Xrs`,
    );
  const output = `/proc/${pid}/fd/${language.output}`;
  const text = files.withFile(output, OPEN.nonblock, (file) => signalAndRead(target, language, file));
  if (!language.lastLine.test(text))
    throw new UsageError(
      `${title} printed no stacks within ${formatDuration(LIMIT_MS)} of ${language.signal}; ` +
        `it may catch that signal, or discard its output\n${text}`.trimEnd(),
    );
  const ending = language.exits ? `The process has exited, as Go does after that. Its files remain.\n` : '';
  return `Stacks of ${title}:\n${text.trimEnd()}\n${ending}`;
}

function findLanguage({ guest, files, pid }: FrozenProcess): keyof typeof LANGUAGES | undefined {
  if (files.readText(`/proc/${pid}/maps`).includes('/libjvm.so')) return 'Java';
  const readSectionNames = (file: number): string => {
    const read = (offset: number): Buffer => guest.read(file, offset) as Buffer;
    const header = read(0);
    const sections = Number(header.readBigUInt64LE(ELF.sections));
    const names = read(sections + ELF.sectionBytes * header.readUInt16LE(ELF.namesIndex));
    return read(Number(names.readBigUInt64LE(ELF.sectionOffset))).toString('latin1');
  };
  const names = attempt(() => files.withFile(`/proc/${pid}/exe`, OPEN.read, readSectionNames));
  return /\.go\.buildinfo\0|\.gopclntab\0/.test(names ?? '') ? 'Go' : undefined;
}

/** Only this process leaves the frozen cgroup, so no other can take its output. */
function signalAndRead(
  { guest, files, pid, cgroup }: FrozenProcess,
  language: Language,
  file: number,
): string {
  const readAll = (): Buffer[] => {
    const chunks: Buffer[] = [];
    for (let chunk; typeof (chunk = guest.read(file)) !== 'number' && chunk.length > 0;) chunks.push(chunk);
    return chunks;
  };
  // Discard the output from before the signal.
  readAll();
  for (const { name: thread } of files.list(`/proc/${pid}/task`)) {
    const name = files.readText(`/proc/${pid}/task/${thread}/comm`).trimEnd();
    if (Number(thread) === pid || language.printingThreads.includes(name))
      guest.call('sched_setscheduler', Number(thread), REAL_TIME.policy, packInts(REAL_TIME.priority));
  }
  guest.call('kill', pid, SIGNALS[language.signal]);
  files.write(`${posix.dirname(cgroup)}/cgroup.procs`, String(pid));
  const chunks: Buffer[] = [];
  for (let waitedMs = 0, isEnding = false; waitedMs < LIMIT_MS && !isEnding; waitedMs += POLL_MS) {
    isEnding = language.lastLine.test(Buffer.concat(chunks.slice(-2)).toString());
    guest.call('poll', 0, 0, POLL_MS);
    chunks.push(...readAll());
  }
  // This fails if the process has exited.
  attempt(() => files.write(`${cgroup}/cgroup.procs`, String(pid)));
  return Buffer.concat(chunks).toString();
}
