/**
 * The master accepts jobs and runs them, the oldest first. Its journal has every job, commit and result, so a restart
 * repeats only the attempts that were running. Clients and workers learn only what is durable.
 */
import { textBytes, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeStatus } from '../../harness/node/program.ts';
import { settingsOf } from '../dfs/settings.ts';
import { Calls, pause } from '../lib/calls.ts';
import { withinLimits } from '../lib/sizes.ts';
import { DurableState } from '../lib/storage/durable-state.ts';
import { Events } from './events.ts';
import { Job, type JobChange, type JobHost } from './job.ts';
import { limitsOf, MIB, SCRATCH, type JobSpec, type JobStatus } from './protocol.ts';
import type { Slot } from './stages.ts';
import { parseId, overlap, requireRecent, parseSubmission, type Capabilities } from './submission.ts';
import { Workers, type Work } from './workers.ts';

const WAIT_MS_MAX = 60_000;
/** How long `cancel` waits for a job that is in its driver or its rename. */
const CANCEL_MS = 2000;
const SWEEP_MS = 2000;
/** Limits on the number of running jobs, and on the total size of their specs. */
const RUNNING_MAX = { jobs: 1000, bytes: 16 * MIB };

type Ended = { readonly serial: number; readonly ended: JobStatus };

type Entry =
  | { readonly epoch: number }
  | { readonly newest: number; readonly newestForgotten: number }
  | { readonly accepted: JobSpec }
  | { readonly id: string; readonly change: JobChange }
  | ({ readonly id: string } & Ended);

type Parts = Pick<JobHost, 'functions' | 'files' | 'Commits'> & Pick<Capabilities, 'jobs'>;

export class Master {
  readonly #context: NodeContext;
  readonly #parts: Parts;
  readonly #journal: DurableState;
  readonly #events: Events;
  /** In the order of their ends. */
  readonly #ended = new Map<string, Ended>();
  readonly #jobsKept: number;
  /** A job stays here until its end is durable, because the files of any job that is not here are removed. */
  readonly #running = new Map<string, Job>();
  readonly #waiting = new Set<{ readonly id: string; wake(): void }>();
  /** For each submission that is being checked, the jobs that succeed meanwhile. The check may miss their output. */
  readonly #checking = new Set<JobSpec[]>();
  #workers: Workers | undefined;
  #epoch = 0;
  /** Serial numbers of jobs: the latest accepted, the latest on disk, and the highest that was forgotten. */
  #newest = 0;
  #newestDurable = 0;
  #newestForgotten = 0;

  constructor(context: NodeContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
    const { journalSlackBytes } = settingsOf(context);
    this.#journal = new DurableState(context.disk, 'jobs', () => this.#image(), journalSlackBytes);
    const { jobsKept, eventsKept } = limitsOf(context.options);
    this.#jobsKept = jobsKept;
    this.#events = new Events(context, eventsKept);
  }

  async start(): Promise<this> {
    await this.#journal.recover((entry) => this.#recover(entry as Entry));
    this.#journal.record({ epoch: ++this.#epoch });
    await this.#journal.durable();
    this.#newestDurable = this.#newest;
    const hasBegunJob = this.#running.values().some(({ changes }) => changes.length > 0);
    sometimes(hasBegunJob, 'a new master goes on with a job');
    this.#workers = new Workers({
      context: this.#context,
      calls: new Calls(this.#context, (_, { job, action }) => this.#replay(Number(job), Number(action))),
      epoch: this.#epoch,
      ping: () => ({ kind: 'ping', newest: this.#newest, running: this.#serials() }),
      workFor: (slot) => this.#workFor(slot),
      changed: (worker, life) => this.#running.forEach((job) => job.workerChanged(worker, life)),
    });
    for (const job of this.#running.values()) void this.#run(job);
    void this.#sweepForever();
    this.#context.clients.serve(
      withinLimits({
        submit: (body) => this.#submit(body),
        job: (body) => this.#readStatus(body),
        cancel: (body) => this.#cancel(parseId(body)),
        events: ({ after }) => this.#events.after(after, this.#epoch),
      }),
    );
    return this;
  }

  status(): NodeStatus {
    const oldest = this.#running.values().next().value;
    return {
      role: 'leader',
      epoch: this.#epoch,
      running: [...this.#running.keys()],
      oldestStage: oldest?.stage ?? null,
      oldestAttempts: oldest?.attempts ?? {},
      accepted: this.#newestDurable,
      workers: this.#workers?.live ?? [],
    };
  }

  #recover(entry: Entry): void {
    if ('epoch' in entry) this.#epoch = entry.epoch;
    else if ('newest' in entry) {
      this.#newest = entry.newest;
      this.#newestForgotten = entry.newestForgotten;
    } else if ('accepted' in entry) this.#add(entry.accepted);
    else if ('change' in entry) this.#running.get(entry.id)?.recover(entry.change);
    else {
      this.#ended.set(entry.id, { serial: entry.serial, ended: entry.ended });
      this.#retire(entry.id);
    }
  }

  /** Call this when the job's end is durable. */
  #retire(id: string): void {
    this.#running.delete(id);
    for (const [oldest, { serial }] of this.#ended) {
      if (this.#ended.size <= this.#jobsKept || this.#running.has(oldest)) break;
      sometimes(true, 'the master forgets a job');
      this.#ended.delete(oldest);
      this.#newestForgotten = Math.max(this.#newestForgotten, serial);
    }
  }

  *#image(): Generator<Entry> {
    yield { epoch: this.#epoch };
    yield { newest: this.#newest, newestForgotten: this.#newestForgotten };
    for (const [id, { spec, changes }] of this.#running) {
      yield { accepted: spec };
      for (const change of changes) yield { id, change };
    }
    for (const [id, ended] of this.#ended) yield { id, ...ended };
  }

  async #submit(body: JsonObject): Promise<JsonObject> {
    const id = parseId(body);
    const isNew = (): boolean => !this.#running.has(id) && !this.#ended.has(id);
    if (isNew()) {
      const succeeded: JobSpec[] = [];
      this.#checking.add(succeeded);
      try {
        const spec = await parseSubmission(body, { ...this.#parts, workers: this.#context.peers.length });
        // A duplicate of the request may have been accepted in the meantime.
        if (isNew()) this.#accept({ ...spec, serial: this.#newest + 1 }, body, succeeded);
      } finally {
        this.#checking.delete(succeeded);
      }
    }
    const newest = this.#newest;
    await this.#journal.durable();
    this.#newestDurable = newest;
    this.#context.failPoint('after-accept');
    return { id };
  }

  #accept(accepted: JobSpec, body: JsonObject, succeeded: readonly JobSpec[]): void {
    requireRecent(body, this.#newestForgotten);
    const running = [...this.#running.values()];
    const specs = running.map(({ spec }) => spec);
    for (const { id, output } of [...specs, ...succeeded])
      if (overlap(output, accepted.output))
        throw new Refusal(`output: job ${id} writes to ${output}; choose another folder`);
    const bytes = running.reduce((sum, { specBytes }) => sum + specBytes, textBytes(accepted));
    if (this.#running.size >= RUNNING_MAX.jobs || bytes > RUNNING_MAX.bytes)
      throw new Refusal(`busy: ${this.#running.size} jobs are running; wait for some to end, or cancel them`);
    const known = [...specs, ...this.#ended.values(), { serial: this.#newestForgotten }];
    const isNewSerial = known.every(({ serial }) => serial < accepted.serial);
    always(isNewSerial, 'each job has a new serial number');
    this.#journal.record({ accepted });
    void this.#run(this.#add(accepted));
  }

  #add(spec: JobSpec): Job {
    const { id } = spec;
    const job = new Job(spec, {
      ...this.#parts,
      context: this.#context,
      record: (change) => this.#journal.record({ id, change }),
      durable: () => this.#journal.durable(),
      announce: (event, fields) => this.#announce(event, { job: id, ...fields }),
      dispatch: () => this.#workers?.dispatch(),
    });
    // A larger `jobsKept` after a restart brings back an earlier job with this id.
    this.#ended.delete(id);
    this.#newest = Math.max(this.#newest, spec.serial);
    this.#running.set(id, job);
    return job;
  }

  async #run(job: Job): Promise<void> {
    const { id, name, serial } = job.spec;
    this.#announce('job', { job: id, name, state: 'running' });
    const ended = await job.run();
    always(!this.#ended.has(id), 'a job ends once', { id });
    this.#ended.set(id, { serial, ended });
    this.#journal.record({ id, serial, ended });
    this.#announce('job', { job: id, name, ...ended });
    await this.#journal.durable();
    this.#retire(id);
    if (ended.state === 'succeeded') for (const succeeded of this.#checking) succeeded.push(job.spec);
    for (const waiter of this.#waiting) if (waiter.id === id) waiter.wake();
  }

  #announce(event: string, fields: JsonObject): void {
    void this.#journal.durable().then(() => this.#events.add(event, fields));
  }

  #cancel(id: string): Promise<JobStatus> {
    this.#running.get(id)?.cancel();
    return this.#readStatus({ id, waitMs: CANCEL_MS });
  }

  async #readStatus(body: JsonObject): Promise<JobStatus> {
    const id = parseId(body);
    const { waitMs = 0 } = body;
    if (typeof waitMs !== 'number') throw new Refusal('waitMs: expected a number of milliseconds');
    if (waitMs > 0 && this.#running.has(id)) await this.#waitForEnd(id, Math.min(waitMs, WAIT_MS_MAX));
    const status: JobStatus = this.#ended.get(id)?.ended ?? { state: 'running' };
    if (!this.#ended.has(id) && !this.#running.has(id)) {
      const mayBeForgotten = this.#newestForgotten > 0;
      const among = mayBeForgotten ? ` among the running jobs and the last ${this.#jobsKept} that ended` : '';
      throw new Refusal(`id: there is no job ${id}${among}`, { unknown: true, mayBeForgotten });
    }
    await this.#journal.durable();
    return status;
  }

  #waitForEnd(id: string, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        this.#waiting.delete(waiter);
        resolve();
      };
      const waiter = { id, wake };
      const cancel = this.#context.timers.after(waitMs, wake);
      this.#waiting.add(waiter);
    });
  }

  #serials(): number[] {
    return Array.from(this.#running.values(), ({ spec }) => spec.serial);
  }

  #workFor(slot: Slot): Work | undefined {
    for (const job of this.#running.values()) {
      const work = job.workFor(slot);
      if (work !== undefined) return work;
    }
    return undefined;
  }

  #replay(serial: number, action: number): JsonObject {
    const job = this.#running.values().find(({ spec }) => spec.serial === serial);
    return job === undefined ? {} : { replay: job.replay(action) };
  }

  /** Removes the scratch files of ended jobs. It repeats, because an attempt can write long after its job ended. */
  async #sweepForever(): Promise<never> {
    const { files } = this.#parts;
    for (;;) {
      await pause(this.#context.timers, rarely('sweep early') ? SWEEP_MS / 20 : SWEEP_MS);
      const left = await files.list(SCRATCH).catch((error: unknown) => {
        if (!(error instanceof Refusal)) return [];
        // There are too many files to list. The folders of the remembered jobs can be removed without a listing.
        return Array.from(this.#ended.values(), ({ serial }) => ({ path: `${SCRATCH}/${serial}` }));
      });
      const folders = new Set(left.map(({ path }) => path.split('/', 3).join('/')));
      for (const serial of this.#serials()) folders.delete(`${SCRATCH}/${serial}`);
      await Promise.allSettled([...folders].map((folder) => files.remove(folder)));
    }
  }
}
