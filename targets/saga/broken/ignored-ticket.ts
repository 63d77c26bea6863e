/**
 * Wrong on purpose: the orchestrator treats every id that it does not remember as new.
 *
 * It forgets old outcomes, as it must. A late copy of such a request then books the whole trip a second time.
 */
import { SagaDaemon } from '../daemon.ts';
import { sagaProgram } from '../program.ts';

class IgnoredTicket extends SagaDaemon {
  protected override isStale(): boolean {
    return false;
  }
}

export const node = sagaProgram({ Daemon: IgnoredTicket });
