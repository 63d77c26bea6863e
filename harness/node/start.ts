/** Starts a node program in any runtime. It checks the program's form, because a user's first mistakes appear here. */
import { fileURLToPath } from 'node:url';
import { UsageError } from '../base/errors.ts';
import { atFunction, describeValue } from '../base/mistake.ts';
import type { NodeContext, NodeProgram, RunningNode } from './program.ts';

const FORM = "a node program is a module with 'export const node: NodeProgram = { start(context) { … } }'";
const REMEDY = "return { status: () => ({ role: 'leader' }) } from start() once the node is ready";

export function requireExportedProgram(
  exports: Readonly<Record<string, unknown>>,
  module: string,
): NodeProgram {
  const program = exports['node'];
  if (isProgram(program)) return program;
  const what = program === undefined ? "exports no 'node'" : "exports a 'node' without start()";
  throw new UsageError(`${fileURLToPath(module)} ${what}: ${FORM}`);
}

/** Rejects with the program's own error, or with an explanation if `start` returns something else than a status. */
export async function startProgram(program: NodeProgram, context: NodeContext): Promise<RunningNode> {
  if (!isProgram(program)) throw new TypeError(`the module exports a 'node' without start(): ${FORM}`);
  const running: unknown = await program.start(context);
  if (isRunning(running)) return running;
  throw new TypeError(`start() gave ${describeValue(running)}${atStart(program)}: ${REMEDY}`);
}

/** Whether the export is a program with `functions`. An invalid export is left for `startProgram` to report. */
export function hasFunctions(program: unknown): boolean {
  return isProgram(program) && program.functions !== undefined;
}

export function describeSlowStart(program: NodeProgram): string {
  return `start() has not returned${atStart(program)}: ${REMEDY}, and use timers for work that never ends`;
}

function atStart(program: NodeProgram): string {
  return atFunction(Reflect.get(program, 'start'));
}

export function isProgram(value: unknown): value is NodeProgram {
  return typeof (value as Partial<NodeProgram> | null | undefined)?.start === 'function';
}

function isRunning(value: unknown): value is RunningNode {
  return typeof (value as Partial<RunningNode> | null | undefined)?.status === 'function';
}
