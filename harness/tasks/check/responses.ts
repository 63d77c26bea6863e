/** Compares responses with their requests while a file is read, whatever the property. */
import { ResponseCheck } from '../../../checkers/common/responses.ts';
import { models } from '../../../checkers/models/index.ts';
import { observeEntries, overrule, type Judgement, type CheckOptions } from './property.ts';
import type { CheckSource } from './reading/source.ts';

/** The only model that checks the results of its updates. */
const SUM_MODEL = 'add-and-get';

/** Runs the check. If it finds no violation, a response that differs from its request overrules its verdict. */
export async function checkWithResponses<Result extends Judgement>(
  source: CheckSource,
  { checker }: CheckOptions,
  check: (source: CheckSource) => Promise<Result>,
): Promise<Result> {
  const { model } = source;
  // A user's model sees both request and response, and gives them its own meaning.
  if (model !== undefined && !Object.hasOwn(models, model)) return check(source);
  const responses = new ResponseCheck();
  const result = await check(observeEntries(source, (batch) => responses.add(batch)));
  if (result.valid === false) return result;
  if (responses.violation !== undefined) return overrule(result, false, responses.violation.explanation);
  const ignoredResults = responses.findResults();
  if (ignoredResults === undefined || model === SUM_MODEL) return result;
  const { f, example } = ignoredResults;
  const sumAdvice = (checker ?? model ?? '').endsWith('counter')
    ? `If they are the new sums, use --model ${SUM_MODEL}. `
    : '';
  return overrule(
    result,
    'unknown',
    `${example} This check ignores the results of ${f}, and they may show a violation. ${sumAdvice}To check other ` +
      `results, write a model. If they do not matter, add --ignore-results ${f}.`,
  );
}
