/**
 * The runtime of `maelstrom(…)`: local processes whose messages pass through the harness. targets/maelstrom has the
 * workloads and the manual.
 */
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { explainLack, getAbilities, listAbilities } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { resolveCommand } from '../../platform/process/command.ts';
import { processRuntime } from '../../programs/process/runtime.ts';
import { UsageError } from '../../base/errors.ts';
import type { Maelstrom } from '../system.ts';
import { MaelstromCluster } from './cluster.ts';
import { SERVICES } from './services.ts';

/** The time for a node to answer `init`, the same as in Maelstrom. */
const READY_MS = 10_000;

/** Throws a UsageError if the program is missing. Relative paths start at `base`. */
export function maelstromRuntime(system: Maelstrom & { readonly command: string }, base: string): Runtime {
  const { args = [], env, nodes, print = [], readyTimeoutMs = READY_MS } = system;
  const latency = { meanMs: system.latencyMs ?? 0, distribution: system.latencyDistribution ?? 'constant' };
  requireNodeNames('system.nodes', nodes ?? []);
  const program = {
    command: resolveCommand(system.command, base, 'maelstrom(…)'),
    args: args.map((argument) => anchored(argument, base)),
    env: { ...process.env, ...env },
  };
  return {
    ...processRuntime,
    summary: "local processes that speak Maelstrom's protocol; the harness routes their messages",
    abilities: getAbilities('maelstrom'),
    lacks: explainLack(listAbilities('link'), "Maelstrom's nodes have no connections"),
    firstNumber: 0,
    ...(nodes && { nodes }),
    // Most programs for Maelstrom keep their state in memory, so a kill is not among the default faults.
    nemesis: 'partition,pause',
    create: (plan) => new MaelstromCluster(plan, { program, latency, print, readyTimeoutMs }),
  };
}

/** Throws a UsageError for a name that cannot be both an address of messages and the name of a directory. */
export function requireNodeNames(where: string, names: readonly string[]): void {
  for (const [place, name] of names.entries()) {
    const refuse = (flaw: string): UsageError => new UsageError(`${where}: ${JSON.stringify(name)} ${flaw}`);
    if (!/^\w[\w.-]*$/.test(name))
      throw refuse('is not a valid node name; use letters, digits, ".", "_" and "-"');
    if (names.indexOf(name) < place) throw refuse('is listed twice');
    if (/^c\d+$/.test(name) || Object.hasOwn(SERVICES, name))
      throw refuse('is the name of a client or a service; choose another');
  }
}

/**
 * Each node has a working directory of its own, so a path that exists at `base` becomes absolute, also after
 * `--option=`. A directory needs a slash or a dot: a plain word such as `broadcast` is more likely a subcommand.
 */
export function anchored(argument: string, base: string): string {
  const option = /^-[\w.-]+=/.exec(argument)?.[0] ?? '';
  const path = argument.slice(option.length);
  const absolute = resolve(base, path);
  const isPath = existsSync(absolute) && (/[./]/.test(path) || statSync(absolute).isFile());
  return isPath ? option + absolute + (path.endsWith('/') ? '/' : '') : argument;
}
