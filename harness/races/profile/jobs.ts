/**
 * The *jobs* of each request: the work that a worker, or a timer, does for it. The statements of rare timers fall into
 * trials too, so only what comes in most runs of a request alone counts.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { Observation } from '../observation/observation.ts';
import { listTables, nameTable } from '../observation/state.ts';
import { type ObservedStatement, type Poll, hasNamed, isClaim, isWrite } from '../observation/statement.ts';
import type { Job, ProfileData, TypicalRun } from './data.ts';
import { feeds } from './idle-traffic.ts';
import type { Queues } from './queues.ts';

const RUNS_KEPT = 3;

export class Jobs {
  readonly #data: ProfileData;
  readonly #queues: Queues;

  constructor(data: ProfileData, queues: Queues) {
    this.#data = data;
    this.#queues = queues;
  }

  /** Those that take the jobs of any request. */
  get polls(): Poll[] {
    return [...new Set([...this.#data.jobs.values()].flatMap(({ polls }) => polls))];
  }

  find(request: string): Job | undefined {
    return this.#data.jobs.get(request);
  }

  list(requests: readonly string[]): Job[] {
    return requests.flatMap((request) => this.find(request) ?? []);
  }

  /** Whether a worker takes the request's job, and not a timer. */
  hasWorker(request: string): boolean {
    return Boolean(this.find(request)?.polls.length);
  }

  /** Not if a request waits for its own job, or sends the same statement as a poll. A first run may only be slow. */
  mayGate(requests: readonly string[]): boolean {
    return requests.every((request) => (this.#data.stalls.get(request) ?? 0) < 2);
  }

  /** What the request sends alone, with its jobs. */
  listTypical(request: string): readonly ObservedStatement[] {
    return this.#data.typicalRuns.get(request)?.sent ?? [];
  }

  /** Whether the statement is neither a part of the request nor of its typical jobs. */
  isUnrelated(request: string, statement: ObservedStatement): boolean {
    if (statement.isJob) return !hasNamed(this.find(request)?.statements ?? [], statement.name);
    return this.#queues.owns(statement) && !hasNamed(this.listTypical(request), statement.name);
  }

  /** Takes a run of one request without a fault. */
  learn(run: Observation): void {
    const [request] = run.requests;
    const { sent } = this.#learnTypical(run);
    const ofJobs = sent.filter(({ isJob, poll }) => isJob && poll?.isSignal !== true);
    const candidates = ofJobs.some(isWrite) ? ofJobs : [];
    const polls = [
      ...new Set(
        listFedClaims(sent).flatMap((claim) => (candidates.includes(claim) ? (claim.poll ?? []) : [])),
      ),
    ];
    if (polls.length + this.polls.length > 0) this.#queues.learn([...polls, ...this.polls]);
    const statements = candidates.filter((statement) => !this.#queues.isMaintenance(statement));
    for (const { from } of statements) this.#data.workers.add(from);
    if (statements.length === 0) this.#data.jobs.delete(request);
    else
      this.#data.jobs.set(request, {
        polls,
        statements,
        withRequest: sent,
        ...this.#describe(statements, sent),
      });
  }

  #learnTypical({ requests: [request], sent, changes }: Observation): TypicalRun {
    const runs = getOrInsert(this.#data.recentRuns, request, () => []);
    runs.push({ sent, changed: listTables(changes) });
    runs.splice(0, runs.length - RUNS_KEPT);
    const statements = runs.map((run) => run.sent);
    const tables = runs.map((run) => run.changed);
    const typical = {
      sent: keepCommon(statements, ({ isJob, name }) => `${isJob} ${name}`),
      changed: keepCommon(tables, nameTable),
    };
    this.#data.typicalRuns.set(request, typical);
    return typical;
  }

  #describe(
    statements: Job['statements'],
    sent: Job['withRequest'],
  ): Pick<Job, 'ending' | 'endings' | 'acks' | 'silenceMs'> {
    const steps = statements.filter(({ footprint }) => footprint.kind !== 'other');
    // Each idle worker may wake up, so the number of blocking commands varies.
    const last = steps.findLast(({ poll }) => poll?.isBlocking !== true) ?? statements[0];
    const silences = sent.slice(1).map(({ isJob, atMs }, at) => (isJob ? atMs - sent[at].atMs : 0));
    return {
      ending: last.name,
      endings: steps.filter((_, at) => steps.at(at + 1)?.role === 'claim').map(({ name }) => name),
      acks: steps
        .filter((step) => step.role === 'work' && this.#queues.isToldBy(step))
        .map(({ name }) => name),
      silenceMs: silences.reduce((a, b) => Math.max(a, b), 0),
    };
  }
}

/** A cleanup may find work too, but not because of the request. If no claim is fed, a trigger may lie between. */
function listFedClaims(sent: readonly ObservedStatement[]): ObservedStatement[] {
  const claims = sent.filter(isClaim);
  const work = sent.filter(({ role }) => role === 'work');
  const fed = claims.filter((claim) => work.some((statement) => feeds(statement, claim)));
  return fed.length > 0 ? fed : claims;
}

/** The items that most of the lists have, as they stand in the list that has most of them. */
function keepCommon<Item>(lists: readonly (readonly Item[])[], identify: (item: Item) => string): Item[] {
  const sets = lists.map((list) => new Set(list.map(identify)));
  const isCommon = (name: string): boolean => 2 * sets.filter((set) => set.has(name)).length > sets.length;
  const counts = sets.map((set) => [...set].filter(isCommon).length);
  return lists[counts.lastIndexOf(Math.max(...counts))].filter((item) => isCommon(identify(item)));
}
