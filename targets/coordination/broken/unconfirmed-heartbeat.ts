/**
 * Wrong on purpose: a leader confirms heartbeats without asking a majority whether it still leads.
 *
 * A leader that was cut off may have been deposed without knowing it. It then extends a session that its successor
 * never hears from and expires. The client keeps a lock that another client already holds.
 */
import type { Outcome } from '../../lib/replicated-log/state-machine.ts';
import { coordinationProgram } from '../node.ts';
import { CoordinationServer } from '../server.ts';

class UnconfirmedHeartbeat extends CoordinationServer {
  protected override confirm(session: number): Promise<Outcome> {
    this.requireLeadership();
    return Promise.resolve(this.machine.read({ f: 'session', session }));
  }
}

export const node = coordinationProgram(UnconfirmedHeartbeat);
