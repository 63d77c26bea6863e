/**
 * `--record`: takes the requests to race from a test suite, or from a person with a browser. It notes where each
 * request lies in the log of changes. Ids and tokens are valid again when the data is back there, so the recorded bytes
 * can be sent as they are. They hold credentials, so they stay in memory.
 */
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { formatCount, formatList, plural } from '../../base/words.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import { INSTANCE_PORT } from '../../external/app/instance-protocol.ts';
import { describeService } from '../../external/app/place.ts';
import type { ChangeLog } from '../../external/databases/change-log.ts';
import type { Noise } from '../judge/noise.ts';
import type { Scene } from '../requests.ts';
import { BODY_MIB_MAX, type Exchange, RecordingProxy } from './proxy.ts';
import { PAIRS_MAX, ScenePicker } from './scenes.ts';
import { requirePerson, runSender, waitForPerson } from './senders.ts';
import { type Step, StepReader } from './steps.ts';

const OUTPUT_FILE = 'record.log';
/** The exit codes of a shell whose command is not executable, or not found. */
const CANNOT_RUN: readonly unknown[] = [126, 127];
const NAMES_SHOWN_MAX = 5;

export interface RecordOptions {
  /** A shell command, or `true` if a person sends the requests. */
  readonly command: string | true;
  /** The run's directory. The command's output goes there. */
  readonly directory: string;
  readonly system: SystemAccess;
  readonly log: ChangeLog;
  /** Knows the tables that change by themselves. */
  readonly noise: Noise;
  /** Resolves when the work of the last request has reached the services. */
  readonly settle: () => Promise<void>;
  readonly say: (line: string, kind?: 'routine') => void;
  readonly signal: AbortSignal;
}

export interface Recording {
  /** The latest starting state first, because the log only leads backwards. */
  readonly scenes: readonly Scene[];
  /** Why the recording is not enough for a pass, one sentence each. */
  readonly doubts: readonly string[];
  readonly notes: readonly string[];
  /** The cookies, tokens and passwords that have passed. Reports must hide them. */
  readonly secrets: readonly string[];
}

class Tally {
  requests = 0;
  writes = 0;
  unsuccessful = 0;
  /** Some names of the requests that may write, and could not be recorded. */
  readonly unfinished = new Set<string>();

  add({ name, outcome, tables, mayWrite }: Step): void {
    this.requests++;
    if (outcome === 'ok' && tables.length > 0) this.writes++;
    if (outcome === 'refused' || outcome === 'failed') this.unsuccessful++;
    if (outcome === 'unfinished' && mayWrite && this.unfinished.size < NAMES_SHOWN_MAX)
      this.unfinished.add(name);
  }

  toString(): string {
    return `${plural(this.requests, 'request')}, of which ${formatCount(this.writes)} wrote`;
  }
}

export async function recordRequests(options: RecordOptions): Promise<Recording> {
  const { system, log, settle, say } = options;
  if (options.command === true) requirePerson();
  const reader = new StepReader(options.noise);
  const picker = new ScenePicker();
  const tally = new Tally();
  const broken = new AbortController();
  const signal = AbortSignal.any([options.signal, broken.signal]);

  async function recordStep(send: () => Promise<Exchange>): Promise<void> {
    const start = await log.mark();
    const begunMs = Date.now();
    const exchange = await send();
    await settle();
    const step = reader.read(exchange, start, await log.read(start), begunMs);
    picker.add(step);
    tally.add(step);
    say(`recording: ${String(tally)}`, 'routine');
  }

  const instances = system.entries.map((node) => system.access(node, 0));
  const proxy = new RecordingProxy({
    address: instances[0].reach[INSTANCE_PORT],
    aliases: instances.flatMap(({ reach, advertised }) => [reach[INSTANCE_PORT], advertised[INSTANCE_PORT]]),
    takeTurn: (send) => recordStep(send).catch((error: unknown) => broken.abort(error)),
  });
  const doubts = await sendRequests({ ...options, signal }, await proxy.listen(), tally).finally(() =>
    proxy.close(),
  );
  broken.signal.throwIfAborted();
  const scenes = picker.finish(INSTANCE_PORT);
  say(`recorded ${String(tally)}`);
  if (picker.isFull)
    doubts.push(`The recording has more than ${formatCount(PAIRS_MAX)} pairs; record fewer tests.`);
  if (scenes.length === 0) doubts.push(explainNoScenes(tally));
  return { scenes, doubts, notes: listNotes(tally, proxy), secrets: [...reader.secrets] };
}

/** Returns the doubts about the sender. */
async function sendRequests(options: RecordOptions, url: string, tally: Tally): Promise<string[]> {
  const { command, directory, system, say, signal } = options;
  if (signal.aborted) return ['The recording was stopped before it began.'];
  const file = fromHere(join(directory, OUTPUT_FILE));
  let exit: number | string = 0;
  if (command === true) {
    say(`recording at ${url}: use the application there, then press Enter`);
    await waitForPerson(signal);
  } else {
    say(`recording with BASE_URL=${url}; the command's output goes to ${file}`);
    exit = await runSender(command, { ...listServiceUrls(system), BASE_URL: url }, file, signal);
  }
  if (options.signal.aborted) return ['The recording was stopped early, so later requests are missing.'];
  if (CANNOT_RUN.includes(exit) && tally.requests === 0)
    throw new UsageError(`--record: the shell cannot find or run the command; its message is in ${file}`);
  if (exit === 0) return [];
  const end = typeof exit === 'number' ? `failed with exit code ${exit}` : `was ended by ${exit}`;
  return [`The recorded command ${end}, so requests may be missing. Its output is in ${file}.`];
}

/** For tests that fill or reset a database themselves: `SPLITBRAIN_DB_URL` for the service `db`. */
function listServiceUrls(system: SystemAccess): Record<string, string> {
  const urls = (system.databases?.() ?? []).map(({ name, address, wire }) => {
    const variable = `SPLITBRAIN_${name.toUpperCase().replaceAll(/\W/g, '_')}_URL`;
    return [variable, describeService([address], wire).url] as const;
  });
  return Object.fromEntries(urls);
}

function explainNoScenes({ requests, unsuccessful }: Tally): string {
  if (requests === 0)
    return 'No request was recorded. Send them to the address in BASE_URL, and not to a server that the tests start.';
  return (
    `No recorded request succeeded and changed data (${plural(requests, 'request')}, ` +
    `${formatCount(unsuccessful)} refused or failed), so there is nothing to race. Record requests that write.`
  );
}

function listNotes({ unfinished }: Tally, { webSockets }: RecordingProxy): string[] {
  const notes: string[] = [];
  if (unfinished.size > 0)
    notes.push(
      `Requests with a body above ${BODY_MIB_MAX} MiB, or that streamed or kept others waiting for seconds, were ` +
        `not raced, such as ${formatList([...unfinished])}.`,
    );
  if (webSockets > 0) notes.push(`The messages of ${plural(webSockets, 'WebSocket')} were not raced.`);
  return notes;
}
