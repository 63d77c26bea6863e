/** The status line that the terminal shows while a test runs. */
import { formatDuration } from '../../harness/base/time.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import { cut } from '../words.ts';
import { plain } from './layout.ts';

export interface LiveState {
  /** The current phase, such as `starting 5 nodes`, `healing` or `checking`. Absent during the main phase. */
  readonly phase?: string;
  /** The milliseconds until the clients stop. A negative number is shown as 0. */
  readonly remainingMs: number;
  /** Client operations invoked so far. */
  readonly operations: number;
  /** The recent number of completed client operations per second. */
  readonly operationsPerSecond: number;
  /** The part of `operationsPerSecond` that ended in `fail` or `info`. */
  readonly errorsPerSecond: number;
  /** Descriptions of the active faults. */
  readonly faults: readonly string[];
}

/** Formats the status line of a run, with at most `columns` characters and without a line break. */
export function liveLine(state: LiveState, columns: number): string {
  const left = state.remainingMs > 0 ? `${formatDuration(state.remainingMs)} left` : 'time is up';
  const line = [
    state.phase ?? left,
    plural(state.operations, 'operation'),
    `${formatCount(Math.round(state.operationsPerSecond))}/s`,
    `${formatCount(Math.round(state.errorsPerSecond))} errors/s`,
    state.faults.length === 0 ? 'no active fault' : `active faults: ${state.faults.join('; ')}`,
  ].join(' · ');
  return cut(plain(line).replaceAll(/\s+/g, ' '), columns);
}
