/** Reports a transaction that a request has left open. A leak is always a bug, so no other run is compared. */
import type { Anomaly } from '../../history/external/races.ts';
import { type ObservedTrial, toRouteName } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import { describeOutcome } from './show.ts';

export const LEAKED_TRANSACTION = 'leaked transaction';

/** @param opener the statement that has begun the transaction */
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
