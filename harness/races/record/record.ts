import type { SystemAccess } from '../../cluster/access.ts';
import type { ChangeLog } from '../../external/changes/change-log.ts';
import type { Scene } from '../requests.ts';

export interface RecordOptions {
  /** A shell command, or `true` if a person sends the requests. */
  readonly command: string | true;
  /** The run's directory. The command's output goes there. */
  readonly directory: string;
  readonly system: SystemAccess;
  readonly log: ChangeLog;
  /** Resolves when the work of the last request has reached the services. */
  readonly settle: () => Promise<void>;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

export interface Recording {
  /** The latest starting state first, because the log only leads backwards. */
  readonly scenes: readonly Scene[];
  /** Why the recording is not enough for a pass, one sentence each. */
  readonly doubts: readonly string[];
  readonly notes: readonly string[];
}

export function recordRequests(_options: RecordOptions): Promise<Recording> {
  throw new Error('not written yet');
}
