/**
 * `job-lists`: the dead letters, the schedules and the counts that clients read are those of the records, at the moment
 * that each response names.
 */
import { canonical, equal, type Json } from '../../../harness/base/json.ts';
import { flaw, queueChecker, type Flaw } from './checker.ts';
import type { Evidence } from './evidence.ts';
import { phaseAt, type Phase } from './lives.ts';
import type { Inspected, Job, Schedule } from './records.ts';

/**
 * Compares one part of each inspection with the records that the queue held at its moment. It sweeps through the
 * moments, so that it looks only at as many records as the queue remembers.
 *
 * @param project puts the response and the held records into the same form
 */
function* compare<Part extends keyof Inspected, Kept extends Job | Schedule>(
  { inspected, forgottenAt }: Evidence,
  part: Part,
  records: readonly Kept[],
  project: (response: Inspected[Part], held: readonly Kept[], index: number) => { got: Json; expected: Json },
): Generator<Flaw> {
  const indexOf = ({ result }: (typeof inspected)[number]): number => result[part].moment.index;
  const bySubmission = records.toSorted((a, b) => a.submitted.index - b.submitted.index);
  let next = 0;
  let held: Kept[] = [];
  for (const read of inspected.toSorted((a, b) => indexOf(a) - indexOf(b))) {
    const index = indexOf(read);
    while (next < bySubmission.length && bySubmission[next].submitted.index <= index)
      held.push(bySubmission[next++]);
    held = held.filter((record) => (forgottenAt.get(record) ?? Infinity) > index);
    const { got, expected } = project(read.result[part], held, index);
    if (equal(got, expected)) continue;
    const explanation = `A client read ${canonical(got)}, but the queue's job records show ${canonical(expected)}.`;
    yield flaw('wrongly listed', part, explanation, { calls: [read.call], at: [read.call] });
  }
}

const sortedIds = (records: readonly (Job | Schedule)[]): string[] => records.map(({ id }) => id).sort();

export const jobLists = queueChecker({
  name: 'job-lists',
  rule: 'Lists and counts must agree with the records of the jobs.',
  subjects: 'queue inspections',
  count: ({ inspected }) => inspected.length,
  appliesTo: ({ inspected }) => inspected.length > 0,
  *flaws(evidence) {
    yield* compare(evidence, 'dead', evidence.jobs, ({ ids }, held, index) => ({
      got: ids.toSorted(),
      expected: sortedIds(held.filter((job) => phaseAt(index, job) === 'dead')),
    }));
    yield* compare(evidence, 'schedules', evidence.schedules, ({ ids }, held) => ({
      got: ids.toSorted(),
      expected: sortedIds(held),
    }));
    yield* compare(evidence, 'summary', evidence.jobs, ({ counts }, held, index) => {
      const { blocked, delayed, ready, running, ...ended } = counts;
      const count = (phase: Phase): number => held.filter((job) => phaseAt(index, job) === phase).length;
      return {
        got: { open: blocked + delayed + ready + running, ...ended },
        expected: {
          open: count('open'),
          done: count('done'),
          dead: count('dead'),
          cancelled: count('cancelled'),
        },
      };
    });
  },
});
