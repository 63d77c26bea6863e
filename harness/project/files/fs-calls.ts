/**
 * Patches the functions of `node:fs` that change files, in their callback, synchronous and promise forms, for
 * script-guard.ts. Streams write through these functions.
 */
import fs from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { attempt } from '../../base/attempt.ts';
import { type Action, type FileChange, type Ruling, findOpenAction, resolvePath } from './rules.ts';

// Saved at load time, because the tests may mock these later.
const { fstatSync, readdirSync, readlinkSync } = fs;
const { queueMicrotask } = globalThis;
const { O_APPEND, O_CREAT, O_EXCL, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants;

/** The changes are listed only if a request is running. */
export type CheckChanges = (listChanges: () => FileChange[]) => Ruling;
type ListChanges = (args: readonly unknown[]) => FileChange[];
type Form = 'callback' | 'sync' | 'promise';

const STDERR_DESCRIPTOR = 2;
/** The descriptors that this thread has opened for writing. A later file with the same number replaces the entry. */
const openFiles = new Map<number, { readonly path: string; readonly flags: number }>();

/** `target` follows a symbolic link at the end of the path, and `entry` means the link itself. */
const target = (action: Action, file: unknown): FileChange[] => describeChange(action, file, true);
const entry = (action: Action, file: unknown): FileChange[] => describeChange(action, file, false);
const touch: ListChanges = ([file]) => target('touch', file);
const touchLink: ListChanges = ([file]) => entry('touch', file);
const remove: ListChanges = ([path]) => entry('remove', path);
const truncate: ListChanges = ([file]) => target(isDescriptor(file) ? 'write' : 'replace', file);

const CHANGES: Record<string, ListChanges> = {
  open: ([path, flags]) => listOpenChanges(path, parseFlags(flags)),
  writeFile: ([file, , options]) => listFileWrites(file, options, 'w'),
  appendFile: ([file, , options]) => listFileWrites(file, options, 'a'),
  write: ([file, data, ...rest]) => listWrites(file, findPosition(data, rest)),
  writev: ([file, , position]) => listWrites(file, position),
  copyFile: ([, to]) => target('replace', to),
  cp: ([from, to]) => listCopyChanges(toPath(from), toPath(to)),
  rename: ([from, to]) => [...entry('move', from), ...entry('move', to)],
  link: ([from, to]) => [...entry('touch', from), ...entry('create', to)],
  symlink: ([, path]) => entry('create', path),
  ...{ rm: remove, rmdir: remove, unlink: remove },
  ...{ truncate, ftruncate: truncate },
  ...{ chmod: touch, chown: touch, utimes: touch, fchmod: touch, fchown: touch, futimes: touch },
  ...{ lchmod: touchLink, lchown: touchLink, lutimes: touchLink },
};

/** @param onOpen gets each file that is opened for writing */
export function guardFs(check: CheckChanges, onOpen: (path: string) => void): void {
  const guard = (owner: object, name: string, form: Form, listChanges: ListChanges): void =>
    patch(owner, name, (call, args) => {
      const ruling = check(() => listChanges(args));
      return ruling === 'allow' ? call(args) : endCall(form, args, ruling);
    });
  const recordOpen = (descriptor: number, [file, givenFlags]: readonly unknown[]): void => {
    const flags = parseFlags(givenFlags);
    if ((flags & (O_WRONLY | O_RDWR)) === 0) return;
    const path = resolvePath(toPath(file));
    openFiles.set(descriptor, { path, flags });
    onOpen(path);
  };
  watchOpens(recordOpen, (handle) => {
    // A handle's methods do not call the functions of `fs`, and Node does not export their class.
    for (const [name, listChanges] of Object.entries(CHANGES))
      guard(handle, name, 'promise', (args) => listChanges([handle.fd, ...args]));
  });
  for (const [name, listChanges] of Object.entries(CHANGES)) {
    guard(fs, name, 'callback', listChanges);
    guard(fs, `${name}Sync`, 'sync', listChanges);
    guard(fs.promises, name, 'promise', listChanges);
  }
}

/** A proxy keeps the function's properties, which `util.promisify` needs for `fs.write`. A missing method stays so. */
export function patch(
  owner: object,
  name: string,
  around: (call: (args: unknown[]) => unknown, args: unknown[], self: unknown) => unknown,
): void {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original !== 'function') return;
  const value = new Proxy(original, {
    apply: (_, self: unknown, args: unknown[]) =>
      around((passed) => Reflect.apply(original, self, passed), args, self),
  });
  Reflect.defineProperty(owner, name, { value, writable: true, configurable: true });
}

export function createStopError(): Error {
  const error = new Error('EACCES: splitbrain has stopped a copy of a request from changing a file');
  return Object.assign(error, { code: 'EACCES', errno: -constants.errno.EACCES });
}

/** Ends a call without making it, in the way in which its form reports a result. */
export function endCall(form: Form, args: readonly unknown[], ruling: Ruling): unknown {
  const error = ruling === 'skip' ? null : createStopError();
  if (form === 'promise') return error === null ? Promise.resolve() : Promise.reject(error);
  const callback = args.findLast((argument) => typeof argument === 'function');
  if (form === 'callback' && typeof callback === 'function')
    queueMicrotask(() => void Reflect.apply(callback, undefined, [error]));
  else if (form === 'sync' && error !== null) throw error;
  return undefined;
}

function watchOpens(
  onOpen: (descriptor: number, args: readonly unknown[]) => void,
  onHandle: (handle: FileHandle) => void,
): void {
  patch(fs, 'openSync', (open, args) => {
    const descriptor = open(args) as number;
    onOpen(descriptor, args);
    return descriptor;
  });
  patch(fs, 'open', (open, args) => {
    const callback = args.at(-1);
    if (typeof callback !== 'function') return open(args);
    const noteAndCall = (error: unknown, descriptor: number): void => {
      if (!error) onOpen(descriptor, args);
      Reflect.apply(callback, undefined, [error, descriptor]);
    };
    return open([...args.slice(0, -1), noteAndCall]);
  });
  patch(fs.promises, 'open', async (open, args) => {
    const handle = (await open(args)) as FileHandle;
    onOpen(handle.fd, args);
    onHandle(handle);
    return handle;
  });
}

/** A FileHandle counts as its descriptor. */
const isDescriptor = (file: unknown): boolean => typeof file === 'number' || 'fd' in Object(file);
const toDescriptor = (file: unknown): number => (typeof file === 'number' ? file : (file as FileHandle).fd);

export function toPath(file: unknown): string {
  if (typeof file === 'string') return file;
  return 'href' in Object(file) ? fileURLToPath(file as URL) : Buffer.from(file as Uint8Array).toString();
}

function describeChange(action: Action, file: unknown, followsLink: boolean): FileChange[] {
  if (!isDescriptor(file)) return [{ action, path: resolvePath(toPath(file), { followsLink }) }];
  const descriptor = toDescriptor(file);
  if (descriptor <= STDERR_DESCRIPTOR) return [];
  const stats = fstatSync(descriptor);
  if (!stats.isFile() || stats.nlink === 0) return [];
  const path = attempt(() => readlinkSync(`/proc/self/fd/${descriptor}`)) ?? openFiles.get(descriptor)?.path;
  return [{ action, path: path ?? `file descriptor ${descriptor}` }];
}

/** Takes a bit mask, or a string such as `r+` or `wx`. */
function parseFlags(flags: unknown): number {
  if (typeof flags !== 'string') return typeof flags === 'number' ? flags : 0;
  let bits = flags.includes('x') ? O_EXCL : 0;
  if (flags.includes('w')) bits |= O_CREAT | O_TRUNC;
  else if (flags.includes('a')) bits |= O_CREAT | O_APPEND;
  if (flags.includes('+')) bits |= O_RDWR;
  else if ((bits & O_CREAT) !== 0) bits |= O_WRONLY;
  return bits;
}

function listOpenChanges(path: unknown, flags: number): FileChange[] {
  const action = findOpenAction(flags);
  return action === undefined ? [] : target(action, path);
}

function listFileWrites(file: unknown, options: unknown, usualFlag: string): FileChange[] {
  if (isDescriptor(file)) return listWrites(file, undefined);
  const { flag = usualFlag } = Object(options) as { flag?: unknown };
  const flags = parseFlags(flag);
  const keepsContent = (flags & (O_APPEND | O_EXCL)) !== 0;
  return keepsContent ? listOpenChanges(file, flags) : target('replace', file);
}

/** `write` takes a string and a position, or a buffer and either options or an offset, a length and a position. */
function findPosition(data: unknown, [first, , third]: readonly unknown[]): unknown {
  if (typeof data === 'string') return first;
  return typeof first === 'object' && first !== null ? Reflect.get(first, 'position') : third;
}

function listWrites(file: unknown, position: unknown): FileChange[] {
  // If another thread has opened the file, assume an append. Only logs may be appended to, so other files stay safe.
  const flags = openFiles.get(toDescriptor(file))?.flags ?? O_APPEND;
  if ((flags & O_APPEND) !== 0) return target('append', file);
  const hasPosition = typeof position === 'bigint' || (typeof position === 'number' && position >= 0);
  const isOutput = (flags & O_WRONLY) !== 0 && (flags & (O_TRUNC | O_EXCL)) !== 0;
  return target(isOutput && !hasPosition ? 'extend' : 'write', file);
}

/** Each file counts, because the folder that it goes to may hold links. */
function listCopyChanges(from: string, to: string): FileChange[] {
  const names = attempt(() => readdirSync(from));
  if (names === undefined) return target('replace', to);
  return names.flatMap((name) => listCopyChanges(`${from}/${name}`, `${to}/${name}`));
}
