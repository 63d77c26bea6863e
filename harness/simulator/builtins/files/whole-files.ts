/**
 * Simulates `readFile` and `writeFile`, for which Node.js bypasses the replaced native functions. Each consists of
 * several system calls, between which other calls can see an empty or a half-written file.
 */
import fs from 'node:fs';
import { callbackify, promisify } from 'node:util';
import type { Host } from '../../guard/host.ts';
import { asBytes } from '../randomness.ts';
import { type AnyFunction, replaceForApplications as replace } from '../replace.ts';
import { callBackLater, createAbortError } from '../timers.ts';
import { mounts } from './system-calls.ts';

/** Tells the caller of a job that nothing is left to read. */
const NO_DESCRIPTOR = -1;
const READ_BYTES = 65_536;

interface Options {
  readonly encoding?: BufferEncoding | 'buffer' | null;
  readonly flag?: fs.OpenMode;
  readonly mode?: fs.Mode;
  readonly flush?: boolean;
  readonly signal?: AbortSignal;
}

type Operation = keyof typeof STEPWISE;

const STEPWISE = { readFile, writeFile };

export function replaceWholeFiles(binding: object): void {
  replaceWithCallback('readFile');
  // Later releases of Node.js 26 read or write a whole file in one job of the thread pool.
  if (!('WriteFileJob' in binding)) return;
  replace(binding, 'ReadFileJob', (host, [path, flag]) => createJob(host, 'readFile', [path, { flag }]));
  replace(binding, 'WriteFileJob', (host, [path, flag, mode, data]) =>
    createJob(host, 'writeFile', [path, data, { flag, mode }]),
  );
  // Unlike `fs.promises.writeFile`, `fs.writeFile` has its own reference to the real class.
  replaceWithCallback('writeFile');
}

function replaceWithCallback(name: Operation): void {
  replace(fs, name, (host, args, _, real) => {
    const callbackIndex = args.findLastIndex((given) => typeof given === 'function');
    const [file, data] = args;
    const isFile =
      ['string', 'number'].includes(typeof file) || file instanceof Uint8Array || file instanceof URL;
    const hasData = name === 'readFile' || typeof data === 'string' || ArrayBuffer.isView(data);
    // The real function reports invalid arguments and an aborted signal before it starts any work.
    const isValid = callbackIndex >= 0 && isFile && hasData;
    if (!isValid || toOptions(args[callbackIndex - 1]).signal?.aborted === true) real(...args);
    else perform(host, name, args.slice(0, callbackIndex), args[callbackIndex] as AnyFunction);
  });
}

function createJob(host: Host, name: Operation, args: unknown[]): object {
  return {
    run(this: { ondone: AnyFunction }): void {
      perform(host, name, args, (error, bytes) => this.ondone(error, bytes, NO_DESCRIPTOR));
    },
  };
}

function perform(host: Host, name: Operation, args: unknown[], done: AnyFunction): void {
  if (mounts.get(host)?.threads === undefined)
    callBackLater(host, done, () => Reflect.apply(fs[`${name}Sync`], fs, args));
  else callbackify(() => Reflect.apply(STEPWISE[name], undefined, args) as Promise<unknown>)(done);
}

function toOptions(given: unknown): Options {
  return (typeof given === 'string' ? { encoding: given } : Object(given)) as Options;
}

async function withFile<T>(
  file: fs.PathOrFileDescriptor,
  { flag = 'r', mode, signal }: Options,
  use: (fd: number) => Promise<T>,
): Promise<T> {
  const fd = typeof file === 'number' ? file : await promisify(fs.open)(file, flag, mode);
  try {
    if (signal?.aborted === true) throw createAbortError(signal);
    return await use(fd);
  } finally {
    if (fd !== file) await promisify(fs.close)(fd);
  }
}

function readFile(file: fs.PathOrFileDescriptor, given: unknown): Promise<Buffer | string> {
  const { encoding, ...options } = toOptions(given);
  return withFile(file, options, async (fd) => {
    const { size } = await promisify(fs.fstat)(fd);
    const chunks: Buffer[] = [];
    // Like Node.js, this reads until the end of the file only if the reported size is 0.
    do {
      const buffer = Buffer.alloc(size || READ_BYTES);
      const { bytesRead } = await promisify(fs.read)(fd, buffer, 0, buffer.length, null);
      chunks.push(buffer.subarray(0, bytesRead));
    } while (size === 0 && chunks.at(-1)?.length !== 0);
    const bytes = Buffer.concat(chunks);
    return encoding && encoding !== 'buffer' ? bytes.toString(encoding) : bytes;
  });
}

function writeFile(file: fs.PathOrFileDescriptor, data: unknown, given: unknown): Promise<void> {
  const { encoding, flush, flag = 'w', ...options } = toOptions(given);
  let rest = typeof data === 'string' ? Buffer.from(data, encoding as BufferEncoding) : asBytes(data);
  return withFile(file, { ...options, flag }, async (fd) => {
    while (rest.length > 0) rest = rest.subarray((await promisify(fs.write)(fd, rest)).bytesWritten);
    if (flush === true) await promisify(fs.fsync)(fd);
  });
}
