/**
 * The entries that begin and end the progress phase. After the faults, the run removes a minority of the nodes, and the
 * healthy majority must complete its clients' operations. The checker reads the operations between the two entries.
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

export type ProgressStop = {
  /** Whether a probe confirmed that the minority was gone. */
  readonly confirmed: boolean;
  /** Each node's answer to a request for its status; null if there was no answer. */
  readonly nodes: Readonly<Record<string, Json>>;
};

export interface ProgressPhase {
  readonly start: ProgressStart;
  /** Absent if the phase was interrupted. */
  readonly stop?: ProgressStop;
  /** The clients' operations that began in the phase. */
  readonly calls: readonly Call[];
  /** Start and end, in nanoseconds since the start of the test. */
  readonly window: readonly [number, number];
}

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
