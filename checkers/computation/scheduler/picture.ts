/**
 * Draws jobs of a task queue from its records: a lane for each job, with its attempts and their workers.
 * Times are by the queue's clock, which follows the wall clock of its leader, as the times of log entries do.
 */
import type { Lane, LanesFigure, Mark } from '../../../harness/history/figure.ts';
import type { Call } from '../../../harness/history/operation.ts';
import type { Attempt, Job } from './records.ts';

export interface Focus {
  readonly job: Job;
  /** The numbers of the wrong attempts. The attempts just before and after the first one are drawn too. */
  readonly wrong?: readonly number[];
  /** Extra marks that the records do not show, such as a back-off. */
  readonly marks?: readonly Mark[];
}

export function period(label: string, from: number, to: number): Mark {
  return { from: { logged: from }, to: { logged: to }, label, look: 'state' };
}

export function wrongAt(time: number, label: string): Mark {
  return { from: { logged: time }, label, look: 'wrong' };
}

/** `shifts` has the workers' calls, by token. */
export function jobLanes(jobs: readonly Focus[], shifts: ReadonlyMap<string | null, Call>): LanesFigure {
  const lanes = jobs.map(({ job, wrong = [], marks = [] }): Lane => {
    const { id, submitted, attempts, state, ended } = job;
    const centre = wrong.at(0) ?? attempts.length;
    const bars = attempts
      .filter(({ attempt }) => Math.abs(attempt - centre) <= 1 || wrong.includes(attempt))
      .map((attempt) => barOf(attempt, shifts.get(attempt.token), wrong.includes(attempt.attempt)));
    const death = state === 'dead' && ended !== null ? [{ from: { logged: ended.time }, label: 'dead' }] : [];
    return {
      name: id,
      marks: [{ from: { logged: submitted.time }, label: 'submitted' }, ...bars, ...death, ...marks],
    };
  });
  return { shape: 'lanes', title: "Attempts and their workers, by the queue's records", lanes };
}

function barOf({ attempt, started, ended, state }: Attempt, shift: Call | undefined, isWrong: boolean): Mark {
  const bar: Mark = {
    from: { logged: started.time },
    to: ended === null ? 'open' : { logged: ended.time },
    label: `attempt ${attempt}${shift === undefined ? '' : ` by process ${shift.invoke.process}`}: ${state}`,
  };
  if (isWrong) return { ...bar, look: 'wrong' };
  return state === 'committed' ? bar : { ...bar, look: state === 'running' ? 'unsure' : 'refused' };
}
