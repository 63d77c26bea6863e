/**
 * Reads for an invariant what an `httpMock` has received. The list only grows, so each read fetches only the new part.
 */
import { messageOf } from '../../base/errors.ts';
import { HttpClient } from '../http/client.ts';
import { type Reader, type ReaderOptions, type Readers, Unreachable } from '../../databases/reader.ts';
import { RECEIVED_PATH, type ReceivedRequest } from '../../databases/http/received.ts';

interface Cache {
  received?: readonly ReceivedRequest[];
}

type Options = ReaderOptions & { readonly cache: Cache };

export function createMockReaders(): Readers {
  let cache: Cache = {};
  return { create: (options) => new MockReader({ ...options, cache }), forget: () => (cache = {}) };
}

class MockReader implements Reader {
  /** The number of requests, once they have been read. */
  readonly digests: string[] = [];
  readonly tables = undefined;
  readonly #options: Options;
  #received: Promise<readonly ReceivedRequest[]> | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get moments(): number {
    return this.#received === undefined ? 0 : 1;
  }

  /** A copy, because the invariant may sort or change it. */
  async list(): Promise<ReceivedRequest[]> {
    return structuredClone([...(await (this.#received ??= this.#fetch()))]);
  }

  async digestAll(): Promise<void> {
    await this.list();
  }

  /** No fault affects a mock. */
  ping(): Promise<void> {
    return Promise.resolve();
  }

  async #fetch(): Promise<readonly ReceivedRequest[]> {
    const { address, cache, timeoutMs } = this.#options;
    const { received: known = [] } = cache;
    const client = new HttpClient();
    try {
      const { get } = client.to(() => ({ address, dial: address }), performance.now() + timeoutMs);
      cache.received = known.concat(await get<ReceivedRequest[]>('', `${RECEIVED_PATH}${known.length}`));
    } catch (error) {
      throw new Unreachable(messageOf(error), { cause: error });
    } finally {
      client.close();
    }
    this.digests.push(`${cache.received.length} requests`);
    return cache.received;
  }
}
