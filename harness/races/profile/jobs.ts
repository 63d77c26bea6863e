/**
 * Learns the job of each request, from runs of the request by itself. Statements of unrelated timers fall into such
 * runs by chance, so only the typical statements count: those that come in most of the recent runs.
 */
import type { Observation } from '../observation/observation.ts';
import { listTables, toTableKey } from '../observation/state.ts';
import {
  type ObservedStatement,
  type Poll,
  hasStatementNamed,
  isClaim,
  isWrite,
} from '../observation/statement.ts';
import type { Job, ProfileData, TypicalRun } from './data.ts';
import { mayCreateJobFor } from './polls.ts';
import type { Queues } from './queues.ts';

/** Three is the smallest number of runs in which a majority can outvote one unusual run. */
const RECENT_RUNS_MAX = 3;
/** After this many stalls, polls are not held back for a request. A single stall may just be a slow first run. */
const GATE_STALLS_MAX = 2;

type Statements = readonly ObservedStatement[];

export class Jobs {
  readonly #data: ProfileData;
  readonly #queues: Queues;

  constructor(data: ProfileData, queues: Queues) {
    this.#data = data;
    this.#queues = queues;
  }

  get polls(): Poll[] {
    return [...new Set([...this.#data.jobs.values()].flatMap(({ polls }) => polls))];
  }

  find(request: string): Job | undefined {
    return this.#data.jobs.get(request);
  }

  list(requests: readonly string[]): Job[] {
    return requests.flatMap((request) => this.find(request) ?? []);
  }

  /** Whether the request has a job that a worker takes from a queue, as opposed to a job that a timer runs. */
  hasWorker(request: string): boolean {
    const job = this.find(request);
    return job !== undefined && job.polls.length > 0;
  }

  /**
   * Whether the polls may be held back while these requests run (execution/gate.ts). They may not if that keeps
   * stalling a request, because the request waits for its own job, or sends the same statement as a poll.
   */
  mayGate(requests: readonly string[]): boolean {
    return requests.every((request) => (this.#data.gateStalls.get(request) ?? 0) < GATE_STALLS_MAX);
  }

  /** Returns the typical statements of the request and its job. Empty if the request has never run by itself. */
  listTypical(request: string): Statements {
    return this.#data.typicalRuns.get(request)?.sent ?? [];
  }

  /** Whether the statement is background work or queue traffic that has fallen into the request's run by chance. */
  isUnrelated(request: string, statement: ObservedStatement): boolean {
    if (statement.isJob) return !hasStatementNamed(this.find(request)?.statements ?? [], statement.name);
    return (
      this.#queues.usesOnlyInternalData(statement) &&
      !hasStatementNamed(this.listTypical(request), statement.name)
    );
  }

  /** Learns from a run of one request without a fault. */
  learn(run: Observation): void {
    const [request] = run.requests;
    const { sent } = this.#learnTypicalRun(run);
    const background = listBackgroundWork(sent);
    const claims = listClaimsCausedByRun(sent).filter((claim) => background.includes(claim));
    const polls = [...new Set(claims.flatMap(({ poll }) => poll ?? []))];

    // The queues are learned first, because `isMaintenance` and `#describeJob` depend on them.
    const claimingPolls = [...polls, ...this.polls];
    if (claimingPolls.length > 0) this.#queues.learn(claimingPolls);
    const statements = background.filter((statement) => !this.#queues.isMaintenance(statement));
    for (const { from } of statements) this.#data.workers.add(from);
    if (statements.length === 0) this.#data.jobs.delete(request);
    else this.#data.jobs.set(request, this.#describeJob(polls, statements, sent));
  }

  /** Adds the run to the request's recent runs. Stores and returns what most of those runs have in common. */
  #learnTypicalRun({ requests: [request], sent, changes }: Observation): TypicalRun {
    const recentRuns = this.#data.recentRuns.getOrInsertComputed(request, () => []);
    recentRuns.push({ sent, changed: listTables(changes) });
    if (recentRuns.length > RECENT_RUNS_MAX) recentRuns.shift();
    const statementsByRun = recentRuns.map((run) => run.sent);
    const tablesByRun = recentRuns.map((run) => run.changed);
    const typicalRun = {
      sent: keepMajority(statementsByRun, ({ isJob, name }) => `${isJob} ${name}`),
      changed: keepMajority(tablesByRun, toTableKey),
    };
    this.#data.typicalRuns.set(request, typicalRun);
    return typicalRun;
  }

  /** @param sent the typical statements of the request, including the job's `statements` */
  #describeJob(polls: readonly Poll[], statements: Statements, sent: Statements): Job {
    const dataStatements = statements.filter(({ footprint }) => footprint.kind !== 'other');
    // A blocking command such as BRPOP cannot mark the end: each idle worker may wake up, so their number varies.
    const last = dataStatements.findLast(({ poll }) => poll?.isBlocking !== true) ?? statements[0];
    // If the request has several jobs, each claim shows that the statement before it has ended a job.
    const beforeClaims = dataStatements.filter((_, index) => dataStatements.at(index + 1)?.role === 'claim');
    const acks = dataStatements.filter(
      (statement) => statement.role === 'work' && this.#queues.mayReportProgress(statement),
    );
    return {
      polls,
      statements,
      statementsWithRequest: sent,
      ending: last.name,
      endings: beforeClaims.map(({ name }) => name),
      acks: acks.map(({ name }) => name),
      silenceMs: findLongestJobSilenceMs(sent),
    };
  }
}

/** Returns the statements of jobs, without the commands that only wake a worker. */
function listBackgroundWork(sent: Statements): Statements {
  const background = sent.filter(({ isJob, poll }) => isJob && poll?.isSignal !== true);
  // Background work that only reads leaves no data to compare, so it does not count as a job.
  return background.some(isWrite) ? background : [];
}

function findLongestJobSilenceMs(sent: Statements): number {
  let longestMs = 0;
  for (let index = 1; index < sent.length; index++)
    if (sent[index].isJob) longestMs = Math.max(longestMs, sent[index].atMs - sent[index - 1].atMs);
  return longestMs;
}

/**
 * Returns the claims on tables to which the run has written. Another claim may be a cleanup that has found unrelated
 * work. If no claim is on such a table, a trigger may have created the job, so all claims are returned.
 */
function listClaimsCausedByRun(sent: Statements): ObservedStatement[] {
  const claims = sent.filter(isClaim);
  const work = sent.filter(({ role }) => role === 'work');
  const causedClaims = claims.filter((claim) => work.some((statement) => mayCreateJobFor(statement, claim)));
  return causedClaims.length > 0 ? causedClaims : claims;
}

/**
 * Returns the items whose key occurs in more than half of the lists. The items and their order come from the list that
 * has the most such keys, or from the latest such list in a tie.
 */
function keepMajority<Item>(lists: readonly (readonly Item[])[], toKey: (item: Item) => string): Item[] {
  const keySets = lists.map((list) => new Set(list.map(toKey)));
  const isInMajority = (key: string): boolean =>
    keySets.filter((keys) => keys.has(key)).length > lists.length / 2;
  const majorityCounts = keySets.map((keys) => [...keys].filter(isInMajority).length);
  const fullestList = lists[majorityCounts.lastIndexOf(Math.max(...majorityCounts))];
  return fullestList.filter((item) => isInMajority(toKey(item)));
}
