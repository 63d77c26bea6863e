/**
 * Runs the user's command for `--record`, behind the barrier. The command gets the addresses of the recording proxy and
 * of the target's databases in environment variables.
 */
import { randomUUID } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { formatList } from '../../../base/words.ts';
import { type SystemAccess, hostAndPort } from '../../../cluster/access.ts';
import { describeService } from '../../../external/app/place.ts';
import type { ProcessStart } from '../../../external/barrier.ts';
import type { Group } from '../../../platform/process/group.ts';
import { RunMarks } from '../../../platform/process/marks.ts';
import { prepareBarrier, readReports } from '../../../project/barrier/barrier.ts';
import { findExposure } from '../../../project/barrier/exposure.ts';
import { type Foreign, describeForeign } from '../../../project/foreign.ts';
import { type Exit, runSender } from './senders.ts';

interface CommandOptions {
  readonly command: string;
  /** The path of the file that gets the command's output. */
  readonly file: string;
  readonly system: SystemAccess;
  readonly proxyUrl: string;
  readonly signal: AbortSignal;
  readonly onStart: (processes: Group) => void;
}

interface CommandResult {
  readonly exit: Exit;
  readonly refusedConnection: Foreign | undefined;
}

export function runRecordedCommand(options: CommandOptions): Promise<CommandResult> {
  const { command, file, system, proxyUrl, signal, onStart } = options;
  const { variables, ports } = describeCommandEnvironment(system, proxyUrl);
  return runBehindBarrier(system, ports, (enclose) =>
    runSender(command, variables, file, signal, { onStart, enclose }),
  );
}

/** Returns the command's environment variables, which include the application's own, and the ports that they name. */
function describeCommandEnvironment(
  system: SystemAccess,
  proxyUrl: string,
): { variables: Record<string, string>; ports: number[] } {
  const { host, port } = new URL(proxyUrl);
  const { env = {}, ports = [] } = system.describeInstance?.(host) ?? {};
  // The application's values of these three variables may be meant for a container.
  const { PATH: _path, HOME: _home, NODE_OPTIONS: _nodeOptions, ...applicationVariables } = env;
  return {
    variables: {
      ...applicationVariables,
      ...listServiceUrls(system),
      BASE_URL: proxyUrl,
      SPLITBRAIN_URL: proxyUrl,
    },
    ports: [...ports, Number(port)],
  };
}

/**
 * The command gets the real addresses of the target's databases, so the barrier only allows them, and redirects
 * nothing. `run` must pass the start of its process through `enclose`.
 */
async function runBehindBarrier(
  system: SystemAccess,
  allowedPorts: readonly number[],
  run: (enclose: (start: ProcessStart) => ProcessStart) => Promise<Exit>,
): Promise<CommandResult> {
  const databases = (system.databases?.() ?? []).map(({ address }) => hostAndPort(address));
  const resolvedHosts = await Promise.all(databases.map(({ host }) => lookup(host, { all: true })));
  const ownHosts = resolvedHosts.flat().map(({ address }) => address);
  const routes = {
    servers: {},
    kinds: {},
    ownPorts: [...allowedPorts, ...databases.map(({ port }) => port)],
  };
  // A cluster checks this only if its application runs as local processes, so it is checked here too.
  const exposure = await findExposure(process.cwd());
  if (exposure !== undefined) throw exposure;
  const enclose = await prepareBarrier();
  // The barrier writes its reports into a temporary directory, which `marks` creates and removes.
  const marks = new RunMarks(`record-${randomUUID()}`);
  try {
    const directory = marks.privateDirectory();
    const exit = await run((start) => enclose(start, { directory, routes, ownHosts }));
    return { exit, refusedConnection: readReports(directory, 'foreign').at(0) };
  } finally {
    marks.remove();
  }
}

export function explainRefusedConnection(connection: Foreign, system: SystemAccess): string {
  const variableNames = formatList(Object.keys(listServiceUrls(system)));
  return (
    `The recorded command connects to ${describeForeign(connection)}, which splitbrain has not started, so that ` +
    `connection was refused. Let the command take its address from ${variableNames}.`
  );
}

/** Returns variables for tests that fill or reset a database themselves: `SPLITBRAIN_DB_URL` for the service `db`. */
function listServiceUrls(system: SystemAccess): Record<string, string> {
  const entries = (system.databases?.() ?? []).map(({ name, address, wire }) => {
    const variable = `SPLITBRAIN_${name.toUpperCase().replaceAll(/\W/g, '_')}_URL`;
    return [variable, describeService([address], wire).url] as const;
  });
  return Object.fromEntries(entries);
}
