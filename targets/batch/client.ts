/**
 * The client of both engines, MapReduce and dataflow. It puts a job's input into the file system, and reads the output
 * from there, as a user would. It does not rely on what the master says was committed. The nodes
 * also serve the file system, whose own client performs all other operations.
 */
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

/** No task of the workloads writes this many files. One that does is taken to be in an endless loop. */
const WRITES_MAX = 2000;

const UPLOAD_TRIES = 5;

const OWN = ['submit', 'result', 'drain', 'cancel', 'events'];

/** Asks the master, unless it is given another node. */
type Call = (path: string, body: JsonObject, node?: NodeId) => Promise<Reply>;

type MasterStatus = { running: string[]; oldestStage: number; oldestAttempts: Record<string, NodeId> };

type Page = { cursor: string; events: { event: string; job: string; state: string }[] };

export const client: ClientFactory = (context) => {
  const [master] = context.nodes.toSorted(inOrder);
  const files = filesClient(context);
  let inputs = 0;
  let cursor: string | null = null;
  const drain = drainer(() => context.now());
  return {
    async invoke(invocation, timeoutMs): Promise<Completion> {
      const { f, key, value } = invocation;
      if (!OWN.includes(f)) return files.invoke(invocation, timeoutMs);
      const deadline = context.now() + timeoutMs;
      const call: Call = (path, body, node = master) =>
        callWhenUp(context, node, path, body, deadline - context.now());
      const id = key as string;
      try {
        if (f === 'drain') return { type: 'ok', value: await drain(call, timeoutMs / 2), node: master };
        if (f === 'result')
          return { type: 'ok', value: await resultOf(call, id, timeoutMs / 2), node: master };
        if (f === 'events') {
          const page = (await answerOf(call, 'events', value === null ? {} : { after: cursor })) as Page;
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
        const body = { ...settings, id, input, output: outputOf(id) };
        if (layout !== undefined) {
          await storeInput(call, input, lines as string[], layout, () => context.now() < deadline);
          return completionOf(await submitTwice(call, body), master);
        }
        const text = (lines as string[]).map((line) => `${line}\n`).join('');
        await new RemoteFiles(call).put(input, [Buffer.from(text)]);
        return completionOf(await call('submit', body), master);
      } catch (error) {
        // Only `submit` and `cancel` have an effect, and `call` never throws, so the error came before them.
        return { type: 'fail', error: messageOf(error), node: master };
      }
    },
  };
};

async function answerOf(call: Call, path: string, body: JsonObject): Promise<JsonObject> {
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
  const share = <T extends { length: number; slice(from: number, to: number): T }>(
    all: T,
    at: number,
    of: number,
  ): T => all.slice(Math.floor((at * all.length) / of), Math.floor(((at + 1) * all.length) / of));
  const store = async (file: number): Promise<void> => {
    const [path, own] = [`${folder}/${file}`, share(lines, file, files)];
    // An empty last line exists only by its line end.
    const last = own.length === 0 || (isOpen && own.at(-1) !== '') ? '' : end;
    const bytes = new TextEncoder().encode(start + own.join(end) + last);
    if (chunks === 1) return new RemoteFiles(call).write(path, bytes);
    const { upload } = await answerOf(call, 'begin-upload', { path });
    for (let chunk = 0, offset = 0; chunk < chunks; chunk++) {
      const piece = share(bytes, chunk, chunks);
      await answerOf(call, 'upload', { upload, offset, base64: encode(piece, 'base64') });
      offset += piece.length;
    }
    await answerOf(call, 'finish-upload', { upload, path });
  };
  // An upload takes many requests, so it often fails and is tried again. If the path exists, an earlier try has stored
  // the file.
  const storeSurely = async (file: number, triesLeft: number): Promise<void> => {
    try {
      await store(file);
    } catch (error) {
      if (messageOf(error).startsWith('exists:')) return;
      if (triesLeft === 1 || !hasTime()) throw error;
      await storeSurely(file, triesLeft - 1);
    }
  };
  await Promise.all(Array.from({ length: files }, (_, file) => storeSurely(file, UPLOAD_TRIES)));
}

/** Sends two copies at once, as a client does that repeats a request. A refusal counts only if both are refused. */
async function submitTwice(call: Call, body: JsonObject): Promise<Reply> {
  const { accepted: since } = await answerOf(call, '_/status', {});
  const replies = await Promise.all([call('submit', { ...body, since }), call('submit', { ...body, since })]);
  return (
    replies.find(({ kind }) => kind === 'answer') ?? replies.find(({ kind }) => kind === 'lost') ?? replies[0]
  );
}

function outputOf(id: string): string {
  return `/output/${id}`;
}

/**
 * A drain returns null if no job is running. No fixed wait fits all jobs: the backlog grows with the number of clients,
 * a job can have many stages, and a task with little memory writes hundreds of files. The master runs the oldest job
 * first. So after a while it is enough that this job advances, and the drain returns the jobs that are left. Otherwise
 * it throws. A stuck job is still found, because it becomes the oldest and stays so.
 *
 * A job advances if it ends, if it begins a new stage, or if one attempt lasts for the whole wait and writes further
 * files. New attempts do not count, because a job that goes in circles has them too.
 */
function drainer(now: () => number): (call: Call, waitMs: number) => Promise<JsonObject | null> {
  let since: number | undefined;
  let seen: { readonly id: string; readonly stage: number } | undefined;
  return async (call, waitMs) => {
    since ??= now();
    const isLate = now() - since >= BACKLOG_MS;
    const status = (await answerOf(call, '_/status', {})) as MasterStatus;
    const { running, oldestStage: stage } = status;
    if (running.length === 0) return null;
    const [id, ...left] = running;
    const hasAdvanced = seen?.id === id && stage > seen.stage;
    seen = { id, stage };
    if (isLate && hasAdvanced) return { left: running };
    if (isLate) {
      const [before, oldest] = await Promise.all([writesOf(call, status), call('job', { id, waitMs })]);
      if (oldest.kind === 'answer' && (oldest.body as JobStatus).state !== 'running') return { left };
      if (oldest.kind === 'answer' && (await hasWrittenSince(call, before))) return { left: running };
    }
    throw new Error(`${id} is running`);
  };
}

/** How many files the attempts of the oldest job have written. Attempts that the master has given up are left out. */
async function writesOf(call: Call, { oldestAttempts }: MasterStatus): Promise<Map<string, number>> {
  const workers = [...new Set(Object.values(oldestAttempts))];
  const replies = await Promise.all(workers.map((worker) => call('_/status', {}, worker)));
  const all = replies.flatMap((reply) =>
    reply.kind === 'answer'
      ? Object.entries((reply.body as { writes?: Record<string, number> }).writes ?? {})
      : [],
  );
  return new Map(all.filter(([attempt]) => attempt in oldestAttempts));
}

async function hasWrittenSince(call: Call, before: ReadonlyMap<string, number>): Promise<boolean> {
  if (before.size === 0) return false;
  const after = await writesOf(call, (await answerOf(call, '_/status', {})) as MasterStatus);
  return [...after].some(
    ([attempt, writes]) => writes > (before.get(attempt) ?? Infinity) && writes <= WRITES_MAX,
  );
}

function statesIn({ events }: Page, id: string): string[] {
  return events.filter(({ event, job }) => event === 'job' && job === id).map(({ state }) => state);
}

async function resultOf(call: Call, id: string, waitMs: number): Promise<JsonObject> {
  const reply = await call('job', { id, waitMs });
  if (reply.kind === 'refused' && reply.details.unknown === true)
    return {
      state: 'unknown',
      ...(reply.details.mayBeForgotten === true && { parts: await partsOf(call, id) }),
    };
  if (reply.kind !== 'answer') throw new Error(reply.error);
  const status = reply.body as JobStatus;
  if (status.state === 'running') throw new Error('the job is running');
  return { ...status, parts: await partsOf(call, id) };
}

/** The output of each committed attempt. A long one goes on in further files, whose names add a dot and a number. */
async function partsOf(call: Call, id: string): Promise<JsonObject[]> {
  const files = new RemoteFiles(call);
  const byAttempt = Map.groupBy(await files.list(outputOf(id)), ({ path }) =>
    path.replace(/^.*\/|\.\d+$/g, ''),
  );
  const parts = Array.from(byAttempt, async ([file, own]) => {
    const pieces: Uint8Array[] = [];
    for (const { path } of own) for await (const piece of files.get(path)) pieces.push(piece);
    const lines = Buffer.concat(pieces).toString().split('\n').slice(0, -1);
    return { partition: Number(file.split('-')[1]), file, lines };
  });
  return Promise.all(parts);
}
