/**
 * The contract between a run of the user's tests, which records their requests, and the searches that decide which of
 * them are raced. The change log leads only backwards, so races come in rounds: a round visits its starting states from
 * the latest to the earliest, and then restores the data as the test has left it.
 */
import type { TestName } from '../../../history/external/races.ts';
import type { AppSession } from '../../execution/app-session.ts';
import type { StartingState } from '../../planning/starting-state.ts';
import type { Segment } from '../record/recorder.ts';
import type { Sample } from './derived/sample.ts';
import type { Pace } from './pace.ts';

/** The work to do from one starting state. */
export interface Race {
  readonly state: Pick<StartingState, 'start'>;
  /** Enters the starting state, and sends the requests. */
  run(): Promise<void>;
}

/** A test that has finished, or the part of a test up to the request at which run.ts has paused it for races. */
export interface EndedTest {
  readonly test: TestName;
  readonly segment: Segment;
  /** The segment's requests, in the order in which the test sent them. Empty if their writes cannot be undone. */
  readonly samples: readonly Sample[];
  readonly pace: Pace;
}

export interface RunPlan {
  /** The absolute paths of the test files to run. Undefined means every file. */
  readonly files?: readonly string[] | undefined;
  /** Whether the run only returns to requests that an earlier run has recorded, instead of looking for new pairs. */
  readonly isRevisit: boolean;
  /** Whether to trace the source line behind each database statement, which the report of a finding shows. */
  readonly tracesOrigins?: boolean;
  /** Gives the rounds of races for one test. The run takes the next round only when the previous round is over. */
  readonly planRounds: (ended: EndedTest, session: AppSession) => Iterable<readonly Race[]>;
  /** Called after the races of each test. If it returns true, the test command is stopped. */
  readonly isDone?: () => boolean;
}
