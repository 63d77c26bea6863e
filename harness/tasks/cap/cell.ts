/**
 * Merges the runs of one target under one family of faults into a cell of the table. A claim counts as kept only if a
 * run tested it: a probe confirmed the fault, and enough requests succeeded for the checks to find something. One run
 * that breaks a claim is enough to break it.
 */
import { defined } from '../../base/json.ts';
import type { Outcome } from '../../explore/evaluate/evaluate.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { MeasurementResult } from '../../explore/measurement.ts';
import { recoveryMs, servedShare } from '../../history/availability.ts';
import type { Validity } from '../../history/checker.ts';
import type { ClaimResult } from '../../store/results.ts';
import type { CapCell, CapClaim, CapFigures, CapRun, Kept } from '../../../reports/index.ts';

export interface MeasuredRun {
  readonly scenario: Scenario;
  readonly outcome: Outcome;
}

/** The fewest successful requests for a run to test a claim. With fewer, the checks have almost nothing to find. */
const SUCCESSES_MIN = 20;
/** Among the runs of one claim, one run that kept the claim is enough. The highest precedence comes first. */
const RUN_PRECEDENCE: readonly Kept[] = ['broken', 'unknown', 'kept', 'not tested', 'not claimed'];
/** Among the claims of one cell, one untested claim makes the cell untested. */
const CLAIM_PRECEDENCE: readonly Kept[] = ['broken', 'unknown', 'not tested', 'kept', 'not claimed'];

type Clients = MeasurementResult['clients'];

export function buildCell(family: string, measurements: readonly MeasuredRun[]): CapCell {
  const results = measurements.map(({ outcome }) => outcome.availability);
  const skipped = results.map((result) => result?.skipped);
  const runs = measurements.map(summarizeRun);
  const failed = measurements.find(({ outcome }) => outcome.valid === false)?.outcome.failure;
  if (failed === undefined && skipped.every((why) => why !== undefined))
    return notApplicable(family, skipped.at(0) ?? '', runs);
  const claims = mergeClaims(measurements);
  const verdicts = claims.map(({ verdict }) => verdict);
  const verdict = failed === undefined ? mostSevere(CLAIM_PRECEDENCE, verdicts) : 'broken';
  const injected = results.flatMap((result) => (result && wasInjected(result) ? [result.clients] : []));
  return {
    family,
    verdict,
    ...computeFigures(injected),
    claims,
    runs,
    ...(failed === undefined ? explainUnknown(verdict, runs) : { finding: failed.summary }),
  };
}

function explainUnknown(verdict: Kept, runs: readonly CapRun[]): Pick<CapCell, 'finding'> {
  if (verdict !== 'unknown' && verdict !== 'not tested') return {};
  const reason =
    runs.find(({ why }) => why !== undefined)?.why ?? runs.find(({ evidence }) => evidence)?.evidence;
  return { finding: reason ?? `fewer than ${SUCCESSES_MIN} requests succeeded in each run` };
}

export function notApplicable(family: string, why: string, runs: readonly CapRun[] = []): CapCell {
  return { family, verdict: 'not claimed', notApplicable: why, claims: [], runs };
}

/** The verdict of a table: valid if claims were kept, and none was broken, unknown or not tested. */
export function judgeCells(cells: readonly Pick<CapCell, 'verdict'>[]): Validity {
  const verdicts = new Set(cells.map(({ verdict }) => verdict));
  if (verdicts.has('broken')) return false;
  return verdicts.has('kept') && !verdicts.has('unknown') && !verdicts.has('not tested') ? true : 'unknown';
}

/** Whether the run's fault took effect. True for a run without a fault. */
function wasInjected({ skipped, fault }: MeasurementResult): boolean {
  return skipped === undefined && fault?.confirmed !== false;
}

function summarizeRun({ scenario: { seed }, outcome }: MeasuredRun): CapRun {
  const { valid, availability, failure, unknown, harnessFailed } = outcome;
  const hasClaims =
    availability === undefined || availability.claims.some(({ claimed }) => claimed === 'yes');
  const why = failure?.summary ?? availability?.skipped ?? (hasClaims ? unknown : undefined);
  return {
    seed,
    valid,
    ...(availability && wasInjected(availability) && computeFigures([availability.clients])),
    ...defined({ fault: availability?.fault?.description, evidence: availability?.fault?.evidence, why }),
    ...(harnessFailed && { harnessFailed }),
  };
}

/**
 * Under a partition, `served` is the mean of the two sides' shares, weighted by their numbers of clients. A ratio over
 * all requests would hide a minority without service, because the majority may complete more requests than before, for
 * example when fewer clients compete for a lock.
 */
function computeFigures(runs: readonly Clients[]): CapFigures {
  if (runs.length === 0) return {};
  const clients = runs.flat();
  const sides = (['majority', 'minority'] as const).flatMap((side) => {
    const onSide = clients.filter((client) => client.side === side);
    const share = onSide.length === 0 ? undefined : servedShare(onSide);
    return share === undefined ? [] : [{ side, share, weight: onSide.length / clients.length }];
  });
  const served =
    sides.length === 0
      ? servedShare(clients)
      : sides.reduce((sum, { share, weight }) => sum + share * weight, 0);
  return {
    ...defined({ served }),
    ...Object.fromEntries(sides.map(({ side, share }) => [side, share])),
    recoveryMs: median(runs.map(recoveryMs)),
  };
}

/** The median; null, which stands for "never", is the longest time. */
function median(times: readonly (number | null)[]): number | null {
  const sorted = times.toSorted((a, b) => (a ?? Infinity) - (b ?? Infinity));
  return sorted[Math.floor(sorted.length / 2)];
}

function mergeClaims(measurements: readonly MeasuredRun[]): CapClaim[] {
  const judged = measurements.flatMap(({ outcome }) =>
    (outcome.availability?.claims ?? []).map((claim) => ({ claim, verdict: judgeClaim(claim, outcome) })),
  );
  const byName = Map.groupBy(judged, ({ claim: { property, checker } }) => `${property}\n${checker}`);
  return [...byName.values()].map((results) => {
    const { property, checker } = results[0].claim;
    const verdict = mostSevere(
      RUN_PRECEDENCE,
      results.map((result) => result.verdict),
    );
    const failed = verdict === 'not claimed' && results.some((result) => result.claim.valid === false);
    return { property, checker, verdict, ...(failed && { failedUnclaimed: true }) };
  });
}

function judgeClaim(
  { valid, claimed, untested }: ClaimResult,
  { availability, thin, harnessFailed }: Outcome,
): Kept {
  if (claimed === 'no') return 'not claimed';
  if (valid === false) return 'broken';
  if (harnessFailed === true) return 'unknown';
  const tested =
    availability !== undefined && wasInjected(availability) && availability.succeeded >= SUCCESSES_MIN;
  // `thin` means that the run examined too little. It is also set if the target does not make some of its claims under
  // this fault. Such a run still tests the remaining claims, so `thin` counts only if all claims are made.
  const isThin = thin === true && availability?.claims.every((claim) => claim.claimed === 'yes') === true;
  if (!tested || untested === true || isThin) return 'not tested';
  return valid === true ? 'kept' : 'unknown';
}

function mostSevere(order: readonly Kept[], verdicts: readonly Kept[]): Kept {
  return order.find((verdict) => verdicts.includes(verdict)) ?? 'not tested';
}
