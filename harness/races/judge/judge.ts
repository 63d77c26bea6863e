/**
 * The entry point of the judge, which decides what is wrong with one experiment. It sends no request and does not
 * change the profile, so an experiment can be judged again after the search has learned more, or without a database.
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
import { toSingleLine } from './show.ts';

export interface Judgement {
  /** Empty if the trial has passed. Failures come before warnings, and the likeliest cause of the rest comes first. */
  readonly anomalies: readonly JudgedAnomaly[];
  /** The rules that have let a difference in the data pass. */
  readonly excuses: Excuses;
}

export function judge(experiment: Experiment, profile: AppProfile): Judgement {
  const { anomalies, excuses } = findAnomalies(experiment, profile);
  const isWarning = ({ severity }: Anomaly): boolean => severity === 'warning';
  const failuresFirst = mergeByName(anomalies).sort((a, b) => Number(isWarning(a)) - Number(isWarning(b)));
  return { anomalies: failuresFirst, excuses };
}

function findAnomalies(experiment: Experiment, profile: AppProfile): Judgement {
  const { schedule, trial } = experiment;
  const { leaks = [] } = trial;
  // The writes of a transaction that was left open are invisible, so a comparison of the data would mislead.
  if (leaks.length > 0) {
    const anomalies = leaks.map((opener) => reportLeak(opener, trial, describeTrial(experiment)));
    return { anomalies, excuses: new Excuses() };
  }
  const violationsAndCrash = [
    ...trial.violations.map((violation) => reportViolation(violation, experiment)),
    ...(trial.hasCrashed ? [reportCrash(experiment)] : []),
  ];
  // In a trial without a breakpoint, nothing overlaps or meets a fault. Its data is correct by definition.
  if (schedule.breakpoint === undefined)
    return { anomalies: [...violationsAndCrash, ...judgeSerialError(experiment)], excuses: new Excuses() };
  const evidence = gatherEvidence(experiment, profile);
  const dataAnomalies = judgeData(evidence);
  return { anomalies: [...dataAnomalies, ...violationsAndCrash], excuses: evidence.excuses };
}

/** Also adds the rules that let a difference pass to `evidence.excuses`. */
function judgeData(evidence: Evidence): JudgedAnomaly[] {
  const { fault, order } = evidence.schedule;
  if (fault !== undefined) return judgeFault(evidence, fault);
  return order.length === 1 ? judgeOwnJobs(evidence) : judgePair(evidence);
}

/** Keeps the first anomaly of each name, which consists of kind and origin, and prepares it for the report. */
function mergeByName(anomalies: readonly JudgedAnomaly[]): JudgedAnomaly[] {
  const groups = Map.groupBy(anomalies, ({ kind, origin }) => `${kind}\n${origin}`);
  return [...groups.values()].map(([first]) => finishAnomaly(first));
}

function finishAnomaly({ origin, sentence, remedy, ignore, ...otherFields }: JudgedAnomaly): JudgedAnomaly {
  // `ignore` is present if no request reads the wrong data, such as `audit_log` or `audit_log.total`. It says something
  // about the origin only if it names the same table or column.
  const isUnread = ignore !== undefined && (ignore === origin || ignore.startsWith(`${origin}.`));
  // An outdated read is a bug even if nobody reads the wrong data, so the report must not suggest ignoring that data.
  const suggestsIgnore = isUnread && otherFields.decidedBy === undefined;
  return {
    ...otherFields,
    // These texts quote names and values of the application, which may contain line breaks.
    origin: toSingleLine(origin),
    sentence: toSingleLine(sentence),
    remedy: toSingleLine(remedy),
    ...(suggestsIgnore && { ignore: toSingleLine(ignore) }),
    isUnread,
  };
}

/** Returns a phrase such as "pay and cancel at once" or "pay with a lost reply". */
function describeTrial({ schedule, trial: { requests } }: Experiment): string {
  const [first, second] = schedule.order.map((position) => requests[position]);
  if (schedule.fault !== undefined) return `${first} with ${describeFault(schedule.fault)}`;
  const isSerial = schedule.breakpoint === undefined;
  if (requests.length === 1) return isSerial ? `${first} alone` : `${first} beside its own jobs`;
  return isSerial ? `${first} and then ${second}` : `${requests.join(' and ')} at once`;
}

function reportViolation({ invariant, rows }: Violation, experiment: Experiment): Anomaly {
  // An invariant that only returns `false` has no rows to show.
  const found = rows.filter((row) => row !== false).map((row) => (isJsonObject(row) ? row : { value: row }));
  return {
    severity: 'failure',
    kind: 'violated invariant',
    origin: invariant,
    sentence: `${describeTrial(experiment)} violated the invariant "${invariant}"`,
    remedy:
      'Check the condition in the transaction that writes, under a row lock, or let a constraint enforce it.',
    // The invariant's rows are shown like a table with its name, which belongs to no service.
    rows: found.length === 0 ? [] : [{ service: '', table: invariant, found, expected: [], columns: [] }],
  };
}

function reportCrash(experiment: Experiment): Anomaly {
  const { fault, breakpoint } = experiment.schedule;
  return {
    severity: 'warning',
    kind: 'crash',
    // Without a fault, nothing tells crashes apart. The origin is then empty, and they all share one finding.
    origin: fault ? `connection to ${breakpoint?.service}` : '',
    sentence: `${describeTrial(experiment)} made an instance exit`,
    remedy: fault
      ? "Handle the errors of the driver's connections, also of a connection that is taken from a pool."
      : 'Catch the error, and respond with it.',
    rows: [],
  };
}
