/**
 * The judge: a function from an experiment and the application's profile to anomalies. It runs nothing and learns
 * nothing, so it gives a stored experiment the same verdict again.
 */
import { isJsonObject } from '../../base/json.ts';
import type { Anomaly } from '../../history/external/races.ts';
import { type Experiment, type Violation, describeFault } from '../observation/observation.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Evidence, type JudgedAnomaly, gatherEvidence } from './evidence.ts';
import { Excuses } from './exemptions.ts';
import { judgeFault } from './fault.ts';
import { reportLeak } from './leak.ts';
import { judgeOwnJobs } from './own-jobs.ts';
import { judgePair } from './pair.ts';
import { judgeSerialError } from './responses.ts';
import { toLine } from './show.ts';

export interface Judgement {
  /** Failures come before warnings, and the likeliest cause of the others comes first. */
  readonly anomalies: readonly JudgedAnomaly[];
  readonly excuses: Excuses;
}

export function judge(experiment: Experiment, profile: AppProfile): Judgement {
  const { schedule, trial } = experiment;
  const { leaks = [] } = trial;
  // What an open transaction has written is in no state, so the data would only mislead.
  if (leaks.length > 0) {
    const anomalies = leaks.map((opener) => reportLeak(opener, trial, describeTrial(experiment)));
    return { anomalies: mergeAlike(anomalies), excuses: new Excuses() };
  }
  const evidence = schedule.breakpoint && gatherEvidence(experiment, profile);
  const anomalies = [
    ...(evidence === undefined ? [] : judgeData(evidence)),
    ...trial.violations.map((violation) => reportViolation(violation, experiment)),
    ...(trial.hasCrashed ? [reportCrash(experiment)] : []),
    ...(evidence === undefined ? judgeSerialError(experiment) : []),
  ];
  const named = mergeAlike(anomalies);
  named.sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
  return { anomalies: named, excuses: evidence?.excuses ?? new Excuses() };
}

function judgeData(evidence: Evidence): JudgedAnomaly[] {
  const { fault, order } = evidence.schedule;
  if (fault !== undefined) return judgeFault(evidence, fault);
  return order.length === 1 ? judgeOwnJobs(evidence) : judgePair(evidence);
}

function mergeAlike(anomalies: readonly JudgedAnomaly[]): JudgedAnomaly[] {
  return [...Map.groupBy(anomalies, ({ kind, origin }) => `${kind}\n${origin}`).values()].map(merge);
}

/** Takes anomalies with one name. Names and values come from the application, and may have line breaks. */
function merge(alike: readonly JudgedAnomaly[]): JudgedAnomaly {
  const { origin, sentence, remedy, ignore, formerNames: _, ...rest } = alike[0];
  const formerNames = alike.flatMap((anomaly) => anomaly.formerNames ?? []);
  const isUnread = ignore !== undefined && `${ignore}.`.startsWith(`${origin}.`);
  // Data that a stale read has spoilt shows a bug, even if no request reads that data.
  const offer = isUnread && rest.decidedBy === undefined ? { ignore: toLine(ignore) } : {};
  const lines = { origin: toLine(origin), sentence: toLine(sentence), remedy: toLine(remedy) };
  return { ...rest, ...lines, ...offer, isUnread, ...(formerNames.length === 0 ? {} : { formerNames }) };
}

function describeTrial({ schedule: { order, breakpoint, fault }, trial: { requests } }: Experiment): string {
  const [first, second] = order.map((position) => requests[position]);
  if (fault !== undefined) return `${first} with ${describeFault(fault)}`;
  if (requests.length === 1)
    return breakpoint === undefined ? `${first} alone` : `${first} beside its own jobs`;
  return breakpoint === undefined ? `${first} and then ${second}` : `${requests.join(' and ')} at once`;
}

function reportViolation({ invariant, rows }: Violation, experiment: Experiment): Anomaly {
  const found = rows.filter((row) => row !== false).map((row) => (isJsonObject(row) ? row : { value: row }));
  return {
    severity: 'failure',
    kind: 'violated invariant',
    origin: invariant,
    sentence: `${describeTrial(experiment)} violated the invariant "${invariant}"`,
    remedy:
      'Check the condition in the transaction that writes, under a row lock, or let a constraint enforce it.',
    rows: found.length === 0 ? [] : [{ service: '', table: invariant, found, expected: [], columns: [] }],
  };
}

function reportCrash(experiment: Experiment): Anomaly {
  const { fault, breakpoint } = experiment.schedule;
  return {
    severity: 'warning',
    kind: 'crash',
    origin: fault ? `connection to ${breakpoint?.service}` : '',
    sentence: `${describeTrial(experiment)} made an instance exit`,
    remedy: fault
      ? "Handle the errors of the driver's connections, also of a connection that is taken from a pool."
      : 'Catch the error, and respond with it.',
    rows: [],
  };
}
