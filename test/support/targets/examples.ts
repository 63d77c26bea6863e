/**
 * Reads and performs the example requests in the READMEs of the primitives. docs/primitives.md describes their
 * form. A session is a block that begins with `splitbrain up`, with the blocks that follow it.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { upCommand } from '../../../harness/cli/up.ts';
import { parseNodeOptions } from '../../../harness/tasks/up/node-options.ts';
import type { ClientContext } from '../../../harness/client/client.ts';
import type { Reply } from '../../../harness/cluster/cluster.ts';
import { planClusterNodes, nodeNames } from '../../../harness/run/cluster-nodes.ts';
import { loadTarget } from '../../../harness/run/target/load-target.ts';
import { resolveTargetModule } from '../../../harness/run/target/reference.ts';
import { targets } from '../../../targets/index.ts';
import { ROOT } from '../e2e/cli.ts';
import { argumentsOf } from '../e2e/page-steps.ts';
import { simulated, type Simulated } from './simulated.ts';

export interface Example {
  readonly line: string;
  /** A node's name, or `leader`. */
  readonly node: string;
  readonly request: string;
  readonly body: JsonObject;
  readonly expected: { readonly answer: Json; readonly isSoon: boolean } | { readonly refusal: string };
}

export interface Session {
  readonly page: string;
  /** The arguments of `splitbrain`, from `up` on. */
  readonly args: readonly string[];
  readonly examples: Example[];
}

export type Nodes = Pick<ClientContext, 'nodes' | 'call' | 'sleep' | 'now'>;
/** The values that answers gave to names such as `$token`. */
export type Bindings = Map<string, Json>;

const PATIENCE_MS = 20_000;
const TEXT = /"(?:[^"\\]|\\.)*"/.source;
const LINE = new RegExp(`^(\\S+) +(\\S+) +((?:${TEXT}|[^"#])+)# (soon |refused: )?(.*)$`);

export const PAGES = globSync(['docs/primitives.md', 'targets/*/README.md'], { cwd: ROOT })
  .filter((page) => !/^targets\/(?:examples|external)\//.test(page))
  .sort();

export function sessionsOf(page: string, markdown = readFileSync(join(ROOT, page), 'utf8')): Session[] {
  const sessions: Session[] = [];
  for (const [, block] of markdown.matchAll(/^```requests\n(.*?)^```$/gms)) {
    for (const line of block.replaceAll(/\n +/g, ' ').split('\n').filter(Boolean)) {
      if (line.startsWith('npx '))
        sessions.push({ page, args: argumentsOf(line.split(/ +#/)[0]), examples: [] });
      else (sessions.at(-1) ?? assert.fail(`${page}: no "up" before ${line}`)).examples.push(exampleOf(line));
    }
  }
  return sessions;
}

function exampleOf(line: string): Example {
  const [, node, request, body, how, rest] = LINE.exec(line) ?? assert.fail(`no example: ${line}`);
  const expected =
    how === 'refused: ' ? { refusal: rest } : { answer: parsed(rest), isSoon: how === 'soon ' };
  return { line, node, request, body: parsed(body) as JsonObject, expected };
}

/** JSON in which `…` and `$name` have become texts. */
function parsed(text: string): Json {
  const quoted = text.replaceAll(new RegExp(`${TEXT}|…|\\$\\w+`, 'g'), (part) =>
    part.startsWith('"') ? part : `"${part}"`,
  );
  try {
    return JSON.parse(quoted) as Json;
  } catch {
    return assert.fail(`no JSON: ${text}`);
  }
}

const isName = (value: Json): value is string => typeof value === 'string' && /^\$\w+$/.test(value);

export function bound<T extends Json>(value: T, bindings: Bindings): T {
  return JSON.parse(JSON.stringify(value), (_, part: Json) =>
    isName(part) ? (bindings.get(part) ?? null) : part,
  ) as T;
}

function matches(pattern: Json, value: Json | undefined, bindings: Bindings): boolean {
  if (value === undefined) return false;
  if (pattern === '…') return true;
  if (isName(pattern)) return bindings.set(pattern, value).has(pattern);
  if (typeof pattern === 'string' && pattern.endsWith('…'))
    return typeof value === 'string' && value.startsWith(pattern.slice(0, -1));
  if (Array.isArray(pattern))
    return (
      Array.isArray(value) &&
      value.length === pattern.length &&
      pattern.every((part, at) => matches(part, value[at], bindings))
    );
  if (!isJsonObject(pattern)) return pattern === value;
  return (
    isJsonObject(value) && Object.keys(pattern).every((key) => matches(pattern[key], value[key], bindings))
  );
}

export function isExpected({ expected }: Example, reply: Reply, bindings: Bindings): boolean {
  if ('refusal' in expected) return reply.kind === 'refused' && reply.error.includes(expected.refusal);
  return reply.kind === 'answer' && matches(expected.answer, reply.body, bindings);
}

/** Sends the request until it is answered as shown. Only a refusal, or an answer that comes `soon`, is tried again. */
export async function perform(example: Example, cluster: Nodes, bindings: Bindings): Promise<void> {
  const { line, node, request, body, expected } = example;
  const deadline = cluster.now() + PATIENCE_MS;
  for (;;) {
    const replies: Record<string, Reply> = {};
    const fail = (): never => assert.fail(`${line}\ngot ${JSON.stringify(replies).slice(0, 2000)}`);
    for (const asked of node === 'leader' ? cluster.nodes : [node]) {
      const reply = await cluster.call(asked, request, bound(body, bindings), PATIENCE_MS);
      replies[asked] = reply;
      if (isExpected(example, reply, bindings)) return;
      if (reply.kind !== 'refused' && !('isSoon' in expected && expected.isSoon)) fail();
    }
    if (cluster.now() > deadline) fail();
    await cluster.sleep(100);
  }
}

/** The cluster that the session's `up` starts, with the same nodes and options, but simulated. */
export async function simulatedUp({ args }: Session): Promise<Simulated> {
  const command = upCommand()
    .exitOverride()
    .action(() => undefined)
    .parse(args.slice(1), { from: 'user' });
  const { nodes: count, spares = 0, option, variant } = command.opts();
  const target = await loadTarget(resolveTargetModule(command.args[0], targets));
  const nodes = nodeNames(Number(count ?? target.nodes));
  const members = { nodes, spares: nodeNames(Number(spares), nodes.length), variant };
  return simulated(
    planClusterNodes(members, { ...target, options: parseNodeOptions(target, option) }, new Set()),
  );
}
