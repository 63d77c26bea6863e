/**
 * Has the application serve a test's request, which the preload script is holding back. The result is an `Exchange`:
 * the request, its response, and a function that has the same process send a copy.
 */
import { sleep } from '../../../base/time.ts';
import type { FileWriters } from '../../execution/file-writers.ts';
import type { Exchange } from '../record/exchange.ts';
import type { CallQueue } from './call-queue.ts';
import type { TestProcess } from './process-channels.ts';
import type { RequestHead, ServedRequest } from './protocol.ts';
import type { TestStatements } from './statements.ts';

/**
 * How long a request may keep other calls waiting. It may itself be waiting for one of them, as a long poll waits for
 * the test's next request. A longer limit would record slower requests, but would delay such tests more.
 */
const BLOCKING_MS_MAX = 1500;

/** A test's request that waits in one of the tests' processes. */
export interface AnnouncedRequest {
  readonly testProcess: TestProcess;
  /** Identifies the request within its process. */
  readonly id: number;
  readonly head: RequestHead;
}

export class RequestServing {
  readonly #queue: CallQueue;
  readonly #statements: TestStatements;
  readonly #fileWriters: FileWriters;
  #servingProcess: TestProcess | undefined;

  constructor(queue: CallQueue, statements: TestStatements, fileWriters: FileWriters) {
    this.#fileWriters = fileWriters;
    this.#queue = queue;
    this.#statements = statements;
  }

  isAnotherProcessServing(testProcess: TestProcess): boolean {
    return this.#servingProcess !== undefined && this.#servingProcess !== testProcess;
  }

  /** Calls must not overlap. The exchange has no response if the request is too slow, or if its process exits. */
  async serve(request: AnnouncedRequest): Promise<Exchange> {
    const served = await this.#waitForResponse(request);
    const lateMs = await this.#statements.waitForTimers(request.head, served?.lateMs ?? 0);
    return {
      request: { ...request.head, body: Buffer.from(served?.body ?? '', 'base64') },
      response: served?.response,
      lateMs,
      ...this.#createResender(request),
    };
  }

  /** Returns undefined if the process has exited, or if the request has kept other calls waiting for too long. */
  async #waitForResponse({ testProcess, id }: AnnouncedRequest): Promise<ServedRequest | undefined> {
    const finished = new AbortController();
    this.#servingProcess = testProcess;
    const serving = testProcess('serve', id).catch(() => undefined);
    const served = await Promise.race([serving, this.#waitUntilBlocking(finished.signal)]);
    this.#servingProcess = undefined;
    finished.abort();
    return served;
  }

  /** A slow request does no harm while no other call waits for it, so it then gets another period. */
  async #waitUntilBlocking(signal: AbortSignal): Promise<undefined> {
    do await sleep(BLOCKING_MS_MAX, signal);
    while (!this.#queue.hasWaitingCalls && !signal.aborted);
  }

  /**
   * `resend` throws if the copy meets an obstacle, so that it counts as failed. The search keeps only a failure's
   * message, so `findObstacle` tells whether splitbrain has caused the failure, and not the application.
   */
  #createResender({ testProcess, id }: AnnouncedRequest): Pick<Exchange, 'resend' | 'findObstacle'> {
    let lastObstacle: string | undefined;
    return {
      findObstacle: () => lastObstacle,
      resend: async (replacement) => {
        const encoded = replacement && { ...replacement, body: replacement.body.toString('base64') };
        const { response, obstacle } = await testProcess(
          'sendCopy',
          id,
          this.#fileWriters.latestRoutes,
          encoded,
        );
        lastObstacle = obstacle;
        if (obstacle !== undefined) throw new Error(obstacle);
        return response;
      },
    };
  }
}
