/** A captured search for races: what it had learned at its end, and its experiments. capture.ts writes such files. */
import { readFileSync, writeFileSync } from 'node:fs';
import { mock } from 'node:test';
import { deserialize, serialize } from 'node:v8';
import { gunzipSync, gzipSync } from 'node:zlib';
import { type Judgement, judge } from '../../../harness/races/judge/judge.ts';
import type { Experiment } from '../../../harness/races/observation/observation.ts';
import type { ProfileData } from '../../../harness/races/profile/data.ts';
import { AppProfile } from '../../../harness/races/profile/profile.ts';

export interface Capture {
  readonly profile: ProfileData;
  readonly experiments: readonly Experiment[];
}

export function writeCapture(file: string, capture: Capture): void {
  writeFileSync(file, gzipSync(serialize(capture), { level: 9 }));
}

/** Judges each experiment again. A number counts as a time if it lies near the present, so the clock is set back. */
export function judgeCapture(file: string): (Judgement & { readonly requests: readonly string[] })[] {
  const { profile: data, experiments } = deserialize(gunzipSync(readFileSync(file))) as Capture;
  const clock = mock.method(Date, 'now', () => data.startedMs);
  try {
    const profile = new AppProfile(data);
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
