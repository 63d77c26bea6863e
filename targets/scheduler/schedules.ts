/**
 * Recurring jobs. The time of each schedule's next occurrence is replicated state, and the command that moves it on
 * also submits the job. So a change of leader can neither repeat nor skip an occurrence.
 */
import type { Moment, Rule, Schedule, Spec } from '../../checkers/computation/scheduler/records.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { nextOccurrence } from './cron.ts';
import { Heap } from './heap.ts';

/** The most occurrences that one command submits. After a long outage, later commands do the rest. */
const CATCH_UP_MAX = 1000;

type Occurrence = { readonly id: string; readonly spec: Spec };

export class Schedules {
  /** In the order of submission. */
  readonly byId = new Map<string, Schedule>();
  /** The latest log index at which a forgotten schedule ended. */
  forgottenUpTo = 0;
  readonly #ended = new Map<string, { readonly schedule: Schedule; readonly index: number }>();
  readonly #replaced: Schedule[] = [];
  readonly #alarms = new Heap<{ readonly at: number; readonly schedule: Schedule }>(
    (a, b) => a.at - b.at || a.schedule.submitted.index - b.schedule.submitted.index,
    ({ schedule }) => schedule.next !== null,
  );

  get nextAlarm(): number {
    return this.#alarms.first?.at ?? Infinity;
  }

  /** Whether an occurrence is due and has not been submitted. */
  isBehind({ time }: Moment): boolean {
    return this.nextAlarm <= time && this.#alarms.live.some(({ at }) => at <= time);
  }

  get activeCount(): number {
    return this.byId.size - this.#ended.size;
  }

  /** Adds a schedule, in place of one with this id that is over. */
  submit(id: string, rule: Rule, now: Moment): Schedule {
    const old = this.byId.get(id);
    sometimes(old !== undefined, 'a schedule replaces one that is over');
    if (old !== undefined) this.#replaced.push(this.#drop(old));
    const next = nextOccurrence(rule.cron, now.time);
    const schedule = { id, rule, submitted: now, occurred: 0, next, ended: null };
    this.restore(schedule);
    return schedule;
  }

  restore(schedule: Schedule): void {
    this.byId.set(schedule.id, schedule);
    if (schedule.ended !== null) this.end(schedule, schedule.ended);
    if (schedule.next !== null) this.#alarms.push({ at: schedule.next, schedule });
  }

  end(schedule: Schedule, now: Moment): void {
    schedule.next = null;
    schedule.ended = now;
    this.#ended.set(schedule.id, { schedule, index: now.index });
  }

  /** The jobs for the occurrences up to now, oldest first. Occurrences wait while the queue has no room. */
  *advance(now: Moment, hasRoom: () => boolean): Generator<Occurrence> {
    for (let count = 0; count < CATCH_UP_MAX && hasRoom(); count++) {
      const alarm = this.#alarms.pop(({ at }) => at <= now.time);
      if (alarm === undefined) return;
      const { at, schedule } = alarm;
      const { cron, times, spec } = schedule.rule;
      schedule.occurred++;
      schedule.next = schedule.occurred === times ? null : nextOccurrence(cron, at);
      if (schedule.next === null) this.end(schedule, now);
      else this.#alarms.push({ at: schedule.next, schedule });
      yield { id: `${schedule.id}@${new Date(at).toISOString()}`, spec: { ...spec, at } };
    }
  }

  /** Forgets all but the last schedules that are over. Returns them, and those that were replaced. */
  forget(keep: number): Schedule[] {
    const dropped = this.#replaced.splice(0);
    if (this.#ended.size <= keep) return dropped;
    const oldestFirst = [...this.#ended.values()].sort(
      (a, b) => a.index - b.index || a.schedule.submitted.index - b.schedule.submitted.index,
    );
    for (const { schedule, index } of oldestFirst.slice(0, -keep)) {
      always(schedule.ended !== null, 'only a schedule that is over is forgotten');
      this.forgottenUpTo = Math.max(this.forgottenUpTo, index);
      dropped.push(this.#drop(schedule));
    }
    always(this.#ended.size === keep, 'the queue remembers as many schedules as it should');
    return dropped;
  }

  #drop(schedule: Schedule): Schedule {
    this.byId.delete(schedule.id);
    this.#ended.delete(schedule.id);
    return schedule;
  }
}
