/** The claims that all locks share, and their needs: the events that a history must contain to test them. */
import { asksForLock, endOfLease, isGrant, isShared } from '../../../checkers/locks/holds.ts';
import { isClient, type Call, type History, type Operation } from '../../../harness/history/operation.ts';
import { canonical, isJsonObject } from '../../../harness/base/json.ts';
import type { Claim, Need } from '../../../harness/run/target/claim.ts';
import { checked, narrowTo, safe } from '../claims.ts';

const REMEDY = 'run longer, with several clients';

/** Whether the operation releases the lock. In `outsideLock`, a release with `dies` abandons it instead. */
function releases({ f, value }: Operation): boolean {
  return (f === 'release' || f === 'resign') && !(isJsonObject(value) && value['dies'] === true);
}

/**
 * Whether a request for a lock began or ended while another process had an unreleased grant, and `test` accepts that
 * request and grant. `test` sees each request twice: at its invocation, without a completion, and at its completion.
 */
function someRequestMeetsHolder(history: History, test: (request: Call, grant: Call) => boolean): boolean {
  const invocations = new Map<Operation['process'], Operation>();
  const grants = new Map<string, Map<Operation['process'], Call>>();
  for (const entry of history.filter(isClient)) {
    const { process } = entry;
    if (entry.type === 'invoke') invocations.set(process, entry);
    const invoke = invocations.get(process) ?? entry;
    const call: Call = { invoke, completion: invoke === entry ? undefined : entry };
    const lock = canonical(invoke.key ?? null);
    const holders = grants.getOrInsertComputed(lock, () => new Map());
    if (releases(invoke)) holders.delete(process);
    const rivals = asksForLock(invoke) ? [...holders].filter(([holder]) => holder !== process) : [];
    if (rivals.some(([, grant]) => test(call, grant))) return true;
    if (!isGrant(call)) continue;
    if (!isShared(call)) holders.clear();
    holders.set(process, call);
  }
  return false;
}

/** Whether the request conflicts with the grant, and came within its lease. */
function contends({ invoke, completion = invoke }: Call, grant: Call): boolean {
  const wouldShare = isShared(grant) && isJsonObject(invoke.value) && invoke.value['mode'] === 'read';
  return !wouldShare && completion.time < endOfLease(grant);
}

/** An item for a claim's `needs`, which is met if a client requested a lock while another client held it. */
export const lockContended: Need = {
  unmet: 'the run never had lock contention',
  remedy: REMEDY,
  isMet: ({ history }) => someRequestMeetsHolder(history, contends),
};

export const writerWaited: Need = {
  unmet: 'the run never had a writer contend with readers',
  remedy: REMEDY,
  isMet: ({ history }) =>
    someRequestMeetsHolder(history, (request, grant) => isShared(grant) && contends(request, grant)),
};

/** An item for a claim's `needs`, which is met if a client acquired a lock that the previous holder never released. */
export const holderDied: Need = {
  unmet: 'the run never had an abandoned lock taken over',
  remedy: REMEDY,
  isMet: ({ history }) =>
    someRequestMeetsHolder(
      history,
      (request, grant) => isGrant(request) && !(isShared(request) && isShared(grant)),
    ),
};

const staleHolderWrote: Need = {
  unmet: 'the run never had a client use a stale fencing token',
  remedy: REMEDY,
  isMet: (run) =>
    run.history.some(({ type, error }) => type === 'fail' && error === 'stale-token') ||
    Number(checked(run, 'fencing')?.details?.['effectsOutOfOrder']) > 0,
};

export const lockClaims: readonly Claim[] = [
  safe('mutual exclusion of holders', 'mutual-exclusion', lockContended),
  safe('fencing tokens increase and are obeyed', 'fencing', staleHolderWrote),
  narrowTo(['fencing token did not increase'], safe('fencing tokens increase', 'fencing')),
  safe('no lost update at the resource', 'lost-update'),
  safe('no lock is lost for ever', 'eventual-release', holderDied),
];
