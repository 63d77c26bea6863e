/**
 * `job-lists`: the dead letters, the schedules and the counts that clients read are those of the records, at the moment
 * that each answer names.
 */
import { canonical, equal, type Json } from '../../../harness/base/json.ts';
import { flaw, queueChecker, type Evidence, type Flaw } from './evidence.ts';
import { phaseAt } from './lives.ts';
import type { Inspected, Job, Schedule } from './records.ts';

/**
 * Compares one part of each inspection with the records that the queue held then. It sweeps through the moments, so
 * that it looks only at as many records as the queue remembers.
 */
function* compare<Part extends keyof Inspected, Kept extends Job | Schedule>(
  { inspected, forgottenAt }: Evidence,
  part: Part,
  records: readonly Kept[],
  views: (answer: Inspected[Part], held: readonly Kept[], index: number) => readonly [told: Json, kept: Json],
): Generator<Flaw> {
  const indexOf = ({ result }: (typeof inspected)[number]): number => result[part].moment.index;
  const coming = records.toSorted((a, b) => b.submitted.index - a.submitted.index);
  let held: Kept[] = [];
  for (const read of inspected.toSorted((a, b) => indexOf(a) - indexOf(b))) {
    const index = indexOf(read);
    held = held
      .concat(coming.splice(coming.findLastIndex(({ submitted }) => submitted.index > index) + 1))
      .filter((record) => (forgottenAt.get(record) ?? Infinity) > index);
    const [told, kept] = views(read.result[part], held, index);
    if (equal(told, kept)) continue;
    const explanation = `A client read ${canonical(told)}, but the queue's job records show ${canonical(kept)}.`;
    yield flaw('wrongly listed', part, explanation, { calls: [read.call], at: [read.call] });
  }
}

const sortedIds = (records: readonly (Job | Schedule)[]): string[] => records.map(({ id }) => id).sort();

export const jobLists = queueChecker({
  name: 'job-lists',
  promise: 'Lists and counts must agree with the records of the jobs.',
  subjects: 'queue inspections',
  count: ({ inspected }) => inspected.length,
  appliesTo: ({ inspected }) => inspected.length > 0,
  *flaws(evidence) {
    yield* compare(evidence, 'dead', evidence.jobs, ({ ids }, held, index) => [
      ids.toSorted(),
      sortedIds(held.filter((job) => phaseAt(index, job) === 'dead')),
    ]);
    yield* compare(evidence, 'schedules', evidence.schedules, ({ ids }, held) => [
      ids.toSorted(),
      sortedIds(held),
    ]);
    yield* compare(evidence, 'summary', evidence.jobs, ({ counts }, held, index) => {
      const { blocked, delayed, ready, running, ...ended } = counts;
      const kept = { unborn: 0, open: 0, done: 0, dead: 0, cancelled: 0 };
      for (const job of held) kept[phaseAt(index, job)]++;
      const { unborn: _, ...rest } = kept;
      return [{ open: blocked + delayed + ready + running, ...ended }, rest];
    });
  },
});
