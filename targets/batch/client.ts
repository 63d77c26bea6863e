/** The client of both engines. It reads a job's output from the file system, independently of the master. */
import { completionOf, type ClientFactory, type Completion } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { messageOf } from '../../harness/base/errors.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { callWhenUp } from '../lib/call-when-up.ts';
import { client as filesClient } from '../dfs/client.ts';
import { RemoteFiles } from '../dfs/remote.ts';
import { encode } from '../dfs/requests.ts';
import { inOrder } from '../lib/node-order.ts';
import type { Layout } from '../workloads/batch.ts';
import type { JobStatus } from './protocol.ts';

/** How long `drain` waits for all jobs to end. After that, it is enough that the oldest one advances. */
const BACKLOG_MS = 5000;

/** No task of the workloads writes this many files, so a task that does is in an endless loop. */
const WRITES_MAX = 2000;

const UPLOAD_TRIES = 5;

/** The file system's client performs all other operations. */
const JOB_OPERATIONS = ['submit', 'result', 'drain', 'cancel', 'events'];

/** Asks the master, unless it is given another node. */
type Call = (path: string, body: JsonObject, node?: NodeId) => Promise<Reply>;

type MasterStatus = { running: string[]; oldestStage: number; oldestAttempts: Record<string, NodeId> };

type Page = { cursor: string; events: { event: string; job: string; state: string }[] };

export const client: ClientFactory = (context) => {
  const [master] = context.nodes.toSorted(inOrder);
  const files = filesClient(context);
  let inputs = 0;
  let cursor: string | null = null;
  const drain = createDrain(() => context.now());
  return {
    async invoke(invocation, timeoutMs): Promise<Completion> {
      const { f, key, value } = invocation;
      if (!JOB_OPERATIONS.includes(f)) return files.invoke(invocation, timeoutMs);
      const deadline = context.now() + timeoutMs;
      const call: Call = (path, body, node = master) =>
        callWhenUp(context, node, path, body, deadline - context.now());
      const id = key as string;
      try {
        if (f === 'drain') return { type: 'ok', value: await drain(call, timeoutMs / 2), node: master };
        if (f === 'result')
          return { type: 'ok', value: await fetchResult(call, id, timeoutMs / 2), node: master };
        if (f === 'events') {
          const page = (await ask(call, 'events', value === null ? {} : { after: cursor })) as Page;
          ({ cursor } = page);
          return { type: 'ok', value: statesIn(page, id), node: master };
        }
        if (f === 'cancel') {
          await context.sleep((value as { afterMs: number }).afterMs);
          const reply = await call('cancel', { id });
          if (reply.kind !== 'answer') return completionOf(reply, master);
          return { type: 'ok', value: { state: (reply.body as JobStatus).state }, node: master };
        }
        const { lines, layout, ...settings } = value as JsonObject & { readonly layout?: Layout };
        const input = `/input/${context.session}-${++inputs}`;
        const body = { ...settings, id, input, output: outputFolder(id) };
        if (layout !== undefined) {
          await storeInput(call, input, lines as string[], layout, () => context.now() < deadline);
          return completionOf(await submitTwice(call, body), master);
        }
        const text = (lines as string[]).map((line) => `${line}\n`).join('');
        await new RemoteFiles(call).put(input, [Buffer.from(text)]);
        return completionOf(await call('submit', body), master);
      } catch (error) {
        // Only `submit` and `cancel` have an effect, and `call` never throws. So neither of them was sent.
        return { type: 'fail', error: messageOf(error), node: master };
      }
    },
  };
};

async function ask(call: Call, path: string, body: JsonObject): Promise<JsonObject> {
  const reply = await call(path, body);
  if (reply.kind !== 'answer') throw new Error(reply.error);
  return reply.body as JsonObject;
}

/** Stores the lines in a folder. Each piece of an upload is a chunk, so even a tiny file can have several. */
async function storeInput(
  call: Call,
  folder: string,
  lines: string[],
  layout: Layout,
  hasTime: () => boolean,
): Promise<void> {
  const { files, chunks, start, end, isOpen } = layout;
  const store = async (file: number): Promise<void> => {
    const path = `${folder}/${file}`;
    const fileLines = lines.slice(...evenRange(lines.length, file, files));
    // `isOpen` omits the last line end, unless the last line is empty and would disappear with it.
    const omitsLastEnd = fileLines.length === 0 || (isOpen && fileLines.at(-1) !== '');
    const bytes = new TextEncoder().encode(start + fileLines.join(end) + (omitsLastEnd ? '' : end));
    if (chunks === 1) return new RemoteFiles(call).write(path, bytes);
    const { upload } = await ask(call, 'begin-upload', { path });
    for (let chunk = 0, offset = 0; chunk < chunks; chunk++) {
      const piece = bytes.slice(...evenRange(bytes.length, chunk, chunks));
      await ask(call, 'upload', { upload, offset, base64: encode(piece, 'base64') });
      offset += piece.length;
    }
    await ask(call, 'finish-upload', { upload, path });
  };
  // An upload takes many requests, so it often fails. If the path exists, an earlier try has stored the file.
  const storeWithRetries = async (file: number, triesLeft: number): Promise<void> => {
    try {
      await store(file);
    } catch (error) {
      if (messageOf(error).startsWith('exists:')) return;
      if (triesLeft === 1 || !hasTime()) throw error;
      await storeWithRetries(file, triesLeft - 1);
    }
  };
  await Promise.all(Array.from({ length: files }, (_, file) => storeWithRetries(file, UPLOAD_TRIES)));
}

/** The range of the part with this index, when `length` items are divided into equal parts. */
function evenRange(length: number, index: number, parts: number): [start: number, end: number] {
  return [Math.floor((index * length) / parts), Math.floor(((index + 1) * length) / parts)];
}

/** Sends two copies at once, as a client does that repeats a request. A refusal counts only if both are refused. */
async function submitTwice(call: Call, body: JsonObject): Promise<Reply> {
  const { accepted: since } = await ask(call, '_/status', {});
  const replies = await Promise.all([call('submit', { ...body, since }), call('submit', { ...body, since })]);
  return (
    replies.find(({ kind }) => kind === 'answer') ?? replies.find(({ kind }) => kind === 'lost') ?? replies[0]
  );
}

function outputFolder(id: string): string {
  return `/output/${id}`;
}

/**
 * Creates the operation `drain`, which returns null if no job is running. No fixed wait suits every backlog, so after
 * `BACKLOG_MS` it also succeeds if the oldest job advances, and returns the jobs that are left. Otherwise it throws.
 * The master runs the oldest job first, so a stuck job becomes the oldest and is found.
 *
 * A job advances if it ends, begins a new stage, or has an attempt that writes further files during the wait. New
 * attempts do not count, because a job that repeats its tasks forever has them too.
 */
function createDrain(now: () => number): (call: Call, waitMs: number) => Promise<JsonObject | null> {
  let since: number | undefined;
  let seen: { readonly id: string; readonly stage: number } | undefined;
  return async (call, waitMs) => {
    since ??= now();
    const isLate = now() - since >= BACKLOG_MS;
    const status = (await ask(call, '_/status', {})) as MasterStatus;
    const { running, oldestStage: stage } = status;
    if (running.length === 0) return null;
    const [id, ...left] = running;
    const hasAdvanced = seen?.id === id && stage > seen.stage;
    seen = { id, stage };
    if (isLate && hasAdvanced) return { left: running };
    if (isLate) {
      const [before, oldest] = await Promise.all([countWrites(call, status), call('job', { id, waitMs })]);
      if (oldest.kind === 'answer' && (oldest.body as JobStatus).state !== 'running') return { left };
      if (oldest.kind === 'answer' && (await hasWrittenSince(call, before))) return { left: running };
    }
    throw new Error(`${id} is running`);
  };
}

/** How many files the attempts of the oldest job have written. Attempts that the master has given up are left out. */
async function countWrites(call: Call, { oldestAttempts }: MasterStatus): Promise<Map<string, number>> {
  const workers = [...new Set(Object.values(oldestAttempts))];
  const replies = await Promise.all(workers.map((worker) => call('_/status', {}, worker)));
  const writes = replies
    .filter((reply) => reply.kind === 'answer')
    .flatMap(({ body }) => Object.entries((body as { writes?: Record<string, number> }).writes ?? {}));
  return new Map(writes.filter(([attempt]) => attempt in oldestAttempts));
}

async function hasWrittenSince(call: Call, before: ReadonlyMap<string, number>): Promise<boolean> {
  if (before.size === 0) return false;
  const after = await countWrites(call, (await ask(call, '_/status', {})) as MasterStatus);
  return [...after].some(
    ([attempt, writes]) => writes > (before.get(attempt) ?? Infinity) && writes <= WRITES_MAX,
  );
}

function statesIn({ events }: Page, id: string): string[] {
  return events.filter(({ event, job }) => event === 'job' && job === id).map(({ state }) => state);
}

async function fetchResult(call: Call, id: string, waitMs: number): Promise<JsonObject> {
  const reply = await call('job', { id, waitMs });
  if (reply.kind === 'refused' && reply.details.unknown === true)
    return {
      state: 'unknown',
      ...(reply.details.mayBeForgotten === true && { parts: await readParts(call, id) }),
    };
  if (reply.kind !== 'answer') throw new Error(reply.error);
  const status = reply.body as JobStatus;
  if (status.state === 'running') throw new Error('the job is running');
  return { ...status, parts: await readParts(call, id) };
}

/** Reads the output of each committed attempt. A long output continues in files with a suffix such as `.00001`. */
async function readParts(call: Call, id: string): Promise<JsonObject[]> {
  const files = new RemoteFiles(call);
  const byAttempt = Map.groupBy(await files.list(outputFolder(id)), ({ path }) =>
    path.replace(/^.*\/|\.\d+$/g, ''),
  );
  const parts = Array.from(byAttempt, async ([file, attemptFiles]) => {
    const pieces: Uint8Array[] = [];
    for (const { path } of attemptFiles) for await (const piece of files.get(path)) pieces.push(piece);
    const lines = Buffer.concat(pieces).toString().split('\n').slice(0, -1);
    return { partition: Number(file.split('-')[1]), file, lines };
  });
  return Promise.all(parts);
}
