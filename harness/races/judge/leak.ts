/**
 * Reports a *leaked transaction*: a database transaction that a request has begun, and has left open after its
 * response. execution/leak-watch.ts detects leaks, and judge.ts calls this file for each leak. A leak is always a bug,
 * so no comparison with other runs is needed.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { type ObservedTrial, toRouteName } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import { describeOutcome } from './show.ts';

export const LEAKED_TRANSACTION = 'leaked transaction';

/**
 * @param opener the statement that has begun the transaction
 * @param trial the run of one or two requests in which the leak has occurred
 * @param trialDescription a phrase such as "pay and cancel at once"
 */
export function reportLeak(
  opener: ObservedStatement,
  trial: ObservedTrial,
  trialDescription: string,
): Anomaly {
  const { by: position, service } = opener;
  const request = trial.requests[position];
  const outcome = describeOutcome(trial.outcomes[position]);
  return {
    severity: 'failure',
    kind: LEAKED_TRANSACTION,
    origin: toRouteName(request),
    sentence: `${request} ${outcome}, and left a transaction open in ${service} (trial: ${trialDescription})`,
    remedy:
      'Commit or roll back on every path, also after an early return or an error, and release the connection in a ' +
      "`finally`. Each leak keeps its locks and one of the pool's connections.",
    rows: [],
  };
}
