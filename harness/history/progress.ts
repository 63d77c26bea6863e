/**
 * The progress phase in a history. After the faults, a majority of healthy nodes is left alone and must complete its
 * clients' operations. Safety means that nothing bad happens; progress means that something good does. The nemesis
 * marks the beginning and the end of the phase with the two entries defined here, and the operations between them are
 * the proof. The engine writes these entries and the checker reads them, so neither depends on the other.
 */
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';
import { pairCalls, type Call, type History, type Operation } from './operation.ts';

/** Name of the checker that decides this property, and of the fault that tests it. */
export const PROGRESS = 'progress';
/** The nemesis entry that begins the phase. Its value is a `ProgressStart`. */
export const PROGRESS_START = `start-${PROGRESS}`;
/** The nemesis entry that ends the phase. Its value is a `ProgressStop`. It is missing if the phase was interrupted. */
export const PROGRESS_STOP = `stop-${PROGRESS}`;

/** The nodes that take part, and the time limit. */
export type ProgressStart = {
  /** The majority: connected and running. */
  readonly alone: readonly string[];
  /** The minority that was taken away. Empty if there is none. */
  readonly away: readonly string[];
  /** The fault family that took the minority away. Null if there is no minority. */
  readonly kind: string | null;
  /** Milliseconds during which operations were started. */
  readonly limitMs: number;
};

/** What the harness observed at the end of the phase. */
export type ProgressStop = {
  /** Whether a probe confirmed that the minority was gone. */
  readonly confirmed: boolean;
  /** Each node's answer to a request for its status; null if there was no answer. */
  readonly nodes: Readonly<Record<string, Json>>;
};

export interface ProgressPhase {
  readonly start: ProgressStart;
  /** Missing if the phase was interrupted. */
  readonly stop?: ProgressStop;
  /** The clients' operations that began in the phase. */
  readonly calls: readonly Call[];
  /** Start and end, in nanoseconds since the start of the test. */
  readonly window: readonly [number, number];
}

/** The progress phase of this history, if it has one. */
export function findProgress(history: History): ProgressPhase | undefined {
  const opening = history.find((entry) => started(entry) !== undefined);
  const start = opening && started(opening);
  if (opening === undefined || start === undefined) return undefined;
  const rest = history.slice(history.indexOf(opening));
  const end = rest.findIndex((entry) => stopped(entry) !== undefined);
  const phase = end === -1 ? rest : rest.slice(0, end + 1);
  const closing = phase[phase.length - 1];
  const stop = stopped(closing);
  return { start, ...(stop && { stop }), calls: pairCalls(phase), window: [opening.time, closing.time] };
}

function started({ process, f, value }: Operation): ProgressStart | undefined {
  if (process !== 'nemesis' || f !== PROGRESS_START || !isJsonObject(value)) return undefined;
  const { alone, away, limitMs } = value;
  return Array.isArray(alone) && Array.isArray(away) && typeof limitMs === 'number'
    ? (value as ProgressStart)
    : undefined;
}

/** At the end of an interrupted run, the nemesis heals with an entry of the same name, but without nodes. */
function stopped({ process, f, value }: Operation): ProgressStop | undefined {
  if (process !== 'nemesis' || f !== PROGRESS_STOP || !isJsonObject(value)) return undefined;
  const { confirmed, nodes } = value as JsonObject;
  return typeof confirmed === 'boolean' && isJsonObject(nodes) ? (value as ProgressStop) : undefined;
}
