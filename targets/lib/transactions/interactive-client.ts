/**
 * Performs an operation of a workload as an interactive transaction, with a request for each step. An append is a read
 * and then a write of the longer list, so only locks that last between requests keep it from losing an update.
 *
 * Nothing takes effect without a commit. So the outcome is unknown only if the answer to the commit is lost.
 */
import { asList, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { completionOf, type ClientContext, type Completion } from '../../../harness/client/client.ts';
import { callWhenUp } from '../call-when-up.ts';
import { coordinatorOf } from './roles.ts';
import type { Step } from './steps.ts';

/** A client that abandons its transaction sends nothing more. */
export type Ending = 'commit' | 'abort' | 'abandon';

/** The client holds its locks for `thinkMs` before it ends the transaction. */
type End = readonly [Ending] | readonly [Ending, thinkMs: number];
type Script = readonly [readonly ['begin'], ...Step[], End];
type Ask = (path: string, body?: JsonObject) => Promise<Completion>;

export function isScript(value: Json): value is Script {
  const [first] = asList(value);
  return Array.isArray(first) && first[0] === 'begin';
}

export const endedBy = (ending: Ending): string => `the client chose to ${ending}`;

export async function interact(
  context: ClientContext,
  script: Script,
  timeoutMs: number,
): Promise<Completion> {
  const node = coordinatorOf(context.nodes);
  const deadline = context.now() + timeoutMs;
  const failed = (error: Json): Completion => ({ type: 'fail', error, node });
  const begun = completionOf(await callWhenUp(context, node, 'begin', {}, timeoutMs), node);
  if (begun.type !== 'ok') return failed(begun.error);
  const ask: Ask = async (path, body) => {
    const leftMs = deadline - context.now();
    if (leftMs < 1) return failed('no time was left');
    const reply = await context.call(node, path, { ...(begun.value as JsonObject), ...body }, leftMs);
    return completionOf(reply, node);
  };
  const performed: Json[] = [];
  for (const step of script.slice(1, -1) as Step[]) {
    const answer = await perform(step, ask);
    if (answer.type !== 'ok') {
      await ask('abort');
      return failed(answer.error);
    }
    performed.push(step[0] === 'r' ? ['r', step[1], (answer.value as JsonObject)['value']] : step);
  }
  const end = script[script.length - 1] as End;
  const [ending, thinkMs = 0] = end;
  if (thinkMs > 0) await context.sleep(Math.max(0, Math.min(thinkMs, deadline - context.now())));
  if (ending === 'abandon') return failed(endedBy(ending));
  const ended = await ask(ending);
  if (ending === 'abort') return failed(ended.type === 'ok' ? endedBy(ending) : ended.error);
  return ended.type === 'ok' ? { ...ended, value: [['begin'], ...performed, end] } : ended;
}

async function perform([f, key, value]: Step, ask: Ask): Promise<Completion> {
  if (f === 'w') return ask('write', { key, value });
  if (f === 'delete') return ask('delete', { key });
  const read = await ask('read', { key });
  if (f === 'r' || read.type !== 'ok') return read;
  const list = (read.value as JsonObject)['value'] ?? [];
  if (!Array.isArray(list)) return { type: 'fail', error: 'not-a-list' };
  return ask('write', { key, value: [...(list as readonly Json[]), value] });
}
