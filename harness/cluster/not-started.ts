/**
 * Explains why a node did not start. At the first start no fault is in force, so the program itself is wrong, and the
 * error quotes its exception from the log. After a fault, the last lines of the log tell more.
 */
import { tryParseJson } from '../base/attempt.ts';
import { HarnessError, UsageError } from '../base/errors.ts';
import { isJsonObject } from '../base/json.ts';
import { atPlace } from '../base/mistake.ts';
import type { StartFailure } from '../history/external/startup.ts';
import type { NodeId } from '../node/program.ts';
import { userPlaceIn } from '../base/stack.ts';
import type { Cluster } from './cluster.ts';

const LINES_SHOWN = 5;

/** What run/start.ts needs to find out why an external system did not start. */
export interface StartTrouble {
  /** Absent if the system under test is not what failed: a database that it uses, or the target's `setup`. */
  readonly failure: StartFailure | undefined;
  /** The instance that failed, if it may start without the others. */
  readonly alone: NodeId | undefined;
  readonly isLate: boolean;
  /** Waits for this much longer, and tells whether the node has got ready. */
  readonly awaitLonger: (ms: number) => Promise<boolean>;
  /** Whether this cluster must stop before another one can start. */
  readonly isExclusive: boolean;
}

/** An external system did not start. That counts as a mistake in its target, unless another attempt succeeds. */
export class NotStarted extends UsageError {
  readonly trouble: StartTrouble;

  constructor(message: string, trouble: StartTrouble) {
    super(message);
    this.trouble = trouble;
  }
}

export interface FailedStart {
  readonly node: NodeId;
  /** The runtime's observation: `it ended by exit code 1`. */
  readonly seen: string;
  /** The node's log, one JSON object per line. */
  readonly log: string;
  readonly isFirst: boolean;
}

/** Returns a UsageError if the program itself is wrong. */
export function createStartError({ node, seen, log, isFirst }: FailedStart): HarnessError | UsageError {
  const mistake = isFirst ? findMistakeInLog(node, log) : undefined;
  if (mistake !== undefined) return mistake;
  const shown = log === '' ? 'Its log is empty.' : `Its last log lines:\n${lastLines(log, LINES_SHOWN)}`;
  return new HarnessError(`${node} did not start: ${seen}. ${shown}`);
}

export function findMistakeInLog(node: NodeId, log: string): UsageError | undefined {
  const messages = lastLines(log, LINES_SHOWN).split('\n').map(readCrashMessage);
  const last = messages.findLast((line) => line !== undefined);
  return last === undefined ? undefined : new UsageError(`${node} did not start: ${last}`);
}

function readCrashMessage(line: string): string | undefined {
  const entry = tryParseJson(line);
  if (!isJsonObject(entry)) return undefined;
  const { event, message, stack } = entry;
  if (typeof message !== 'string' || (event !== 'crashed' && event !== 'unstarted')) return undefined;
  return typeof stack === 'string' ? message + atPlace(userPlaceIn(stack)) : message;
}

export function lastLines(text: string, count: number): string {
  return text.trim().split('\n').slice(-count).join('\n');
}

export async function startUnlessAborted(
  cluster: Pick<Cluster, 'start'>,
  signal?: AbortSignal,
): Promise<void> {
  if (signal === undefined) return cluster.start();
  if (signal.aborted) throw new HarnessError('interrupted before the cluster was started');
  const settled = new AbortController();
  const interrupted = new Promise<never>((_, reject) => {
    const onAbort = (): void => reject(new HarnessError('interrupted while the cluster was starting'));
    signal.addEventListener('abort', onAbort, { once: true, signal: settled.signal });
  });
  try {
    await Promise.race([cluster.start(), interrupted]);
  } finally {
    settled.abort();
  }
}
