/**
 * Load balancing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2016), and backends that come and go. The
 * evidence is in the balancers' own logs. Each balancer logs
 *
 * - `balancer-started` when it starts, without any request in progress,
 * - `backends` when its backends change, with all that are `members`, and those of them that are `up` and get requests,
 * - `assigned` when it sends a request to a backend, with the request's `id` and the `backend`,
 * - `ended` when it stops waiting for the response.
 *
 * The checker counts the requests in progress again. No backend may get more than 1 + ε times the mean, rounded up.
 * Requests go only to backends that are up. And a backend may leave only when it has no request in progress. Each log
 * is judged by itself, in its own order, so clocks do not matter.
 */
import type { Checker, LogEntry, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { asList, type Json } from '../../harness/base/json.ts';
import type { Lane, Mark } from '../../harness/history/figure.ts';
import { plural } from '../../harness/base/words.ts';
import { firstProblems } from '../common/findings.ts';

/** Number of problems in the report. All are counted. */
const PROBLEMS_MAX = 10;
const LANES_MAX = 6;

/** Replays one balancer's log, entry by entry, and collects its violations. */
export class Balancer {
  /** Only the first few have a figure. */
  readonly problems: Problem[] = [];
  requests = 0;
  up: readonly string[] = [];
  readonly #name: string;
  readonly #epsilon: number;
  #now = 0;
  /** The requests in progress, by id. */
  readonly #open = new Map<string, { readonly backend: string; readonly since: number }>();

  constructor(name: string, epsilon: number) {
    this.#name = name;
    this.#epsilon = epsilon;
  }

  follow(entry: LogEntry): void {
    const { event, time, id, backend, members, up } = entry;
    this.#now = time;
    if (event === 'balancer-started') this.#open.clear();
    if (event === 'backends') this.#changeBackends(namesIn(members), namesIn(up));
    if (typeof id !== 'string' || typeof backend !== 'string') return;
    if (event === 'assigned') this.#assign(id, backend);
    if (event === 'ended') this.#open.delete(id);
  }

  /** Whether one more request would keep the backend within the bound. */
  hasRoom(backend: string): boolean {
    return this.#loadOf(backend) < this.#boundFor(this.#totalLoad() + 1);
  }

  #totalLoad(): number {
    return this.up.reduce((sum, node) => sum + this.#loadOf(node), 0);
  }

  #boundFor(total: number): number {
    return Math.ceil(((1 + this.#epsilon) * total) / this.up.length);
  }

  #assign(id: string, backend: string): void {
    this.requests += 1;
    this.#open.set(id, { backend, since: this.#now });
    if (!this.up.includes(backend)) {
      this.#report(backend, 'gets a request, but is not up', {
        kind: 'request to a backend that is not up',
        sentence: `Balancer ${this.#name} sent a request to ${backend}, which it did not list as healthy.`,
        title: `${backend} got a request though it was not up`,
        explanation: `In ${this.#name}'s log, requests could go to ${this.up.join(' ')}, and one went to ${backend}.`,
      });
      return;
    }
    const total = this.#totalLoad();
    const bound = this.#boundFor(total);
    const load = this.#loadOf(backend);
    if (load <= bound) return;
    this.#report(backend, `gets request ${load}`, {
      kind: 'overloaded backend',
      sentence: `Balancer ${this.#name} sent ${load} of ${total} open requests to ${backend}; the bound is ${bound}.`,
      mismatch: { expected: `at most ${plural(bound, 'request')}`, got: String(load) },
      title: `${backend} was overloaded: ${load} requests, and the bound is ${bound}`,
      explanation:
        `In ${this.#name}'s log, ${backend} had ${load} of ${total} requests in progress at ` +
        `${plural(this.up.length, 'backend')}. ` +
        `The bound is (1 + ${this.#epsilon}) times the mean, rounded up: ${bound}.`,
    });
  }

  #changeBackends(members: readonly string[], up: readonly string[]): void {
    this.up = up;
    for (const backend of new Set([...this.#open.values()].map((request) => request.backend))) {
      if (members.includes(backend)) continue;
      const load = this.#loadOf(backend);
      this.#report(backend, 'is removed', {
        kind: 'backend removed while busy',
        sentence: `Balancer ${this.#name} removed ${backend} while ${plural(load, 'request')} waited for its response.`,
        title: `${backend} left with ${plural(load, 'request')} in progress`,
        explanation:
          `In ${this.#name}'s log, ${backend} was removed from the members with ${plural(load, 'request')} ` +
          'still open. A backend must finish its requests before it leaves.',
      });
    }
  }

  /** Records a violation, and draws the loads at this moment with the wrong step on the lane of its backend. */
  #report(backend: string, step: string, problem: Problem): void {
    if (this.problems.length >= PROBLEMS_MAX) {
      this.problems.push(problem);
      return;
    }
    const lanes = [...new Set([backend, ...this.up])].slice(0, LANES_MAX).map((node): Lane => {
      const marks = [this.#drawLoad(node)];
      if (node === backend) marks.push({ from: { logged: this.#now }, label: step, look: 'wrong' });
      return { name: node, node, marks };
    });
    const title = `The backends of balancer ${this.#name}`;
    this.problems.push({
      ...problem,
      nodes: [this.#name, backend],
      figures: [{ shape: 'lanes', title, lanes }],
    });
  }

  #drawLoad(backend: string): Mark {
    const oldest = this.#open.values().find((request) => request.backend === backend);
    if (oldest === undefined) return { from: { logged: this.#now }, label: 'no open request', look: 'state' };
    // The clock may have jumped back since the oldest request.
    const from = { logged: Math.min(oldest.since, this.#now) };
    return { from, to: 'open', label: plural(this.#loadOf(backend), 'open request') };
  }

  #loadOf(backend: string): number {
    return [...this.#open.values()].filter((each) => each.backend === backend).length;
  }
}

function namesIn(value: Json): readonly string[] {
  return asList(value).filter((name) => typeof name === 'string');
}

/**
 * Fails if a backend of a load balancer got more than its bound, got a request while it was not up, or left with
 * requests in progress. `unknown` if no balancer logged a request.
 *
 * @example loadBalance({ epsilon: 0.25 })
 */
export function loadBalance({ epsilon }: { readonly epsilon: number }): Checker {
  return {
    name: 'load-balance',
    check(_history, { logs }) {
      const balancers = Object.entries(logs).map(([node, log]) => {
        const balancer = new Balancer(node, epsilon);
        for (const entry of log) balancer.follow(entry);
        return balancer;
      });
      const requests = balancers.reduce((sum, balancer) => sum + balancer.requests, 0);
      const problems = balancers.flatMap((balancer) => balancer.problems);
      const violations = problems.length;
      const outcome = violations === 0 ? 'no backend was overloaded' : plural(violations, 'problem');
      return requireEvidence({
        valid: violations === 0,
        summary: `${plural(requests, 'request')} went to backends: ${outcome}.`,
        problems: firstProblems(problems, PROBLEMS_MAX),
        examined: {
          judged: requests,
          what: 'assigned requests',
          remedy:
            'A balancer must log "assigned" with the id of a request and its backend. If it does, run longer.',
        },
        details: { requests, problems: violations },
      });
    },
  };
}
