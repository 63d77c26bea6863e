/**
 * Sagas: every saga ends fully done or fully compensated, in a legal order, with each effect exactly once. Nothing is
 * created or lost: each amount is the opening amount plus all changes, and never was negative. A pivot that is
 * done is never compensated, and a repeated request has no second effect (repeats.ts).
 *
 * The evidence is an `audit` after the faults are healed (evidence.ts). It waits until no saga is under way. Sagas that
 * do not end although all nodes respond are a violation: a saga must not stay half done.
 */
import { NANOS_PER_SECOND } from '../../../harness/base/time.ts';
import type { CheckContext, Checker, Problem, Verdict } from '../../../harness/history/checker.ts';
import { requireEvidence } from '../../../harness/history/examined.ts';
import type { Lane } from '../../../harness/history/figure.ts';
import type { Call, History } from '../../../harness/history/operation.ts';
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import { entriesOf } from '../../common/calls.ts';
import { lastTimeOf } from '../../common/sketch.ts';
import { plural } from '../../../harness/base/words.ts';
import { finding, findingsByKind, undecided, verdictOn, type Finding } from '../../common/findings.ts';
import { auditsIn, readLedgers, requestsIn, type Account, type Ledgers, type Request } from './evidence.ts';
import { drawSaga, requestLane, groupStepEntries } from './figures.ts';
import { FLAWS } from './legality.ts';
import { findPeriod } from './period.ts';
import { findFlawOfId, makeIsRemembered, type Flawed } from './repeats.ts';
import { findWrongTickets } from './tickets.ts';

/** Time that sagas have to end after the faults. */
const TIME_TO_END_NS = 8 * NANOS_PER_SECOND;

type Sagas = ReadonlyMap<string, readonly Request[]>;

/** Judges the sagas that clients requested. Other sagas in the ledgers count only towards the amounts. */
function judge(
  sagas: Sagas,
  ledgers: Ledgers,
  audit: Call,
  history: History,
  context: CheckContext,
): Verdict {
  const { accounts, missing, kept } = ledgers;
  const effects = Map.groupBy(ledgers.effects, ({ saga }) => saga);
  const isRemembered = makeIsRemembered([...sagas.values()].flat(), kept);
  // Without complete ledgers, a correct saga would seem to lack effects.
  const results = (missing > 0 ? [] : [...sagas]).map(([id, requests]) =>
    findFlawOfId(requests, effects.get(id) ?? [], isRemembered(requests)),
  );
  const flawed = results.filter((result) => result !== undefined && result !== 'unjudged');
  const unbalanced = accounts.flatMap((account) => {
    const text = findImbalance(account);
    return text === undefined ? [] : [{ value: account.item, account, text }];
  });
  const findings = [
    ...explainFlawed(flawed, audit, context),
    finding('with a wrong amount', unbalanced, ({ account, text }) => explainImbalance(account, text, audit)),
    findWrongTickets(history, sagas, effects),
  ];
  const counts = { sagas: sagas.size, items: accounts.length };
  const verdict = verdictOn(plural(sagas.size, 'saga'), findings, counts);
  if (verdict.valid === false) return verdict;
  if (missing > 0) {
    const why = `The services dropped ${plural(missing, 'effect')} from their ledgers that the logs also lack.`;
    const remedy = "Check the run's directory, which has the nodes' logs.";
    return undecided('The ledgers are incomplete', `${why} ${remedy}`);
  }
  if (!results.includes('unjudged')) return verdict;
  const remedy = 'Change the workload so that clients reuse each saga id for only a few plans.';
  return undecided('An id has too many plans', remedy);
}

function explainFlawed(flawed: readonly Flawed[], audit: Call, { logs, startedMs }: CheckContext): Finding[] {
  const stepEntries = groupStepEntries(flawed.length === 0 ? {} : logs);
  const found = flawed.map(({ saga, flaw }) => ({ kind: flaw.kind, value: saga.id, saga, flaw }));
  return findingsByKind(Object.keys(FLAWS), found, ({ kind, saga: judged, flaw }) => {
    const saga = { ...judged, call: flaw.call ?? judged.call };
    return {
      title: `Saga "${saga.id}" ${FLAWS[kind]}`,
      explanation: flaw.text,
      operations: entriesOf([saga.call, audit]),
      kind: `saga ${kind}`,
      sentence: `Saga "${saga.id}" ${FLAWS[kind]}: ${flaw.clause}.`,
      // The problem has a period and no culprit, because a saga can continue after its request has returned.
      window: findPeriod({ saga, flaw }, stepEntries.get(saga.id) ?? [], audit, startedMs),
      ...drawSaga(saga, flaw, stepEntries.get(saga.id)),
    };
  });
}

function explainImbalance({ at, item, opening, left, changes }: Account, text: string, audit: Call): Problem {
  const rows = [
    ['at first', opening],
    [plural(changes.length, 'change'), changes.reduce((sum, change) => sum + change, 0)],
    ['at the audit', left],
  ];
  return {
    title: `Wrong amount of ${item}`,
    explanation:
      'An amount must be its opening amount plus the changes in its ledger, and never be negative.',
    operations: entriesOf([audit]),
    kind: 'wrong amount',
    sentence: text,
    key: item,
    figures: [{ shape: 'table', title: `The ledger of ${at}`, columns: [item, 'amount'], rows }],
  };
}

/** Why the amount of an item cannot be right. Amounts in between are known only if the ledger has every change. */
function findImbalance({ at, item, opening, left, changes, isWhole }: Account): string | undefined {
  let amount = opening;
  let least = opening;
  for (const change of changes) {
    amount += change;
    if (isWhole) least = Math.min(least, amount);
  }
  least = Math.min(least, amount);
  if (least < 0)
    return `At ${at}, ${item} began with ${opening} and fell to ${least}. More was taken than there was.`;
  if (amount === left) return undefined;
  return `At ${at}, ${item} began with ${opening}. With all changes in the ledger it is ${amount}, not ${left}.`;
}

/** The verdict if no audit succeeded. It is a violation if sagas had enough time to end, and did not. */
function judgeUnfinished(sagas: Sagas, audits: readonly Call[]): Verdict {
  const last = audits.at(-1);
  // An audit names unfinished sagas only if all nodes responded to it.
  const didAllNodesRespond = audits.every(({ completion }) => unfinishedIn(completion?.error).length > 0);
  if (last === undefined || !didAllNodesRespond) return verdictOn('No ledgers', [], {});
  const waitedNs = lastTimeOf(last) - audits[0].invoke.time;
  if (waitedNs < TIME_TO_END_NS) return verdictOn('No ledgers', [], {});
  const unfinished = unfinishedIn(last.completion?.error).map((value) => ({ value }));
  const seconds = (waitedNs / NANOS_PER_SECOND).toFixed(0);
  const waiting: Lane = {
    name: 'audits',
    marks: [{ from: audits[0].invoke.time, to: lastTimeOf(last), label: 'still under way', look: 'wrong' }],
  };
  const explain = ({ value }: { readonly value: string }): Problem => {
    const requests = (sagas.get(value) ?? []).slice(0, 1).map(({ call }) => call);
    const lanes = [...requests.map((call) => requestLane(call)), waiting];
    return {
      title: `Saga "${value}" does not end`,
      explanation: `All faults were healed and all nodes responded, but the saga was still running ${seconds} s later.`,
      operations: entriesOf([...requests, last]),
      kind: 'saga does not end',
      sentence: `Saga "${value}" was still running ${seconds} s after all faults were healed.`,
      nodes: lanes.flatMap(({ node }) => node ?? []),
      figures: [{ shape: 'lanes', title: `Saga "${value}"`, lanes }],
    };
  };
  const findings = [finding('still under way', unfinished, explain)];
  return verdictOn(plural(sagas.size, 'saga'), findings, { sagas: sagas.size });
}

function unfinishedIn(error: Json = null): readonly string[] {
  const { unfinished = null } = isJsonObject(error) ? error : {};
  return Array.isArray(unfinished) ? (unfinished as readonly string[]) : [];
}

/** Fails if a saga is half done, or an effect is missing, repeated or in a wrong order. */
export const saga: Checker = {
  name: 'saga',
  check(history, context) {
    const requests = requestsIn(history);
    const audits = auditsIn(history);
    const audit = audits.findLast(({ completion }) => completion?.type === 'ok');
    // Sagas that began after the audit may have been under way while the ledgers were read.
    const judged = requests.filter(({ call }) => call.invoke.index < (audit?.invoke.index ?? 0));
    const sagas: Sagas = Map.groupBy(audit === undefined ? requests : judged, ({ id }) => id);
    const verdict =
      audit?.completion === undefined
        ? judgeUnfinished(sagas, audits)
        : judge(sagas, readLedgers(audit.completion, context.logs), audit, history, context);
    const later = Map.groupBy(requests.slice(judged.length), ({ call }) => call.invoke.f);
    return requireEvidence({
      ...verdict,
      examined: {
        judged: judged.length,
        what: 'audited sagas',
        leftOut: [...later].map(([f, { length }]) => ({ f, count: length, matters: false })),
        remedy: 'Clients must start sagas, and an "audit" must succeed after all faults are healed.',
      },
    });
  },
};
