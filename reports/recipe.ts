/** The words for a repro that generates load instead of listing operations, and for the failure rate of any repro. */
import { formatCount, plural } from '../harness/base/words.ts';
import type { Recipe, RunRepro } from '../harness/store/reporter.ts';

export function explainRecipe({ isInSteps }: Recipe): string {
  return isInSteps
    ? 'The repro generates its load, and follows whichever node leads.'
    : 'No short list of operations was found to fail, so the repro generates load.';
}

/** `workload list-append, 10 clients at full speed for 3 s, 0 faults`. */
export function describeRecipe({ workload, clients, rate, seconds, faults, isInSteps }: Recipe): string {
  if (isInSteps)
    return `workload ${workload}, ${plural(clients, 'client')}, ${plural(faults, 'fault')} in steps`;
  const pace = rate === null ? 'full speed' : `${formatCount(rate)} operations a second`;
  return `workload ${workload}, ${plural(clients, 'client')} at ${pace} for ${seconds} s, ${plural(faults, 'fault')}`;
}

export function describeFailureRate(fails: RunRepro['fails']): string {
  if (fails === undefined) return 'failed once, and its failure rate was not measured';
  const share = `in ${fails.times} of ${plural(fails.of, 'run')}`;
  return fails.times > 0 ? `fails ${share}` : `failed once, and then ${share}`;
}
