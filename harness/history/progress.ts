/**
 * The progress phase in a history. After the faults, a majority of healthy nodes is left alone and must complete its
 * clients' operations. Safety means that nothing bad happens; progress means that something good does. The nemesis
 * marks the beginning and the end of the phase with the two entries defined here, and the operations between them are
 * the proof. The engine writes these entries and the checker reads them, so neither depends on the other.
 */
import type { Json } from '../base/json.ts';
import { pairCalls, type Call, type History } from './operation.ts';
import { type Marked, isMark } from './recovery.ts';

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
  const opening = history.find((entry): entry is Marked<ProgressStart> =>
    isMark(entry, PROGRESS_START, 'alone'),
  );
  if (opening === undefined) return undefined;
  const rest = history.slice(history.indexOf(opening));
  // At the end of an interrupted run, the nemesis heals with an entry of the same name, but without `confirmed`.
  const closing = rest.find((entry): entry is Marked<ProgressStop> =>
    isMark(entry, PROGRESS_STOP, 'confirmed'),
  );
  const phase = closing === undefined ? rest : rest.slice(0, rest.indexOf(closing) + 1);
  const window = [opening.time, phase[phase.length - 1].time] as const;
  return { start: opening.value, ...(closing && { stop: closing.value }), calls: pairCalls(phase), window };
}
