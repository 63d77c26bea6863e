/**
 * A Raft group over a user's state machine. Its requests have the form of the store's, so the store's client and
 * workloads can test it.
 */
import { messageOf } from '../../../harness/base/errors.ts';
import type { NodeProgram, RequestHandler } from '../../../harness/node/program.ts';
import { isOnce } from '../../lib/replicated-log/operations.ts';
import { SessionMachine } from '../../lib/replicated-log/sessions.ts';
import type { StateMachine } from '../../lib/replicated-log/state-machine.ts';
import { malformed } from '../../lib/requests.ts';
import { raftProgram, StoreNode } from '../node.ts';
import { MachineService, requireMachine, type Machine } from './machine.ts';

/** Creates a node program that replicates the state machine with Raft. Clients can call each command and query. */
export function raftNode<State>(machine: Machine<State>): NodeProgram {
  requireMachine(machine);

  class GroupNode extends StoreNode {
    /** After a failed snapshot, the index at which to try again. Each attempt reads the whole state. */
    #retryIndex = 0;

    protected override createMachine(): StateMachine {
      return new SessionMachine(this.options.maxSessions, new MachineService(machine));
    }

    /** Logs the error and keeps the log. A node that crashed here would apply the same log and crash at each start. */
    protected override saveMachine(): string | undefined {
      if (this.applied.index < this.#retryIndex) return undefined;
      try {
        return super.saveMachine();
      } catch (error) {
        this.#retryIndex = this.applied.index + this.options.snapshotThreshold;
        const remedy = 'The Raft log cannot be compacted until a command removes that value from the state.';
        this.context.log.error('snapshot-failed', {
          message: `The machine's state cannot be saved: ${messageOf(error)}. ${remedy}`,
        });
        return undefined;
      }
    }

    protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
      const { 'open-session': open, members, transfer } = super.clientHandlers();
      const handlers: Record<string, RequestHandler> = { 'open-session': open, members, transfer };
      for (const f of Object.keys(machine.queries ?? {}))
        handlers[f] = ({ key = null, value = null }) => this.read({ f, key, value });
      for (const f of Object.keys(machine.commands))
        handlers[f] = ({ key = null, value = null, session = null, sequence = null }) => {
          const once = (session ?? sequence) === null ? null : { session, sequence };
          if (once === null || isOnce(once)) return this.propose({ f, key, value, once });
          throw malformed('session', 'and "sequence" must both be positive integers');
        };
      return handlers;
    }
  }
  return raftProgram(GroupNode);
}
