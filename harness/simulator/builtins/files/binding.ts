/**
 * The native functions below `node:fs`, in their synchronous form, on a node's files. Replacing these few leaves all
 * options, checks, streams and file handles to Node's own code.
 */
import { constants } from 'node:fs';
import { join } from 'node:path';
import { NANOS_PER_MS } from '../../../base/time.ts';
import { asBytes, fillRandomly } from '../randomness.ts';
import { BLOCK_BYTES } from './disk.ts';
import { fail, Failure, type Inode, S_IFCHR, S_IFDIR, S_IFLNK, S_IFREG } from './node-files.ts';
import type { SystemCalls } from './system-calls.ts';

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, COPYFILE_EXCL, X_OK } = constants;
const ENTRY_TYPES = { [S_IFREG]: 1, [S_IFDIR]: 2, [S_IFLNK]: 3, [S_IFCHR]: 6 };

type Encoding = BufferEncoding | 'buffer' | null | undefined;

export interface NativeFunction {
  /** The name in error messages, if it is not that of the function. */
  readonly syscall: string | undefined;
  /** How many arguments, from the first, are paths. */
  readonly paths: number;
  readonly run: (calls: SystemCalls, ...args: never[]) => unknown;
}

type Run = NativeFunction['run'];
const onDescriptor = (run: Run, syscall?: string): NativeFunction => ({ paths: 0, run, syscall });
const onPath = (run: Run, syscall?: string): NativeFunction => ({ paths: 1, run, syscall });
const onTwoPaths = (run: Run, syscall?: string): NativeFunction => ({ paths: 2, run, syscall });

function encode(text: string, encoding: Encoding): string | Buffer {
  return encoding === 'buffer' ? Buffer.from(text) : Buffer.from(text).toString(encoding ?? 'utf8');
}

function pack(values: number[], useBigInt: boolean): Float64Array | BigInt64Array {
  return useBigInt ? BigInt64Array.from(values, BigInt) : Float64Array.from(values);
}

function packStats(inode: Inode, useBigInt: boolean): unknown {
  const { mode, links, number, times } = inode;
  const size = inode.type === S_IFLNK ? Buffer.byteLength(inode.target) : inode.size;
  const owner = [process.getuid?.() ?? 0, process.getgid?.() ?? 0];
  const stamps = [times.access, times.modify, times.change, times.birth].flatMap((ms) => [
    Math.floor(ms / 1000),
    Math.round((ms % 1000) * NANOS_PER_MS),
  ]);
  // The order is that of `fs.Stats`: dev, mode, nlink, uid, gid, rdev, blksize, ino, size, blocks, and the times.
  const values = [1, mode, links, ...owner, 0, BLOCK_BYTES, number, size, Math.ceil(size / 512), ...stamps];
  return pack(values, useBigInt);
}

function createStat({ follows }: { follows: boolean }): NativeFunction {
  return onPath((calls, path: string, useBigInt: boolean, _: unknown, throwsIfMissing?: boolean) => {
    const inode = throwsIfMissing === false ? calls.tryFind(path, follows) : calls.find(path, follows);
    return inode && packStats(inode, useBigInt);
  });
}

/** The three forms of a function that changes an inode: `chown`, `lchown` and `fchown`. */
function createChangeVariants(
  name: string,
  change: (inode: Inode, ...args: number[]) => void,
): Record<string, NativeFunction> {
  return {
    [name]: onPath((calls, path: string, ...args: number[]) => change(calls.find(path), ...args)),
    [`l${name}`]: onPath((calls, path: string, ...args: number[]) =>
      change(calls.find(path, false), ...args),
    ),
    [`f${name}`]: onDescriptor((calls, fd: number, ...args: number[]) =>
      change(calls.file(fd).inode, ...args),
    ),
  };
}

function transfer(
  calls: SystemCalls,
  direction: 'read' | 'write',
  fd: number,
  buffers: unknown[],
  position: unknown,
): number {
  // Node.js passes null or -1 for the descriptor's current position.
  const isPosition = (typeof position === 'number' || typeof position === 'bigint') && position >= 0;
  let count = 0;
  try {
    for (const bytes of buffers.map(asBytes)) {
      const moved = calls[direction](fd, bytes, isPosition ? Number(position) + count : undefined);
      count += moved;
      if (direction === 'write' && moved < bytes.length) break;
    }
  } catch (error) {
    // A call that has moved some bytes reports their number, and not the error.
    if (count === 0 || !(error instanceof Failure) || calls.disk === undefined) throw error;
  }
  return count;
}

function transferRange(direction: 'read' | 'write'): NativeFunction {
  return onDescriptor(
    (calls, fd: number, buffer: unknown, offset?: number, length?: number, position?: unknown) => {
      const rest = asBytes(buffer).subarray(offset ?? 0);
      return transfer(calls, direction, fd, [rest.subarray(0, length ?? Infinity)], position);
    },
    direction,
  );
}

function transferAll(direction: 'read' | 'write'): NativeFunction {
  return onDescriptor(
    (calls, fd: number, buffers: unknown[], position: unknown) =>
      transfer(calls, direction, fd, buffers, position),
    direction,
  );
}

function readWhole(calls: SystemCalls, file: string | number, flags: number): Buffer {
  const fd = typeof file === 'number' ? file : calls.open(file, flags);
  try {
    const bytes = Buffer.alloc(calls.file(fd).inode.size);
    return bytes.subarray(0, calls.read(fd, bytes));
  } finally {
    if (fd !== file) calls.close(fd);
  }
}

function writeWhole(
  calls: SystemCalls,
  file: string | number,
  data: string | Buffer,
  flags = O_WRONLY,
  mode?: number,
): void {
  const fd = typeof file === 'number' ? file : calls.open(file, flags, mode);
  try {
    for (let rest = Buffer.from(data); rest.length > 0;) rest = rest.subarray(calls.write(fd, rest));
  } finally {
    if (fd !== file) calls.close(fd);
  }
}

/** libuv removes the destination if the copy fails, also one that was there before. */
function copyFile(calls: SystemCalls, from: string, to: string, flags: number): void {
  const source = calls.find(from);
  const isExclusive = (flags & COPYFILE_EXCL) !== 0;
  if (!isExclusive && source.type === S_IFREG && calls.tryFind(to) === source) return;
  const fd = calls.open(to, O_WRONLY | O_CREAT | (isExclusive ? O_EXCL : O_TRUNC));
  const { inode } = calls.file(fd);
  try {
    inode.mode = inode.type | (source.mode & 0o7777);
    writeWhole(calls, fd, readWhole(calls, from, O_RDONLY));
  } catch (error) {
    calls.remove(to, 'file');
    throw error;
  } finally {
    calls.close(fd);
  }
}

/** A recursive `readdir`, in the order and the form of Node's own: breadth first, and following symbolic links. */
function listTree(calls: SystemCalls, root: string, encoding: Encoding, withTypes: boolean): unknown {
  const directories = [''];
  const groups = [];
  for (const directory of directories) {
    const entries = calls.find(directory === '' ? root : `${root}/${directory}`).list();
    const group = entries.map(([name, { type }]) => ({ name, type, path: join(directory, name) }));
    for (const { path } of group)
      if (calls.tryFind(`${root}/${path}`)?.type === S_IFDIR) directories.push(path);
    groups.push(group);
  }
  const allEntries = groups.flat();
  if (!withTypes) return allEntries.map(({ path }) => encode(path, encoding));
  return [
    allEntries.map(({ name }) => encode(name, encoding)),
    allEntries.map(({ type }) => ENTRY_TYPES[type]),
    groups.map(({ length }) => length),
    directories.map((path) => encode(path, encoding)),
  ];
}

function pickFreePath(calls: SystemCalls, prefix: string): string {
  let path;
  do path = prefix + fillRandomly(calls.host, Buffer.alloc(3)).toString('hex');
  while (calls.tryFind(path) !== undefined);
  return path;
}

/** By their names in `process.binding('fs')`. Node.js dictates the arguments and the results. */
export const NATIVE_FUNCTIONS: Partial<Record<string, NativeFunction>> = {
  open: onPath((calls, path: string, flags: number, mode: number) => calls.open(path, flags, mode)),
  close: onDescriptor((calls, fd: number) => calls.close(fd)),
  read: transferRange('read'),
  readBuffers: transferAll('read'),
  readFileUtf8: onPath(
    (calls, file: string, flags: number) => readWhole(calls, file, flags).toString(),
    'open',
  ),
  writeBuffer: transferRange('write'),
  writeBuffers: transferAll('write'),
  writeString: onDescriptor((calls, fd: number, text: string, position: unknown, encoding: string) => {
    const bytes = Buffer.from(text, Buffer.isEncoding(encoding) ? encoding : 'utf8');
    return transfer(calls, 'write', fd, [bytes], position);
  }, 'write'),
  writeFileUtf8: onPath(writeWhole, 'open'),
  copyFile: onTwoPaths(copyFile, 'copyfile'),
  ftruncate: onDescriptor((calls, fd: number, size: number) => calls.truncate(fd, size)),
  fsync: onDescriptor((calls, fd: number) => calls.sync(fd)),
  fdatasync: onDescriptor((calls, fd: number) => calls.sync(fd)),

  stat: createStat({ follows: true }),
  lstat: createStat({ follows: false }),
  fstat: onDescriptor((calls, fd: number, useBigInt: boolean) => packStats(calls.file(fd).inode, useBigInt)),
  statfs: onPath((calls, path: string, useBigInt: boolean) => {
    calls.find(path);
    // Newer releases of Node.js expect a second block size. Equal values suit both layouts.
    return pack([0, ...Array.from({ length: 7 }, () => 2 ** 18)], useBigInt);
  }),
  existsSync: onPath((calls, path: string) => calls.tryFind(path) !== undefined),
  internalModuleStat: onPath((calls, path: string) => {
    // Node's loader expects 0 for a file, 1 for a directory, and a negative number for an error.
    const inode = calls.tryFind(path);
    return inode === undefined ? -1 : Number(inode.type === S_IFDIR);
  }),
  access: onPath((calls, path: string, flags: number) => {
    const isExecutable = (calls.find(path).mode & 0o111) !== 0;
    if ((flags & X_OK) !== 0 && !isExecutable) fail('EACCES');
  }),
  ...createChangeVariants('chmod', (inode, mode) => void (inode.mode = inode.type | (mode & 0o7777))),
  ...createChangeVariants('chown', () => undefined),
  ...createChangeVariants('utimes', ({ times }, access, modify) => {
    times.access = access * 1000;
    times.modify = modify * 1000;
  }),

  readdir: onPath((calls, path: string, encoding: Encoding, withTypes: boolean) => {
    const entries = calls.find(path).list();
    const names = entries.map(([name]) => encode(name, encoding));
    return withTypes ? [names, entries.map(([, inode]) => ENTRY_TYPES[inode.type])] : names;
  }, 'scandir'),
  readdirRecursive: onPath(listTree, 'scandir'),
  mkdir: onPath((calls, path: string, mode: number, isRecursive: boolean) =>
    calls[isRecursive ? 'mkdirAll' : 'mkdir'](path, mode),
  ),
  mkdtemp: onPath((calls, prefix: string, encoding: Encoding) => {
    const path = pickFreePath(calls, prefix);
    calls.mkdir(path, 0o700);
    return encode(path, encoding);
  }),
  mkstemp: onPath((calls, prefix: string, encoding: Encoding) => {
    const path = pickFreePath(calls, prefix);
    return [encode(path, encoding), calls.open(path, O_RDWR | O_CREAT | O_EXCL, 0o600)];
  }),
  rmdir: onPath((calls, path: string) => calls.remove(path, 'directory')),
  unlink: onPath((calls, path: string) => calls.remove(path, 'file')),
  rmSync: onPath((calls, path: string, _: number, isRecursive: boolean) => {
    if (calls.tryFind(path, false) !== undefined) calls.remove(path, isRecursive ? 'tree' : 'file');
  }, 'rm'),
  rename: onTwoPaths((calls, from: string, to: string) => calls.rename(from, to)),
  link: onTwoPaths((calls, from: string, to: string) => calls.link(from, to)),
  symlink: onTwoPaths((calls, target: string, path: string) => calls.symlink(target, path)),
  readlink: onPath((calls, path: string, encoding: Encoding) => {
    const { type, target } = calls.find(path, false);
    return type === S_IFLNK ? encode(target, encoding) : fail('EINVAL');
  }),
  realpath: onPath((calls, path: string, encoding: Encoding) => encode(calls.realpath(path), encoding)),
};
