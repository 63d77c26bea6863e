/**
 * Makes one recording for `--record`. It puts a proxy in front of the application, and then runs the user's command, or
 * waits while a person uses the application.
 */
import { UsageError } from '../../../base/errors.ts';
import { plural } from '../../../base/words.ts';
import type { SystemAccess } from '../../../cluster/access.ts';
import { INSTANCE_PORT } from '../../../external/app/instance-protocol.ts';
import type { Group } from '../../../platform/process/group.ts';
import type { FileWriters } from '../../execution/file-writers.ts';
import { explainRefusedConnection, runRecordedCommand } from './command.ts';
import type { Exchange } from './exchange.ts';
import { RecordingProxy } from './proxy.ts';
import type { Recorder } from './recorder.ts';
import { assertInteractiveInput, couldNotRun, describeExit, waitForPerson } from './senders.ts';

const NO_REQUEST_MESSAGE =
  'No request was recorded. Send them to the address in SPLITBRAIN_URL; Vitest overwrites BASE_URL. If the tests ' +
  'run the application themselves, put their command after -- in place of --record.';
const STOPPED_EARLY_MESSAGE = 'The recording was stopped early, so later requests are missing.';

interface RecordOptions {
  /** A shell command, or `true` if a person sends the requests. */
  readonly command: string | true;
  /** The path of the file that gets the command's output. */
  readonly file: string;
  readonly system: SystemAccess;
  readonly recorder: Recorder;
  readonly fileWriters: FileWriters;
  /** Called after each request, before its client gets the response. `processes` is undefined without a command. */
  readonly afterRequest?: (processes: Group | undefined) => Promise<void>;
  /** Prints a line for the user. A `routine` line shows progress, and the next line replaces it. */
  readonly say: (line: string, kind?: 'routine') => void;
  /** Stops the command, or the wait for the person. */
  readonly signal: AbortSignal;
}

/** What the user must know about a recording. The requests themselves are in the recorder. */
interface RecordingResult {
  /** The reasons for which a search of this recording cannot pass, as sentences. */
  readonly unknownReasons: readonly string[];
  /** The limits of the recording that still allow a pass, as sentences. */
  readonly notes: readonly string[];
}

export async function recordRequests(options: RecordOptions): Promise<RecordingResult> {
  const { system, recorder, fileWriters, afterRequest, say } = options;
  if (options.command === true) assertInteractiveInput();
  // The proxy cannot handle an error of the recorder. Such an error stops the sender, and is thrown afterwards.
  const recorderFailure = new AbortController();
  const signal = AbortSignal.any([options.signal, recorderFailure.signal]);
  let processes: Group | undefined;

  async function recordRequest(forward: () => Promise<Exchange>): Promise<void> {
    await fileWriters.whileRecording(() => recorder.record(forward));
    say(`recording: ${recorder.progress}`, 'routine');
    await afterRequest?.(processes);
  }

  const instances = system.entries.map((node) => system.access(node, 0));
  const proxy = new RecordingProxy({
    address: instances[0].reach[INSTANCE_PORT],
    aliases: instances.flatMap(({ reach, advertised }) => [reach[INSTANCE_PORT], advertised[INSTANCE_PORT]]),
    takeTurn: (forward) => recordRequest(forward).catch((error: unknown) => recorderFailure.abort(error)),
  });
  const proxyUrl = await proxy.listen();
  const sending = awaitSender({ ...options, signal }, proxyUrl, (group) => (processes = group));
  const senderProblems = await sending.finally(() => proxy.close());
  recorderFailure.signal.throwIfAborted();
  const { webSocketCount } = proxy;
  say(`recorded ${recorder.progress}`);
  return {
    unknownReasons: [...senderProblems, ...recorder.explainEmpty(NO_REQUEST_MESSAGE)],
    notes:
      webSocketCount === 0 ? [] : [`The messages of ${plural(webSocketCount, 'WebSocket')} were not raced.`],
  };
}

/** Waits until the command or the person is done. Returns the reasons for which requests may be missing. */
async function awaitSender(
  options: RecordOptions,
  proxyUrl: string,
  onStart: (processes: Group) => void,
): Promise<string[]> {
  const { command, file, system, recorder, say, signal } = options;
  const isStopped = (): boolean => signal.aborted;
  if (isStopped()) return ['The recording was stopped before it began.'];
  if (command === true) {
    say(`recording at ${proxyUrl}: use the application there, then press Enter`);
    await waitForPerson(signal);
    return isStopped() ? [STOPPED_EARLY_MESSAGE] : [];
  }

  say(`recording with SPLITBRAIN_URL=${proxyUrl}; the command's output goes to ${file}`);
  const { exit, refusedConnection } = await runRecordedCommand({
    command,
    file,
    system,
    proxyUrl,
    signal,
    onStart,
  });
  if (refusedConnection !== undefined) return [explainRefusedConnection(refusedConnection, system)];
  if (isStopped()) return [STOPPED_EARLY_MESSAGE];
  if (couldNotRun(exit, recorder.requestCount))
    throw new UsageError(`--record: the shell cannot find or run the command; its message is in ${file}`);
  if (exit === 0) return [];
  return [
    `The recorded command ${describeExit(exit)}, so requests may be missing. Its output is in ${file}.`,
  ];
}
