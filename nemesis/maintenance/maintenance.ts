/**
 * Repeats the maintenance actions that an external system's target names, such as a compaction. Their code runs rarely
 * in production, and hardly ever during a fault. Confirmed when a node has completed an action.
 */
import { z } from 'zod';
import { messageOf } from '../../harness/base/errors.ts';
import { describeThrown, isProgrammingError } from '../../harness/base/mistake.ts';
import { plural } from '../../harness/base/words.ts';
import type { Confirmation } from '../../harness/cluster/fault.ts';
import type { Operator } from '../../harness/cluster/operator.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, AIMING, drawAim } from '../common/aim.ts';
import { confirmAnswering, confirmedIf } from '../common/confirm.ts';
import { defineNodeFamily, drawWhole, inState } from '../common/family.ts';
import { ALIVE } from '../common/outage.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

const ANY = 'any';
const EVERY_MS = [100, 1000] as const;
const FIRST_ACTION_MS = 1500;

interface Job {
  readonly node: NodeId;
  readonly action: string;
}

class Maintenance extends RepeatingFault<{ operator: Operator; jobs: readonly Job[]; everyMs: number }> {
  readonly #completed: Job[] = [];
  /** The latest reason why each action did nothing. */
  readonly #obstacles = new Map<string, string>();
  #bug: string | undefined;
  #jobsStarted = 0;
  #isBusy = false;

  async confirm(): Promise<Confirmation> {
    const hasResult = (): boolean => this.#completed.length > 0 || (this.#jobsStarted > 0 && !this.#isBusy);
    await this.loop.waitUntil(FIRST_ACTION_MS, hasResult);
    if (this.#bug !== undefined) return { confirmed: false, evidence: this.#bug };
    const byAction = Map.groupBy(this.#completed, ({ action }) => action);
    const evidence = [
      ...[...byAction].map(([action, { length }]) => `${action} completed ${plural(length, 'time')}`),
      ...[...this.#obstacles].flatMap(([action, why]) => (byAction.has(action) ? [] : `${action} ${why}`)),
    ].join('; ');
    return confirmedIf(byAction.size > 0, evidence || 'no action completed');
  }

  protected restore(): Promise<Confirmation> {
    return confirmAnswering([...new Set(this.plan.jobs.map(({ node }) => node))], this.ledger);
  }

  /** The step does not wait for its action, which may hang until the nemesis has healed another fault. */
  protected step(): Promise<void> {
    if (!this.#isBusy) void this.#performNext();
    return this.loop.pause(this.plan.everyMs);
  }

  async #performNext(): Promise<void> {
    const { operator, jobs } = this.plan;
    const job = jobs[this.#jobsStarted++ % jobs.length];
    this.#isBusy = true;
    try {
      if (!this.ledger.healthy().includes(job.node)) return;
      if (await operator.maintain(job.node, job.action)) this.#completed.push(job);
      else this.#obstacles.set(job.action, 'had nothing to do');
    } catch (error) {
      if (isProgrammingError(error)) this.#bug = `maintenance.${job.action} threw: ${describeThrown(error)}`;
      else this.#obstacles.set(job.action, `failed: ${messageOf(error)}`);
    } finally {
      this.#isBusy = false;
    }
  }
}

export const maintenance = defineNodeFamily({
  name: 'maintenance',
  summary: "repeats an external system's `maintenance` actions, such as a compaction or a failover",
  kinds: { [ANY]: 'runs all actions in turn' },
  // Only the target knows the names, so `asks` checks them.
  explicit: { form: 'the name of an action', problem: () => undefined },
  asks: 'maintenance',
  aimed: AIMING,
  needs: ['maintenance'],
  states: ALIVE,
  parameters: z.strictObject({ ...AIMED, everyMs: z.number().positive(), first: z.int().nonnegative() }),
  draw: (_, nodes, random, aim = 'all') => ({
    ...drawAim(nodes, random, aim),
    everyMs: drawWhole(random, EVERY_MS),
    first: random.int(1000),
  }),

  strike(nodes, { kind, parameters: { everyMs, first } }, ledger) {
    const operator = ledger.cluster.system?.operator;
    const available = nodes
      .flatMap((node) => operator?.listActions(node).map((action) => ({ node, action })) ?? [])
      .filter(({ action }) => kind === ANY || kind === action);
    if (operator === undefined || available.length === 0)
      return `no such maintenance action on ${nodes.join(' ')}`;
    // The list starts at a random job, because a short fault would never get to the last ones.
    const jobs = available.map((_, index) => available[(first + index) % available.length]);
    const list = (field: keyof Job): string[] => [...new Set(available.map((job) => job[field]))];
    const fault = new Maintenance({ operator, jobs, everyMs }, ledger);
    return fault.toFault({
      ...inState(list('node'), `under maintenance (${list('action').join(', ')})`),
      conclude: () => fault.confirm(),
    });
  },
});
