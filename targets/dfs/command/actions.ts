/** The subcommands of `splitbrain dfs`. Files are streamed, so they can have any size. */
import { createReadStream, createWriteStream, existsSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { printable } from '../../../harness/base/words.ts';
import type { FileInfo } from '../file-system.ts';
import { RemoteFiles } from '../remote.ts';
import { callNode } from '../../../harness/cluster/call.ts';
import { HarnessError, messageOf, UsageError } from '../../../harness/base/errors.ts';
import { Refusal } from '../../../harness/node/program.ts';
import { asText, terminalObserver } from '../../../harness/tasks/common/terminal.ts';

const TIMEOUT_MS = 30_000;
const REMEDY = 'give the address of a node, as "splitbrain up dfs" prints it';

interface Options {
  readonly at: string;
  readonly chunks?: boolean;
  readonly recursive?: boolean;
}

export type Action = (files: RemoteFiles, args: readonly string[], options: Options) => Promise<void>;

export async function run(action: Action, args: readonly string[], options: Options): Promise<void> {
  const files = await connect(options.at);
  try {
    await action(files, args, options);
  } catch (error) {
    const message = printable(messageOf(error));
    const isUsageError = error instanceof Refusal || error instanceof UsageError;
    throw isUsageError ? new UsageError(message) : new HarnessError(message);
  }
}

/** Makes sure first that the node has a file system, because other targets also serve `write` and `append`. */
async function connect(at: string): Promise<RemoteFiles> {
  const address = URL.parse(at.includes('://') ? at : `http://${at}`)?.origin ?? '';
  if (!/^http:.*:\d+$/.test(address))
    throw new UsageError(`--at: "${printable(at)}" is not an address; ${REMEDY}`);
  const probe = await callNode(address, 'begin-upload', {}, TIMEOUT_MS);
  const response = probe.kind === 'answer' ? 'an unexpected response' : printable(probe.error);
  if (!response.startsWith('bad-request')) {
    throw new UsageError(`--at: no file system responds at ${address} (${response}); ${REMEDY}`);
  }
  return new RemoteFiles(async (path, body) => {
    const reply = await callNode(address, path, body, TIMEOUT_MS);
    if (reply.kind !== 'lost') return reply;
    throw new HarnessError(
      `${address}: ${reply.error}; the outcome is unknown, so check with "splitbrain dfs ls" before you retry`,
    );
  });
}

export async function put(files: RemoteFiles, [local, to = '/']: readonly string[]): Promise<void> {
  if (local === '-' && to.endsWith('/'))
    throw new UsageError('put -: standard input needs a destination file name, such as /notes.txt');
  const path = resolveDestination(to, local);
  await explainLocalErrors(`read ${local}`, async () => {
    const total = local === '-' ? 0 : statSync(local).size;
    await files.put(path, withProgress(path, total, local === '-' ? process.stdin : createReadStream(local)));
  });
}

export async function get(files: RemoteFiles, [path, to = '-']: readonly string[]): Promise<void> {
  const [file] = await listExisting(files, path);
  if (file.path !== path)
    throw new UsageError(`${path} is a folder; get one of its files, such as ${file.path}`);
  const local = existsSync(to) && statSync(to).isDirectory() ? join(to, basename(path)) : to;
  const isShown = to === '-' && process.stdout.isTTY;
  const pieces = isShown ? asText(files.get(path)) : withProgress(path, file.length, files.get(path));
  const sink = to === '-' ? process.stdout : createWriteStream(local);
  await explainLocalErrors(`write ${local}`, () => pipeline(pieces, sink, { end: to !== '-' }));
}

export async function append(files: RemoteFiles, [path, line]: readonly string[]): Promise<void> {
  process.stdout.write(`${await files.append(path, Buffer.from(`${line}\n`))}\n`);
}

export async function list(
  files: RemoteFiles,
  [path = '/']: readonly string[],
  options: Options,
): Promise<void> {
  const print = (bytes: number, text: string): void =>
    void process.stdout.write(`${String(bytes).padStart(12)}  ${printable(text)}\n`);
  for (const file of await (path === '/' ? files.list(path) : listExisting(files, path))) {
    print(file.length, file.path);
    if (options.chunks !== true) continue;
    for (const { length, servers } of file.chunks) print(length, `  on ${servers.toSorted().join(' ')}`);
  }
}

export async function move(files: RemoteFiles, [from, to]: readonly string[]): Promise<void> {
  const { length } = from.replace(/\/$/, '');
  const found = await listExisting(files, from);
  await files.rename(found.map(({ path }) => [path, resolveDestination(to, from) + path.slice(length)]));
}

export async function remove(
  files: RemoteFiles,
  [path]: readonly string[],
  { recursive }: Options,
): Promise<void> {
  if (recursive !== true && (await listExisting(files, path)).some((file) => file.path !== path)) {
    throw new UsageError(`${path} is a folder; add --recursive to remove all files under it`);
  }
  await files.remove(path);
}

/** A destination that ends with a slash is a folder, in which the source keeps its name. */
function resolveDestination(destination: string, source: string): string {
  return destination.endsWith('/') ? destination + basename(source) : destination;
}

async function listExisting(files: RemoteFiles, path: string): Promise<readonly FileInfo[]> {
  const found = await files.list(path);
  if (found.length === 0)
    throw new UsageError(`there is no file or folder ${path}; "splitbrain dfs ls" lists all`);
  return found;
}

/** Turns a local I/O error into "cannot <what>". A reader that closes its pipe early (`| head`) is no error. */
async function explainLocalErrors(what: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    const { syscall, code } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    if (code !== 'EPIPE') throw new UsageError(`cannot ${what}: ${messageOf(error)}`);
  }
}

/** `total` is 0 if it is unknown. */
async function* withProgress(
  path: string,
  total: number,
  pieces: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`;
  const observer = terminalObserver(false);
  const rest = `${total > 0 ? ` of ${megabytes(total)}` : ''} · ${printable(path)}`;
  let done = 0;
  observer.watch((columns) => (megabytes(done) + rest).slice(0, columns));
  try {
    for await (const piece of pieces) {
      yield piece;
      done += piece.length;
    }
  } finally {
    observer.end();
  }
}
