/** Events of batch jobs as a master logs them (checkers/computation/jobs.ts), written as short stories. */
import type { LogEntry } from '../../../harness/history/checker.ts';
import type { JsonObject } from '../../../harness/base/json.ts';

/**
 * A step is a state of the job, `stage <number> <tasks>`, or an attempt: `0.7 2 n3 lost` is the second attempt of task
 * 0.7. The steps are 10 ms apart.
 */
export function jobEvents(job: string, steps: readonly string[]): LogEntry[] {
  return steps.map((step, index) => ({
    time: 10 * index,
    level: 'info',
    job,
    ...fieldsOf(step.split(/[ .]/)),
  }));
}

function fieldsOf(words: readonly string[]): JsonObject & { readonly event: string } {
  if (words.length === 1) return { event: 'job', name: 'sort', state: words[0] };
  const [first, second, third] = words.map(Number);
  if (words[0] === 'stage')
    return { event: 'stage', stage: second, name: 'map', stageAttempt: 1, tasks: third, parents: [] };
  const [worker, state] = words.slice(3);
  return { event: 'attempt', stage: first, stageAttempt: 1, task: second, attempt: third, worker, state };
}

/** A job whose only task commits on n2, with these steps before its end. */
export function oneTask(...more: string[]): string[] {
  return ['running', 'stage 0 1', '0.0 1 n2 running', '0.0 1 n2 committed', ...more, 'succeeded'];
}

export const SECOND_COMMIT = ['0.0 2 n3 running', '0.0 2 n3 committed'];
