/**
 * Wrong on purpose: a watch reports only changes after it was set.
 *
 * The node may change between a client's read and its watch, or while the client sets the watch again at another
 * server. The client then misses that change, and continues with old data (Apache Helix, pull request 44).
 */
import { isJsonObject } from '../../../harness/base/json.ts';
import { coordinationProgram } from '../node.ts';
import { CoordinationServer, type Watched } from '../server.ts';

class LateWatch extends CoordinationServer {
  protected override awaited(query: Watched): Watched {
    const now = this.machine.read({ ...query, f: 'get' });
    const mzxid = now.ok && isJsonObject(now.value) ? now.value['mzxid'] : undefined;
    return { ...query, since: typeof mzxid === 'number' ? mzxid : null };
  }
}

export const node = coordinationProgram(LateWatch);
