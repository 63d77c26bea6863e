/** One run of the command of `--record`, or one session of a person with a browser, in front of the proxy. */
import { randomUUID } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { UsageError } from '../../../base/errors.ts';
import { formatList, plural } from '../../../base/words.ts';
import { type SystemAccess, hostAndPort } from '../../../cluster/access.ts';
import { INSTANCE_PORT } from '../../../external/app/instance-protocol.ts';
import { describeService } from '../../../external/app/place.ts';
import { prepareBarrier, readReports } from '../../../project/barrier/barrier.ts';
import { type Foreign, describeForeign } from '../../../project/foreign.ts';
import type { ProcessStart } from '../../../external/system.ts';
import type { Group } from '../../../platform/process/group.ts';
import { RunMarks } from '../../../platform/process/marks.ts';
import { BODY_MIB_MAX, type Exchange } from './exchange.ts';
import { RecordingProxy } from './proxy.ts';
import type { Recorder } from './recorder.ts';
import { isUnfinishedWrite } from './requests.ts';
import { couldNotRun, describeExit, requirePerson, runSender, waitForPerson } from './senders.ts';

const NAMES_SHOWN_MAX = 5;
const NO_REQUEST =
  'No request was recorded. Send them to the address in SPLITBRAIN_URL; Vitest overwrites BASE_URL. If the tests ' +
  'run the application themselves, put their command after -- in place of --record.';

interface RecordOptions {
  /** A shell command, or `true` if a person sends the requests. */
  readonly command: string | true;
  /** Gets the command's output. */
  readonly file: string;
  readonly system: SystemAccess;
  readonly recorder: Recorder;
  /** The client gets its response only after this. */
  readonly afterRequest?: (command: Group | undefined) => Promise<void>;
  readonly say: (line: string, kind?: 'routine') => void;
  readonly signal: AbortSignal;
}

interface Recording {
  /** Why the recording is not enough for a pass, one sentence each. */
  readonly unknownReasons: readonly string[];
  readonly notes: readonly string[];
}

export async function recordRequests(options: RecordOptions): Promise<Recording> {
  const { system, recorder, afterRequest, say } = options;
  if (options.command === true) requirePerson();
  const unfinished = new Set<string>();
  const broken = new AbortController();
  const signal = AbortSignal.any([options.signal, broken.signal]);
  let group: Group | undefined;

  async function recordRequest(send: () => Promise<Exchange>): Promise<void> {
    const request = await recorder.record(send);
    if (isUnfinishedWrite(request) && unfinished.size < NAMES_SHOWN_MAX) unfinished.add(request.name);
    say(`recording: ${recorder.progress}`, 'routine');
    await afterRequest?.(group);
  }

  const instances = system.entries.map((node) => system.access(node, 0));
  const proxy = new RecordingProxy({
    address: instances[0].reach[INSTANCE_PORT],
    aliases: instances.flatMap(({ reach, advertised }) => [reach[INSTANCE_PORT], advertised[INSTANCE_PORT]]),
    takeTurn: (send) => recordRequest(send).catch((error: unknown) => broken.abort(error)),
  });
  const url = await proxy.listen();
  const sending = sendRequests({ ...options, signal }, url, (started) => (group = started));
  const unknownReasons = await sending.finally(() => proxy.close());
  broken.signal.throwIfAborted();
  say(`recorded ${recorder.progress}`);
  unknownReasons.push(...recorder.explainEmpty(NO_REQUEST));
  return { unknownReasons, notes: listNotes(unfinished, proxy) };
}

/** Returns the reasons for which the sender may have left requests out. */
async function sendRequests(
  options: RecordOptions,
  url: string,
  onStart: (group: Group) => void,
): Promise<string[]> {
  const { command, file, system, recorder, say, signal } = options;
  if (signal.aborted) return ['The recording was stopped before it began.'];
  let exit: number | string = 0;
  if (command === true) {
    say(`recording at ${url}: use the application there, then press Enter`);
    await waitForPerson(signal);
  } else {
    say(`recording with SPLITBRAIN_URL=${url}; the command's output goes to ${file}`);
    const { env = {}, ports = [] } = system.describeInstance?.(new URL(url).host) ?? {};
    // These three may be meant for a container.
    const { PATH: _path, HOME: _home, NODE_OPTIONS: _options, ...shared } = env;
    const variables = { ...shared, ...listServiceUrls(system), BASE_URL: url, SPLITBRAIN_URL: url };
    const [ending, foreign] = await behindBarrier(system, [...ports, Number(new URL(url).port)], (enclose) =>
      runSender(command, variables, file, signal, { onStart, enclose }),
    );
    if (foreign !== undefined) return [explainForeign(foreign, system)];
    exit = ending;
  }
  if (options.signal.aborted) return ['The recording was stopped early, so later requests are missing.'];
  if (couldNotRun(exit, recorder.requests))
    throw new UsageError(`--record: the shell cannot find or run the command; its message is in ${file}`);
  if (exit === 0) return [];
  return [
    `The recorded command ${describeExit(exit)}, so requests may be missing. Its output is in ${file}.`,
  ];
}

/** The command gets the target's databases by their own addresses, so the barrier redirects nothing. */
async function behindBarrier<T>(
  system: SystemAccess,
  ports: readonly number[],
  run: (enclose: (start: ProcessStart) => ProcessStart) => Promise<T>,
): Promise<[result: T, refused: Foreign | undefined]> {
  const databases = (system.databases?.() ?? []).map(({ address }) => hostAndPort(address));
  const hosts = await Promise.all(databases.map(({ host }) => lookup(host, { all: true })));
  const ownHosts = hosts.flat().map(({ address }) => address);
  const routes = { servers: {}, kinds: {}, ownPorts: [...ports, ...databases.map(({ port }) => port)] };
  const enclose = await prepareBarrier();
  const marks = new RunMarks(`record-${randomUUID()}`);
  try {
    const directory = marks.privateDirectory();
    const result = await run((start) => enclose(start, { directory, routes, ownHosts }));
    return [result, readReports(directory, 'foreign').at(0)];
  } finally {
    marks.remove();
  }
}

function explainForeign(foreign: Foreign, system: SystemAccess): string {
  return (
    `The recorded command connects to ${describeForeign(foreign)}, which splitbrain has not started, so that ` +
    `connection was refused. Let the command take its address from ${formatList(Object.keys(listServiceUrls(system)))}.`
  );
}

/** For tests that fill or reset a database themselves: `SPLITBRAIN_DB_URL` for the service `db`. */
function listServiceUrls(system: SystemAccess): Record<string, string> {
  const urls = (system.databases?.() ?? []).map(({ name, address, wire }) => {
    const variable = `SPLITBRAIN_${name.toUpperCase().replaceAll(/\W/g, '_')}_URL`;
    return [variable, describeService([address], wire).url] as const;
  });
  return Object.fromEntries(urls);
}

function listNotes(unfinished: ReadonlySet<string>, { webSockets }: RecordingProxy): string[] {
  const notes: string[] = [];
  if (unfinished.size > 0)
    notes.push(
      `Requests with a body above ${BODY_MIB_MAX} MiB, or that streamed or kept others waiting for seconds, were ` +
        `not raced, such as ${formatList([...unfinished])}.`,
    );
  if (webSockets > 0) notes.push(`The messages of ${plural(webSockets, 'WebSocket')} were not raced.`);
  return notes;
}
