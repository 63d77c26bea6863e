/**
 * One of Redlock's lock servers. It extends the common lock server (lib/guarded-resource/lock-server.ts) and does
 * not know the other servers. Each grant reports the greatest fencing token that the server has seen, and a
 * client can raise that token. So the servers are a replicated register, in which clients agree on tokens
 * (service.ts). That register is not part of Redlock.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type RequestHandler } from '../../harness/node/program.ts';
import { acquireRequest, LockServer } from '../lib/guarded-resource/lock-server.ts';
import { keyOf, numberOf } from '../lib/requests.ts';
import { assertDurable } from '../lib/storage/durable-state.ts';

export class RedlockServer extends LockServer {
  protected override handlers(): Readonly<Record<string, RequestHandler>> {
    return {
      acquire: (body) => assertDurable(this.state, this.#acquire(body)),
      ...super.handlers(),
      'raise-fence': (body) => assertDurable(this.state, this.#raiseFenceDurably(body)),
    };
  }

  async #acquire(body: JsonObject): Promise<Json> {
    const request = acquireRequest(body);
    if (this.holder(request.key) !== undefined) throw new Refusal('held');
    this.grant(request);
    await this.durable();
    return { fence: this.fence(request.key) };
  }

  async #raiseFenceDurably(body: JsonObject): Promise<Json> {
    const key = keyOf(body);
    const fence = numberOf(body, 'fence');
    sometimes(fence < this.fence(key), 'a token arrives after a greater one');
    this.raiseFence(key, fence);
    await this.durable();
    always(this.fence(key) >= fence, 'a server keeps the token that it acknowledges', { key });
    return {};
  }
}
