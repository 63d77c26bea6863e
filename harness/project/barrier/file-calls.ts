/**
 * The system calls that change files, and what each of them changes. The barrier holds them, so that the rules of
 * ../files apply to programs in any language. A file may have been opened before a race, so `write` is held too.
 */
import { constants as fileConstants, readlinkSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { tryReadFile } from '../../base/attempt.ts';
import { checkCall, readPhase } from '../files/protocol.ts';
import { type Action, type FileChange, findOpenAction, resolvePath } from '../files/rules.ts';
import type { HeldCall, HeldFileCall, Outcome } from './seccomp.ts';
import { findProcessId } from './sockets.ts';

type ListChanges = (call: HeldCall) => FileChange[];
interface FileCall extends Omit<HeldFileCall, 'number'> {
  /** On x64, and on arm64, which lacks the older calls. */
  readonly numbers: readonly [x64: number, arm64?: number];
  readonly changes: ListChanges;
}

const { O_APPEND, O_CREAT, O_TRUNC, O_WRONLY } = fileConstants;
const OPEN_CHANGES = O_APPEND | O_CREAT | O_TRUNC;
const AT = { workingDirectory: -100, noFollow: 0x1_00 };
const MAP = { write: 2, shared: 1 };
const PATH_BYTES_MAX = 4096;
const STDERR_DESCRIPTOR = 2;
const OPEN_HOW_FLAGS_BYTES = 4;

/** An argument of a call that holds a path. */
interface PathArgument {
  readonly action: Action;
  readonly position: number;
  /** Whether the previous argument is the descriptor of the folder that the path is relative to. */
  readonly hasFolder?: boolean;
  /** Whether the call changes a final symbolic link itself, and not the link's target. */
  readonly isEntry?: boolean;
  /** The position of flags that may say the same, with AT_SYMLINK_NOFOLLOW. */
  readonly flagsAt?: number;
}

const path = (action: Action, position: number): PathArgument => ({ action, position });
const entry = (action: Action, position: number): PathArgument => ({ action, position, isEntry: true });
const entryAt = (action: Action, at: number): PathArgument => ({ ...entry(action, at), hasFolder: true });
const TOUCH_AT: PathArgument = { action: 'touch', position: 1, hasFolder: true };

function onPaths(...paths: PathArgument[]): ListChanges {
  return (call) => paths.flatMap((argument) => describePath(call, argument));
}

function onOpen(position: number, readFlags: (call: HeldCall) => number): ListChanges {
  return (call) => {
    const action = findOpenAction(readFlags(call));
    return action === undefined ? [] : describePath(call, { action, position, hasFolder: position > 0 });
  };
}

/** A call that changes the open file in this argument. A sequential write uses the descriptor's current offset. */
const onFile = (action: Action | 'sequential write', position = 0): Omit<FileCall, 'numbers'> => ({
  descriptor: position,
  changes: (call) => describeDescriptor(call, action, call.readInteger(position)),
});

const FILE_CALLS: Record<string, FileCall> = {
  open: { numbers: [2], anyBits: [[1, OPEN_CHANGES]], changes: onOpen(0, (call) => call.readInteger(1)) },
  openat: {
    numbers: [257, 56],
    anyBits: [[2, OPEN_CHANGES]],
    changes: onOpen(1, (call) => call.readInteger(2)),
  },
  openat2: {
    numbers: [437, 437],
    changes: onOpen(1, (call) => call.read(2, OPEN_HOW_FLAGS_BYTES).readInt32LE()),
  },
  creat: { numbers: [85], changes: onPaths(path('replace', 0)) },
  truncate: { numbers: [76, 45], changes: onPaths(path('replace', 0)) },
  write: { numbers: [1, 64], ...onFile('sequential write') },
  writev: { numbers: [20, 66], ...onFile('sequential write') },
  sendfile: { numbers: [40, 71], ...onFile('sequential write') },
  splice: { numbers: [275, 76], ...onFile('sequential write', 2) },
  copy_file_range: { numbers: [326, 285], ...onFile('sequential write', 2) },
  pwrite64: { numbers: [18, 68], ...onFile('write') },
  pwritev: { numbers: [296, 70], ...onFile('write') },
  pwritev2: { numbers: [328, 287], ...onFile('write') },
  ftruncate: { numbers: [77, 46], ...onFile('write') },
  fallocate: { numbers: [285, 47], ...onFile('write') },
  mmap: {
    numbers: [9, 222],
    anyBits: [
      [2, MAP.write],
      [3, MAP.shared],
    ],
    ...onFile('write', 4),
  },
  unlink: { numbers: [87], changes: onPaths(entry('remove', 0)) },
  rmdir: { numbers: [84], changes: onPaths(entry('remove', 0)) },
  unlinkat: { numbers: [263, 35], changes: onPaths(entryAt('remove', 1)) },
  rename: { numbers: [82], changes: onPaths(entry('move', 0), entry('move', 1)) },
  renameat: { numbers: [264, 38], changes: onPaths(entryAt('move', 1), entryAt('move', 3)) },
  renameat2: { numbers: [316, 276], changes: onPaths(entryAt('move', 1), entryAt('move', 3)) },
  link: { numbers: [86], changes: onPaths(entry('touch', 0), entry('create', 1)) },
  linkat: { numbers: [265, 37], changes: onPaths(entryAt('touch', 1), entryAt('create', 3)) },
  symlink: { numbers: [88], changes: onPaths(entry('create', 1)) },
  symlinkat: { numbers: [266, 36], changes: onPaths(entryAt('create', 2)) },
  mknod: { numbers: [133], changes: onPaths(entry('create', 0)) },
  mknodat: { numbers: [259, 33], changes: onPaths(entryAt('create', 1)) },
  chmod: { numbers: [90], changes: onPaths(path('touch', 0)) },
  fchmod: { numbers: [91, 52], ...onFile('touch') },
  fchmodat: { numbers: [268, 53], changes: onPaths(TOUCH_AT) },
  fchmodat2: { numbers: [452, 452], changes: onPaths({ ...TOUCH_AT, flagsAt: 3 }) },
  chown: { numbers: [92], changes: onPaths(path('touch', 0)) },
  lchown: { numbers: [94], changes: onPaths(entry('touch', 0)) },
  fchown: { numbers: [93, 55], ...onFile('touch') },
  fchownat: { numbers: [260, 54], changes: onPaths({ ...TOUCH_AT, flagsAt: 4 }) },
  utime: { numbers: [132], changes: onPaths(path('touch', 0)) },
  utimes: { numbers: [235], changes: onPaths(path('touch', 0)) },
  futimesat: { numbers: [261], changes: onPaths(TOUCH_AT) },
  utimensat: { numbers: [280, 88], changes: onPaths({ ...TOUCH_AT, flagsAt: 3 }) },
  setxattr: { numbers: [188, 5], changes: onPaths(path('touch', 0)) },
  lsetxattr: { numbers: [189, 6], changes: onPaths(entry('touch', 0)) },
  fsetxattr: { numbers: [190, 7], ...onFile('touch') },
  removexattr: { numbers: [197, 14], changes: onPaths(path('touch', 0)) },
  lremovexattr: { numbers: [198, 15], changes: onPaths(entry('touch', 0)) },
  fremovexattr: { numbers: [199, 16], ...onFile('touch') },
};

export const HELD_FILE_CALLS = Object.values(FILE_CALLS).flatMap((call) => {
  const number = call.numbers.at(process.arch === 'x64' ? 0 : 1);
  return number === undefined ? [] : { ...call, number };
});
const CALLS_BY_NUMBER = new Map(HELD_FILE_CALLS.map((call) => [call.number, call]));

export function checkFileCall(call: HeldCall, directory: string): Outcome {
  const phase = readPhase(directory);
  if (phase === undefined) return 'proceed';
  const findPid = (): number => findProcessId(call.thread);
  const ruling = checkCall(listChanges(call), { directory, phase, findPid });
  return { allow: 'proceed' as const, skip: 0, forbid: -constants.errno.EACCES }[ruling];
}

function listChanges(call: HeldCall): FileChange[] {
  try {
    return CALLS_BY_NUMBER.get(call.number)?.changes(call) ?? [];
  } catch (error) {
    // A program can hide its memory from other processes. Any other error is a bad argument, which fails the call too.
    const isHidden = ['EACCES', 'EPERM'].includes(String((error as NodeJS.ErrnoException).code));
    const program = tryReadFile(`/proc/${call.thread}/comm`).trim();
    return isHidden ? [{ action: 'replace', path: `a file of ${program}` }] : [];
  }
}

function describePath(call: HeldCall, argument: PathArgument): FileChange[] {
  const { action, position, hasFolder = false, isEntry = false, flagsAt } = argument;
  const hasNoFollow = flagsAt !== undefined && (call.readInteger(flagsAt) & AT.noFollow) !== 0;
  const folder = hasFolder ? call.readInteger(position - 1) : AT.workingDirectory;
  const self = `/proc/${call.thread}`;
  const from = folder === AT.workingDirectory ? `${self}/cwd` : `${self}/fd/${folder}`;
  // Without a path, the call means the descriptor itself.
  const [given] = call.isNull(position)
    ? ['']
    : call.read(position, PATH_BYTES_MAX).toString().split('\0', 1);
  if (given === '') return hasFolder ? describeDescriptor(call, action, folder) : [];
  if (/^\/dev\/std(?:out|err)$/.test(given)) return [];
  // These names would mean the supervisor's own descriptors.
  const name = given.replace(/^\/proc\/(?:thread-)?self(?=\/)|^\/dev(?=\/fd\/)/, self);
  return [{ action, path: resolvePath(name, { from, followsLink: !isEntry && !hasNoFollow }) }];
}

function describeDescriptor(
  call: HeldCall,
  action: Action | 'sequential write',
  descriptor: number,
): FileChange[] {
  if (descriptor <= STDERR_DESCRIPTOR) return [];
  const link = `/proc/${call.thread}/fd/${descriptor}`;
  // Most writes go to sockets and pipes, whose links are not paths.
  const file = readlinkSync(link);
  if (!file.startsWith('/')) return [];
  const { nlink, size } = statSync(link);
  if (nlink === 0) return [];
  if (action !== 'sequential write') return [{ action, path: file }];
  const [, position, octalFlags] =
    /pos:\s*(\d+)\s+flags:\s*(\d+)/.exec(tryReadFile(link.replace('/fd/', '/fdinfo/'))) ?? [];
  const flags = Number.parseInt(octalFlags, 8);
  if ((flags & O_APPEND) !== 0) return [{ action: 'append', path: file }];
  const extendsOutput = (flags & O_WRONLY) !== 0 && Number(position) === size;
  return [{ action: extendsOutput ? 'extend' : 'write', path: file }];
}
