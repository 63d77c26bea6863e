/** Compares responses with their requests while a file is read, whatever the property. */
import { ResponseCheck } from '../../../checkers/common/responses.ts';
import { models } from '../../../checkers/models/index.ts';
import { observeEntries, overrule, type Judgement, type CheckOptions } from './property.ts';
import type { CheckSource } from './reading/source.ts';

/** The model that reads the results of its updates. */
const SUMS = 'add-and-get';

/** Runs the check. If it finds no violation, a response that differs from its request overrules its verdict. */
export async function checkWithResponses<Found extends Judgement>(
  source: CheckSource,
  { checker }: CheckOptions,
  check: (source: CheckSource) => Promise<Found>,
): Promise<Found> {
  const { model } = source;
  // A user's model sees both request and response, and gives them its own meaning.
  if (model !== undefined && !Object.hasOwn(models, model)) return check(source);
  const responses = new ResponseCheck();
  const found = await check(observeEntries(source, (batch) => responses.add(batch)));
  if (found.valid === false) return found;
  if (responses.violation !== undefined) return overrule(found, false, responses.violation.explanation);
  const results = responses.findResults();
  if (results === undefined || model === SUMS) return found;
  const { f, example } = results;
  const sums = (checker ?? model ?? '').endsWith('counter')
    ? `If they are the new sums, use --model ${SUMS}. `
    : '';
  return overrule(
    found,
    'unknown',
    `${example} This check ignores the results of ${f}, and they may show a violation. ${sums}To check other ` +
      `results, write a model. If they do not matter, add --ignore-results ${f}.`,
  );
}
