/**
 * A worker runs the attempts that the master sends, each at most once, and serves its map output to other workers. It
 * keeps nothing across a restart. Its answers to pings name its incarnation, so the master notices a restart.
 */
import { equal, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../harness/node/program.ts';
import { Calls, pause, type WithBytes } from '../lib/calls.ts';
import { Attempt, type WorkerParts } from './attempt.ts';
import type { Assignment, Replay, Report, WorkerRequest } from './protocol.ts';

const REPLAY_MS = 3000;
/** The longest delay of a report, when a search makes an attempt straggle. */
const STRAGGLE_MS = 400;

interface LocalJob {
  readonly reports: Map<string, { readonly assignment: Assignment; readonly report: Promise<Report> }>;
  readonly interrupted: Set<string>;
  running: number;
  hasEnded?: boolean;
  /** The data for replaying the driver, with the values of broadcast variables. Fetched once for each action. */
  replay?: { readonly action: number; readonly answer: Promise<JsonObject | undefined> };
}

type Parts = Pick<WorkerParts, 'functions' | 'files' | 'outputs' | 'limits'>;

export class Worker {
  readonly #context: NodeContext;
  readonly #master: NodeId;
  readonly #parts: Parts;
  readonly #calls: Calls;
  readonly #jobs = new Map<number, LocalJob>();
  /** How many files each running attempt has written, by its name. It distinguishes a long task from a stuck one. */
  readonly #writes = new Map<string, number>();

  constructor(context: NodeContext, master: NodeId, parts: Parts) {
    this.#context = context;
    this.#master = master;
    this.#parts = parts;
    this.#calls = new Calls(context, (_, request) => this.#handle(request as WorkerRequest));
  }

  status(): NodeStatus {
    const attempts = [...this.#jobs.values()].reduce((sum, { running }) => sum + running, 0);
    return { role: 'worker', jobs: this.#jobs.size, attempts, writes: Object.fromEntries(this.#writes) };
  }

  async #handle(request: WorkerRequest): Promise<JsonObject | WithBytes> {
    switch (request.kind) {
      case 'ping':
        this.#forget((job) => job <= request.newest && !request.running.includes(job));
        return { life: this.#calls.incarnation };
      case 'run':
        return this.#runOnce(request.assignment);
      case 'fetch': {
        const { attempt, partition, offset, file } = request;
        return (await this.#parts.outputs.read(attempt, partition, offset, file)) ?? { lost: true };
      }
    }
  }

  #runOnce(assignment: Assignment): Report | Promise<Report> {
    if (assignment.life !== this.#calls.incarnation) return { lost: `${this.#context.id} restarted` };
    const create = (): LocalJob => ({ reports: new Map(), interrupted: new Set(), running: 0 });
    const job = this.#jobs.getOrInsertComputed(assignment.job, create);
    const { attempt } = assignment;
    for (const { reports } of this.#jobs.values()) {
      const isUnique = equal(reports.get(attempt)?.assignment ?? assignment, assignment);
      always(isUnique, 'each attempt has its own name', { attempt });
    }
    const known = job.reports.get(attempt) ?? { assignment, report: this.#run(job, assignment) };
    job.reports.set(attempt, known);
    return known.report;
  }

  async #run(job: LocalJob, assignment: Assignment): Promise<Report> {
    job.running++;
    let writes = 0;
    const report = await new Attempt(assignment, {
      ...this.#parts,
      calls: this.#calls,
      log: this.#context.log,
      replay: () => this.#replay(job, assignment),
      interrupted: job.interrupted,
      hasEnded: () => job.hasEnded === true,
      wrote: () => void this.#writes.set(assignment.attempt, ++writes),
    }).run();
    this.#writes.delete(assignment.attempt);
    if (rarely('delay a report')) await pause(this.#context.timers, this.#context.random.int(STRAGGLE_MS));
    this.#context.failPoint('before-report');
    job.running--;
    return report;
  }

  async #replay(here: LocalJob, { job, action }: Assignment): Promise<Replay | undefined> {
    if (here.replay?.action !== action) {
      this.#context.log.debug('fetching-broadcast', { serial: job, action });
      here.replay = { action, answer: this.#calls.ask(this.#master, { job, action }, REPLAY_MS) };
    }
    const replay = (await here.replay.answer)?.replay as Replay | undefined;
    if (replay === undefined) delete here.replay;
    return replay;
  }

  #forget(hasEnded: (job: number) => boolean): void {
    for (const [job, local] of this.#jobs) local.hasEnded = hasEnded(job);
    const ended = [...this.#jobs].filter(([job, { running }]) => running === 0 && hasEnded(job));
    for (const [job, { reports }] of ended) {
      this.#jobs.delete(job);
      this.#parts.outputs.remove([...reports.keys()]);
    }
    if (ended.length > 0)
      void this.#parts.functions.run('forget', { value: ended.map(([job]) => `${job}/`) }, Infinity);
  }
}
