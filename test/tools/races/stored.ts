/** Judges a captured search for races again: its experiments, by what the search had learned at its end. */
import { mock } from 'node:test';
import { type Judgement, judge } from '../../../harness/races/judge/judge.ts';
import { ProfileData } from '../../../harness/races/profile/data.ts';
import { AppProfile } from '../../../harness/races/profile/profile.ts';
import { readCapture } from './capture-file.ts';

/** Judges each experiment again. A number counts as a time if it lies near the present, so the clock is set back. */
export function judgeCapture(file: string): (Judgement & { readonly requests: readonly string[] })[] {
  const { profile: data, experiments } = readCapture(file);
  const clock = mock.method(Date, 'now', () => data.startedMs);
  try {
    // A capture lacks the fields that the profile has gained since.
    const profile = new AppProfile({ ...new ProfileData(), ...data });
    return experiments.map((experiment) => ({
      ...judge(experiment, profile),
      requests: experiment.trial.requests,
    }));
  } finally {
    clock.mock.restore();
  }
}

/** Such as `pay,cancel: failure: stale check [orders.status]`. */
export function listVerdicts(file: string): string[] {
  const lines = judgeCapture(file).flatMap(({ requests, anomalies }) =>
    anomalies.map(({ severity, kind, origin }) => `${requests.join()}: ${severity}: ${kind} [${origin}]`),
  );
  return [...new Set(lines)].sort();
}
