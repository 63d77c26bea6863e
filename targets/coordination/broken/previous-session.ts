/**
 * Wrong on purpose: a client recognises its own node by the name alone.
 *
 * The node may belong to the client's previous session, which the servers have not ended yet. The client then takes the
 * lock with that node, and loses it to another client when the old session ends (Apache Curator, CURATOR-498).
 */
import { coordinationClient } from '../client.ts';
import { Line } from '../line.ts';

class PreviousSession extends Line {
  protected override isOwn(): boolean {
    return true;
  }
}

export const client = coordinationClient(PreviousSession);
