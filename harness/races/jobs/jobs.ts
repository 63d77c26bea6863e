/**
 * What the search has learned about the *jobs* of each request: the work that a worker, or a timer, does for it. The
 * statements of rare timers stray into trials, so only what comes in most runs of a request alone counts.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { Attributed, Poll, Traced } from '../statements/statement.ts';
import type { Noise } from '../judge/noise.ts';
import { listTables, nameTable } from '../judge/state.ts';
import { nameStatement } from '../observation.ts';
import { Queues, type Usual } from './queues.ts';
import { Routine, feeds } from './routine.ts';

const RUNS_KEPT = 3;

export interface Job {
  /** Those that take it. None if it runs on a timer. */
  readonly polls: readonly Poll[];
  readonly statements: readonly Attributed[];
  /** The names of its last statement, and of those with which it tells a queue that it is done. */
  readonly ending: string;
  readonly acks: readonly string[];
  /** If there are several jobs: the names of the last statement of each. */
  readonly lasts: readonly string[];
  /** The longest time that has passed before one of its statements. */
  readonly silenceMs: number;
  /** With those of its request. */
  readonly all: readonly Attributed[];
}

export class Jobs {
  readonly routine = new Routine();
  queues = new Queues();
  /** For each request: how often it has come to a halt while the polls were gated. */
  readonly stalls = new Map<string, number>();
  /** The writes, with their requests, after which a trial has waited for the polls, and none has found a job. */
  readonly jobless = new Set<string>();
  /** The kinds of redelivery that a trial has waited for in vain. */
  readonly overdue = new Set<string>();
  /** The nodes that have worked on a job. */
  readonly workers = new Set<string>();
  readonly #runs = new Map<string, Usual[]>();
  readonly #usual = new Map<string, Usual>();
  readonly #jobs = new Map<string, Job>();

  get polls(): Poll[] {
    return [...new Set([...this.#jobs.values()].flatMap(({ polls }) => polls))];
  }

  find(request: string): Job | undefined {
    return this.#jobs.get(request);
  }

  /** Not if one waits for its own job, or sends the same statement as a poll. A first run may only have been slow. */
  mayGate(requests: readonly string[]): boolean {
    return requests.every((name) => (this.stalls.get(name) ?? 0) < 2);
  }

  listUsual(request: string): readonly Attributed[] {
    return this.#usual.get(request)?.sent ?? [];
  }

  /** Whether the statement is neither a part of the request nor of its usual jobs. */
  isStray(request: string, statement: Attributed): boolean {
    const name = nameStatement(statement);
    if (statement.isLate)
      return this.find(request)?.statements.some((one) => nameStatement(one) === name) !== true;
    return this.queues.owns(statement) && !this.listUsual(request).some((one) => nameStatement(one) === name);
  }

  /** Takes a run of one request without a fault. */
  learn({ requests: [request], sent, changes }: Traced, noise: Noise): void {
    const runs = getOrInsert(this.#runs, request, () => []);
    runs.push({ sent, changed: listTables(changes) });
    runs.splice(0, runs.length - RUNS_KEPT);
    const usual = {
      sent: keepCommon(
        runs.map((run) => run.sent),
        (one) => `${one.isLate} ${nameStatement(one)}`,
      ),
      changed: keepCommon(
        runs.map((run) => run.changed),
        nameTable,
      ),
    };
    this.#usual.set(request, usual);
    const late = usual.sent.filter(({ isLate, poll }) => isLate && poll?.isSignal !== true);
    const statements = late.some(({ footprint }) => footprint.kind === 'write') ? late : [];
    const polls = new Set(statements.flatMap((one) => (isFedClaim(one, usual.sent) ? (one.poll ?? []) : [])));
    if (polls.size + this.polls.length > 0) {
      this.queues = new Queues([...polls, ...this.polls], this.routine.polls, this.#usual);
      noise.leaveOut(this.queues);
    }
    const own = statements.filter((one) => !this.queues.isMaintenance(one));
    for (const { from } of own) this.workers.add(from);
    if (own.length === 0) this.#jobs.delete(request);
    else this.#jobs.set(request, { polls: [...polls], ...this.#describe(own, usual.sent) });
  }

  #describe(statements: readonly Attributed[], all: readonly Attributed[]): Omit<Job, 'polls'> {
    const steps = statements.filter(({ footprint }) => footprint.kind !== 'other');
    // Each idle worker may wake up, so the number of blocking commands varies.
    const last = steps.findLast(({ poll }) => poll?.isBlocking !== true) ?? statements[0];
    const silences = all.slice(1).map(({ isLate, atMs }, at) => (isLate ? atMs - all[at].atMs : 0));
    return {
      statements,
      all,
      ending: nameStatement(last),
      acks: steps.filter((one) => one.role === 'work' && this.queues.isToldBy(one)).map(nameStatement),
      lasts: steps.filter((_, at) => steps.at(at + 1)?.role === 'claim').map(nameStatement),
      silenceMs: silences.reduce((a, b) => Math.max(a, b), 0),
    };
  }
}

/** A chore may find work too, but not because of the request. A trigger or a notification may lie between. */
function isFedClaim(claim: Attributed, all: readonly Attributed[]): boolean {
  if (claim.role !== 'claim') return false;
  const isFed = (one: Attributed): boolean => all.some((other) => other.role === 'work' && feeds(other, one));
  return isFed(claim) || !all.some((one) => one.role === 'claim' && isFed(one));
}

/** The items that most of the lists have, as they stand in the list that has most of them. */
function keepCommon<Item>(lists: readonly (readonly Item[])[], identify: (item: Item) => string): Item[] {
  const sets = lists.map((list) => new Set(list.map(identify)));
  const isCommon = (name: string): boolean => 2 * sets.filter((set) => set.has(name)).length > sets.length;
  const counts = sets.map((set) => [...set].filter(isCommon).length);
  return lists[counts.lastIndexOf(Math.max(...counts))].filter((item) => isCommon(identify(item)));
}
