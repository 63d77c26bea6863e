/**
 * An agent is a splitbrain program that runs beside a node. It serves the methods of one object, so that the compiler
 * checks both ends. It reads calls from its standard input, one line of JSON each, responds in sequence on its standard
 * output, and exits when its input ends. This file has the agent's main loop and the harness's handle for it.
 */
import { createInterface } from 'node:readline';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { Conversation } from '../docker/conversation.ts';

/** The first call includes the start of the agent. */
const CALL_MS_MAX = 15_000;

type AgentReply = { readonly answer: unknown } | { readonly error: string };

type Method = (...args: never[]) => unknown;
type Call = readonly [method: string, ...args: unknown[]];

/** Calls a method of the object in its container. Arguments and results travel as JSON. */
export type Remote<T> = <Name extends keyof T & string>(
  method: Name,
  ...args: Parameters<Extract<T[Name], Method>>
) => Promise<Awaited<ReturnType<Extract<T[Name], Method>>>>;

export function invoke(object: object, [method, ...args]: Call): unknown {
  return (object as Record<string, (...args: unknown[]) => unknown>)[method](...args);
}

export async function serve(object: object): Promise<never> {
  const send = (reply: AgentReply): boolean => process.stdout.write(`${JSON.stringify(reply)}\n`);
  for await (const line of createInterface({ input: process.stdin })) {
    try {
      send({ answer: await invoke(object, JSON.parse(line) as Call) });
    } catch (error) {
      send({ error: messageOf(error) });
    }
  }
  process.exit();
}

export class Agent<Served> extends Conversation {
  /** Rejects with a HarnessError when the agent fails or has ended. */
  readonly call: Remote<Served> = async (...call): Promise<never> => {
    this.write(`${JSON.stringify(call)}\n`);
    const line = await this.next(performance.now() + CALL_MS_MAX);
    if (!line.startsWith('{'))
      throw new HarnessError(
        `The helper process that injects faults into a node printed unexpected output: ${line}`,
      );
    const reply = JSON.parse(line) as AgentReply;
    if ('error' in reply)
      throw new HarnessError(`The helper process that injects faults into a node failed: ${reply.error}`);
    return reply.answer as never;
  };
}
