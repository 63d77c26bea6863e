/**
 * The client of the workloads. In the workload `files` each key is a folder, and in the others each key is a file.
 *
 * After a failure the client moves to another node, so all clients can gather at the one node that had no fault. If
 * that node fails while they are idle, each would lose its next operation. So an idle client checks its node first.
 */
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { ClientFactory } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { withLargeValues } from '../lib/large-values.ts';
import type { FileInfo } from './file-system.ts';
import type { Moves } from './messages.ts';

/** Pause after a failure. Without it, dead nodes would fill the history. */
const PAUSE_MS = 100;
/** After so long without an operation, a client checks its node. The check may take this share of the timeout. */
const CHECK = { idleMs: 1000, share: 0.25 };
/** These refusals describe the state of the files, so they count as results. That of an expired upload does not. */
const RESULT_REFUSALS = /^(?:exists|conflict|missing(?=: there is no file))/;

type Call = (request: string, body: JsonObject) => Promise<Reply>;

export const client: ClientFactory = withLargeValues((context) => {
  let { node } = context;
  let idleSince = context.now();
  const checkNode = async (timeoutMs: number): Promise<void> => {
    const reply = await context.call(node, 'list', { path: '/unused' }, timeoutMs);
    const others = (context.near ?? context.nodes).filter((other) => other !== node);
    if (reply.kind !== 'answer' && others.length > 0) node = context.random.pick(others);
  };
  return {
    async invoke({ f, key = null, value }, timeoutMs) {
      const deadline = context.now() + timeoutMs;
      if (context.now() - idleSince >= CHECK.idleMs) await checkNode(CHECK.share * timeoutMs);
      const call: Call = (request, body) =>
        context.call(node, request, body, Math.max(1, deadline - context.now()));
      const name = typeof key === 'string' ? key : canonical(key);
      const reply = await (isJsonObject(value)
        ? onFiles(call, f, `/files/${name}`, value)
        : onRecords(call, f, `/records/${name}`, value));
      idleSince = context.now();
      if (reply.kind === 'answer') return { type: 'ok', value: reply.body, node };
      const asked = node;
      node = context.random.pick(context.near ?? context.nodes);
      if (reply.kind === 'refused') await context.sleep(PAUSE_MS);
      // A read has no effect, so without an answer it counts as failed.
      const hasNoEffect = reply.kind === 'refused' || f === 'read' || f === 'list';
      return { type: hasNoEffect ? 'fail' : 'info', error: reply.error, node: asked };
    },
  };
});

const answer = (body: Json): Reply => ({ kind: 'answer', body });

async function onRecords(call: Call, f: string, path: string, record: Json): Promise<Reply> {
  const reply = await call(f, f === 'read' ? { path } : { path, text: record });
  if (reply.kind === 'refused' && reply.error.startsWith('missing:')) return answer('');
  if (reply.kind !== 'answer') return reply;
  const body = reply.body as JsonObject;
  return answer(f === 'read' ? body.text : { record, ...body });
}

async function onFiles(call: Call, f: string, root: string, argument: JsonObject): Promise<Reply> {
  const { path = '', text = '', moves = [] } = argument as { path?: string; text?: string; moves?: Moves };
  const body = { path: root + path, text, moves: moves.map(([from, to]) => [root + from, root + to]) };
  const { pieceBytes, repeats = false } = argument as { pieceBytes?: number; repeats?: boolean };
  const send = (): Promise<Reply> => {
    if (f === 'upload') return upload(call, body.path, text, repeats);
    return pieceBytes === undefined ? call(f, body) : readInPieces(call, body.path, pieceBytes);
  };
  const reply = await send();
  const refused = reply.kind === 'refused' ? RESULT_REFUSALS.exec(reply.error)?.[0] : undefined;
  if (refused !== undefined) return answer({ refused });
  if (reply.kind !== 'answer') return reply;
  if (f === 'read') return answer((reply.body as JsonObject).text);
  if (f !== 'list') return reply;
  const files = reply.body as unknown as FileInfo[];
  return answer(files.map((file) => [file.path.slice(root.length), file.length]));
}

/** A file of this workload never changes, so its pieces add up to one read, unless another file takes the path. */
async function readInPieces(call: Call, path: string, length: number): Promise<Reply> {
  const identities = new Set<Json>();
  for (let offset = 0, text = ''; ; offset += length) {
    const reply = await call('read', { path, offset, length });
    if (reply.kind !== 'answer') return reply;
    const piece = reply.body as { text: string; file: Json };
    identities.add(piece.file);
    if (identities.size > 1) return { kind: 'refused', error: `${path} was replaced`, details: {} };
    text += piece.text;
    if (piece.text.length < length) return answer({ text });
  }
}

/** Sends the text in two pieces. Only the last request can make the file appear, so any earlier failure is certain. */
async function upload(call: Call, path: string, text: string, repeats: boolean): Promise<Reply> {
  const asFailure = (reply: Reply): Reply =>
    reply.kind === 'lost' ? { kind: 'refused', error: reply.error, details: {} } : reply;
  const begun = await call('begin-upload', { path });
  if (begun.kind !== 'answer') return asFailure(begun);
  const { upload } = begun.body as JsonObject;
  const half = Math.ceil(text.length / 2);
  const chunks: Json[] = [];
  for (const offset of [0, half]) {
    const piece = text.slice(offset, offset + half);
    const sent = await call('upload', { upload, offset, text: piece });
    if (sent.kind !== 'answer') return asFailure(sent);
    chunks.push(...(sent.body as { chunks: Json[] }).chunks);
    // The node must refuse the repeated piece. If it does not, a later read shows that.
    if (repeats) await call('upload', { upload, offset, base64: Buffer.from(piece).toString('base64') });
  }
  const finished = await call('finish-upload', { upload, path });
  return finished.kind === 'answer' ? answer({ chunks }) : finished;
}
