/**
 * Wrong on purpose: a new leader expires all sessions from which it has not heard.
 *
 * It cannot have heard from them, because they talked to its predecessor. So it ends all sessions as soon as it is
 * elected, although their clients still rely on them.
 */
import { coordinationProgram } from '../node.ts';
import { CoordinationServer } from '../server.ts';
import { SessionClock } from '../session-clock.ts';

class NoGracePeriod extends SessionClock {
  protected override assumedLastHeartbeat(): number {
    return -Infinity;
  }
}

class InstantExpiry extends CoordinationServer {
  protected override createSessionClock(): SessionClock {
    return new NoGracePeriod();
  }
}

export const node = coordinationProgram(InstantExpiry);
