/**
 * Describes the outages that the recovery audit (audit.ts) finds, for its entry in the history. An *outage* is an
 * operation that has kept failing until the recovery limit, although no fault of the schedule was active.
 */
import { defined } from '../../../base/json.ts';
import { describeErrorKind, errorText } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { Outage } from '../../../history/recovery.ts';
import type { Tally } from '../../phases/audit/activity.ts';
import { UNRECORDED_INDEX } from '../interpreter.ts';
import type { UnmetDemand } from './open-demands.ts';

export function describeOutage({ demand: { tally, node }, failure }: UnmetDemand): Outage {
  return { ...describeFailure(failure, tally), ...defined({ node }) };
}

/**
 * Describes an outage by its latest failure. The outage began with the first failure that had the same kind of error.
 *
 * @param tally the outcomes so far of this kind of operation, on the failure's key or at its node
 */
export function describeFailure(last: Operation, tally: Tally | undefined): Outage {
  const first = tally?.failing?.firstByKind.get(describeErrorKind(last)) ?? last;
  return {
    f: last.f,
    error: errorText(last.error ?? null),
    failedNs: first.time,
    ...defined({ key: last.key, servedNs: tally?.served?.time }),
    ...(first.index !== UNRECORDED_INDEX && { operation: first.index }),
  };
}
