/** Reports a transaction that a request has left open. No serial run is needed for that, because it is never right. */
import type { Anomaly } from '../../history/external/races.ts';
import { type ObservedTrial, nameRoute } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import { describeOutcome } from './show.ts';

export const LEAKED_TRANSACTION = 'leaked transaction';

/**
 * @param opener the statement that has begun the transaction
 * @param occasion the trial in words
 */
export function reportLeak(
  { by, service }: ObservedStatement,
  trial: ObservedTrial,
  occasion: string,
): Anomaly {
  const request = trial.requests[by];
  const outcome = describeOutcome(trial.outcomes[by]);
  return {
    severity: 'failure',
    kind: LEAKED_TRANSACTION,
    origin: nameRoute(request),
    sentence: `${request} ${outcome}, and left a transaction open in ${service} (trial: ${occasion})`,
    remedy:
      'Commit or roll back on every path, also after an early return or an error, and release the connection in a ' +
      "`finally`. Each leak keeps its locks and one of the pool's connections.",
    rows: [],
  };
}
