/** A client of the master. It repeats requests, which are idempotent, because the master may restart at any time. */
import { z } from 'zod';
import { printable } from '../../../harness/base/words.ts';
import { JobBook, type Job, type JobChange } from '../../../checkers/computation/jobs.ts';
import { RemoteFiles } from '../../dfs/remote.ts';
import { callNode } from '../../../harness/cluster/call.ts';
import type { Reply } from '../../../harness/cluster/cluster.ts';
import { HarnessError, UsageError } from '../../../harness/base/errors.ts';
import type { LogEntry } from '../../../harness/history/checker.ts';
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import { poll } from '../../../harness/base/polling.ts';

export const POLL_MS = 200;
const TIMEOUT_MS = 30_000;
/** Timeout of the first request. It is short, to report a wrong address soon, but long enough for a restart. */
const FIRST_TIMEOUT_MS = 8000;
const REMEDY = 'give the address of n1 in a cluster of mapreduce or dataflow, as splitbrain up prints it';

const entryShape = z
  .object({ time: z.number(), level: z.enum(['debug', 'info', 'warn', 'error']), event: z.string() })
  .catchall(z.json());
const eventsShape = z.object({ events: z.array(entryShape), cursor: z.json() });
const statusShape = z
  .object({ state: z.enum(['running', 'succeeded', 'failed', 'cancelled']) })
  .catchall(z.json());

export class MasterGone extends HarnessError {}

type Submission = JsonObject & Readonly<Record<'id' | 'name' | 'input' | 'output', string>>;

export class Master {
  readonly files = new RemoteFiles((path, body) => this.#call(path, body));
  readonly #address: string;
  readonly #signal: AbortSignal | undefined;
  #cursor: { readonly after?: Json } = {};

  /** Once the signal is aborted, every request rejects. */
  constructor(address: string, signal?: AbortSignal) {
    this.#address = address;
    this.#signal = signal;
  }

  static async at(text: string, signal?: AbortSignal): Promise<Master> {
    const url = URL.parse(text.includes('://') ? text : `http://${text}`);
    if (url?.protocol !== 'http:' || url.port === '')
      throw new UsageError(`--at: expected an address such as http://127.0.0.1:41001, got "${text}"`);
    const master = new Master(url.origin, signal);
    const reply = await master.#retry('events', {}, FIRST_TIMEOUT_MS);
    if (reply.kind === 'answer' && eventsShape.safeParse(reply.body).success) return master;
    const why = reply.kind === 'answer' ? 'its response has no events' : printable(reply.error);
    throw new UsageError(`--at: no master responds at ${url.origin} (${why}); ${REMEDY}`);
  }

  withSignal(signal: AbortSignal): Master {
    return new Master(this.#address, signal);
  }

  /** Returns how the job has ended. Throws a UsageError if the master does not know the job. */
  async cancel(id: string): Promise<Job['state']> {
    for (;;) {
      const { state } = statusShape.parse(await this.#request('cancel', { id }));
      if (state !== 'running') return state;
    }
  }

  /** The events of all jobs since the last call. */
  async events(): Promise<LogEntry[]> {
    const { events, cursor } = eventsShape.parse(await this.#request('events', this.#cursor));
    this.#cursor = { after: cursor };
    return events;
  }

  /** Submits the job and follows it to its end. Throws a UsageError if the master refuses it. */
  async run(submission: Submission, onChange?: (change: JobChange) => void): Promise<Job> {
    const { id, name } = submission;
    const book = new JobBook();
    const take = (entry: LogEntry): void => {
      const change = entry['job'] === id ? book.take(entry) : undefined;
      if (change !== undefined) onChange?.(change);
    };
    const { accepted: since } = z.object({ accepted: z.number() }).parse(await this.#request('_/status', {}));
    await this.#request('submit', { ...submission, since });
    for (;;) {
      const status = statusShape.parse(await this.#request('job', { id, waitMs: POLL_MS }));
      (await this.events()).forEach(take);
      const job = book.jobs.get(id);
      if (status.state === 'running') continue;
      if (job?.state === status.state) return job;
      // The job's last event is missing, because the master drops old events and loses all in a restart. The job's
      // status is durable, so the event is made from that.
      take({ ...status, time: job?.to ?? Date.now(), level: 'info', event: 'job', job: id, name });
    }
  }

  /** Yields the files of a job's output folder, one after another. */
  async *result(folder: string): AsyncGenerator<Uint8Array> {
    for (const { path } of await this.files.list(folder)) yield* this.files.get(path);
  }

  async #request(path: string, body: JsonObject): Promise<Json> {
    const reply = await this.#retry(path, body, TIMEOUT_MS);
    if (reply.kind === 'answer') return reply.body;
    const error = printable(reply.error);
    if (isFinal(reply)) throw new UsageError(`the master rejected the request "${path}": ${error}`);
    throw new MasterGone(
      `the master at ${this.#address} has not responded for ${TIMEOUT_MS / 1000} s: ${error}`,
    );
  }

  #retry(path: string, body: JsonObject, withinMs: number): Promise<Reply> {
    return poll(() => this.#call(path, body), isFinal, { withinMs, everyMs: POLL_MS });
  }

  async #call(path: string, body: JsonObject): Promise<Reply> {
    this.#signal?.throwIfAborted();
    return callNode(this.#address, path, body, TIMEOUT_MS);
  }
}

/** Whether the master itself has replied. A node that is down or still starting refuses every request. */
function isFinal(reply: Reply): boolean {
  if (reply.kind !== 'refused') return reply.kind === 'answer';
  return reply.unreachable !== true && !reply.error.endsWith('does not serve yet');
}
