/**
 * The client of both engines, MapReduce and dataflow. It puts a job's input into the file system, and reads the output
 * from there, as a user would. It does not rely on what the master says was committed. The nodes
 * also serve the file system, whose own client performs all other operations.
 */
import { completionOf, type ClientFactory, type Completion } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { messageOf } from '../../harness/base/errors.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { callWhenUp } from '../lib/call-when-up.ts';
import { client as filesClient } from '../dfs/client.ts';
import { RemoteFiles } from '../dfs/remote.ts';
import { inOrder } from '../lib/node-order.ts';
import type { JobStatus } from './protocol.ts';

/** How long `drain` waits for all jobs to end. After that, it is enough that the oldest one advances. */
const BACKLOG_MS = 5000;

const OWN = ['submit', 'result', 'drain', 'cancel', 'events'];

type Call = (path: string, body: JsonObject) => Promise<Reply>;

export const client: ClientFactory = (context) => {
  const [master] = context.nodes.toSorted(inOrder);
  const files = filesClient(context);
  let inputs = 0;
  const drain = drainer(() => context.now());
  return {
    async invoke(invocation, timeoutMs): Promise<Completion> {
      const { f, key, value } = invocation;
      if (!OWN.includes(f)) return files.invoke(invocation, timeoutMs);
      const deadline = context.now() + timeoutMs;
      const call: Call = (path, body) => callWhenUp(context, master, path, body, deadline - context.now());
      const id = key as string;
      try {
        if (f === 'drain') return { type: 'ok', value: await drain(call, timeoutMs / 2), node: master };
        if (f === 'result')
          return { type: 'ok', value: await resultOf(call, id, timeoutMs / 2), node: master };
        if (f === 'events') return { type: 'ok', value: await statesOf(call, id), node: master };
        if (f === 'cancel') {
          await context.sleep((value as { afterMs: number }).afterMs);
          const reply = await call('cancel', { id });
          if (reply.kind !== 'answer') return completionOf(reply, master);
          return { type: 'ok', value: { state: (reply.body as JobStatus).state }, node: master };
        }
        const { lines, ...settings } = value as JsonObject;
        const input = `/input/${context.session}-${++inputs}`;
        const text = (lines as string[]).map((line) => `${line}\n`).join('');
        await new RemoteFiles(call).put(input, [Buffer.from(text)]);
        return completionOf(await call('submit', { ...settings, id, input, output: outputOf(id) }), master);
      } catch (error) {
        // Only `submit` and `cancel` have an effect, and `call` never throws, so the error came before them.
        return { type: 'fail', error: messageOf(error), node: master };
      }
    },
  };
};

function outputOf(id: string): string {
  return `/output/${id}`;
}

/**
 * A drain returns null if no job is running. No fixed wait fits all jobs, because the backlog grows with the number of
 * clients, and a job can have many stages. The master runs the oldest job first. So after a while it is enough that
 * this job ends or begins a new stage, and the drain returns the jobs that are left. Otherwise it throws. A stuck job
 * is still found, because it becomes the oldest and stays so.
 */
function drainer(now: () => number): (call: Call, waitMs: number) => Promise<JsonObject | null> {
  let since: number | undefined;
  let seen: { readonly id: string; readonly stage: number } | undefined;
  return async (call, waitMs) => {
    since ??= now();
    const isLate = now() - since >= BACKLOG_MS;
    const reply = await call('_/status', {});
    if (reply.kind !== 'answer') throw new Error(reply.error);
    const { running, oldestStage: stage } = reply.body as { running: string[]; oldestStage: number };
    if (running.length === 0) return null;
    const [id, ...left] = running;
    const hasAdvanced = seen?.id === id && stage > seen.stage;
    seen = { id, stage };
    if (isLate && hasAdvanced) return { left: running };
    const oldest = isLate ? await call('job', { id, waitMs }) : undefined;
    if (oldest?.kind === 'answer' && (oldest.body as JobStatus).state !== 'running') return { left };
    throw new Error(`${id} is running`);
  };
}

async function statesOf(call: Call, id: string): Promise<string[]> {
  const reply = await call('events', {});
  if (reply.kind !== 'answer') throw new Error(reply.error);
  const { events } = reply.body as { events: { event: string; job: string; state: string }[] };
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
