/**
 * The records of jobs, and the rule by which ended ones are forgotten: the oldest go first, beyond a count or a size.
 * Dead letters have a count of their own, so that a stream of successes does not push them out.
 *
 * `forgottenUpTo` is the latest log index at which a forgotten job ended. A later request cannot belong to such a job.
 */
import type { Job, Moment } from '../../checkers/computation/scheduler/records.ts';
import { textBytes } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Heap } from './heap.ts';
import type { Limits } from './options.ts';

/** Covers the fields of a record that are not measured. */
const FIXED_BYTES = 250;
/** An open job reserves these bytes for each remaining attempt, because a full queue empties only through attempts. */
const ATTEMPT_BYTES = 300;

type End = { readonly ended: Moment; readonly job: Job };

export class Ledger {
  /** In the order of submission. */
  readonly byId = new Map<string, Job>();
  readonly counts = { blocked: 0, delayed: 0, ready: 0, running: 0, done: 0, dead: 0, cancelled: 0 };
  /** Unlike the indexes, these cannot be rebuilt from the records. */
  marks = { nextNumber: 0, forgottenUpTo: 0 };
  readonly #limits: Limits;
  readonly #bytes = { open: 0, ended: 0 };
  /** How each job was last counted. */
  readonly #entries = new Map<Job, { state: Job['state']; part: 'open' | 'ended'; bytes: number }>();
  readonly #finished = endHeap();
  readonly #dead = endHeap();

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  get hasRoom(): boolean {
    return this.#bytes.open < this.#limits.queueBytes;
  }

  get bytes(): { readonly open: number; readonly ended: number } {
    return this.#bytes;
  }

  enter(job: Job): void {
    const { id, spec, state, attempts, revivals, effect, error, ended } = job;
    this.#uncount(job);
    const part = ended === null ? 'open' : 'ended';
    const attemptsLeft = spec.attemptsMax - attemptsUsed(job) + (state === 'running' ? 1 : 0);
    const reserved = ended === null ? attemptsLeft * ATTEMPT_BYTES : 0;
    const bytes =
      FIXED_BYTES + reserved + textBytes([id, spec, spec.after, attempts, revivals, effect, error]);
    this.byId.set(id, job);
    this.#entries.set(job, { state, part, bytes });
    this.counts[state]++;
    this.#bytes[part] += bytes;
    if (ended !== null) (state === 'dead' ? this.#dead : this.#finished).push({ ended, job });
  }

  trim(): Job[] {
    const { keepJobs, keepDeadLetters, queueBytes } = this.#limits;
    const dropped: Job[] = [];
    for (let end = this.#popSurplus(); end !== undefined; end = this.#popSurplus()) {
      const { done, cancelled, dead } = this.counts;
      const isOneTooMany = end.job.state === 'dead' ? dead > keepDeadLetters : done + cancelled > keepJobs;
      always(isOneTooMany || this.#bytes.ended > queueBytes, 'a job is forgotten only beyond a limit');
      sometimes(!isOneTooMany, 'a job is forgotten for lack of room');
      this.#uncount(end.job);
      this.byId.delete(end.job.id);
      this.marks.forgottenUpTo = Math.max(this.marks.forgottenUpTo, end.ended.index);
      dropped.push(end.job);
    }
    const { done, cancelled, dead } = this.counts;
    const isWithinLimits =
      done + cancelled <= keepJobs && dead <= keepDeadLetters && this.#bytes.ended <= queueBytes;
    always(isWithinLimits, 'the ended jobs are within their limits');
    return dropped;
  }

  audit(): void {
    const jobs = [...this.byId.values()];
    const byState = Map.groupBy(jobs, ({ state }): string => state);
    const countsMatch = Object.entries(this.counts).every(
      ([state, count]) => count === (byState.get(state)?.length ?? 0),
    );
    always(countsMatch, 'the counts are those of the records');
    const bytes = this.#entries.values().reduce((sum, entry) => sum + entry.bytes, 0);
    always(bytes === this.#bytes.open + this.#bytes.ended, 'the room in use is that of the records');
    const isSorted = jobs.every(
      ({ number }, at) => number < (jobs.at(at + 1)?.number ?? this.marks.nextNumber),
    );
    always(isSorted, 'the numbers of jobs rise in the order of submission');
  }

  #popSurplus(): End | undefined {
    const { keepJobs, keepDeadLetters, queueBytes } = this.#limits;
    if (this.counts.done + this.counts.cancelled > keepJobs) return this.#finished.pop();
    if (this.counts.dead > keepDeadLetters) return this.#dead.pop();
    if (this.#bytes.ended <= queueBytes) return undefined;
    // The latest finished job stays. Otherwise, once dead letters fill the space, no client could read a result.
    const isLatest = this.counts.done + this.counts.cancelled <= 1;
    return (isLatest ? this.#dead.pop() : undefined) ?? this.#finished.pop();
  }

  #uncount(job: Job): void {
    const entry = this.#entries.get(job);
    if (entry === undefined) return;
    this.counts[entry.state]--;
    this.#bytes[entry.part] -= entry.bytes;
    this.#entries.delete(job);
  }
}

/** The number of attempts since the job was submitted or sent back. */
export function attemptsUsed({ attempts, revivals }: Job): number {
  return attempts.length - (revivals.at(-1)?.attempts ?? 0);
}

function endHeap(): Heap<End> {
  return new Heap(
    (a, b) => a.ended.index - b.ended.index || a.job.number - b.job.number,
    ({ ended, job }) => job.ended === ended,
  );
}
