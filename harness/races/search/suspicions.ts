/**
 * Judges experiments, and collects their anomalies as suspicions. The search goes on learning while a suspicion is
 * pending, for example that some table is only a log. That can explain an anomaly or change its name, so pending
 * suspicions are judged again before anyone acts on them.
 */
import { channel } from 'node:diagnostics_channel';
import type { Anomaly, RaceExcuse, RaceFinding } from '../../history/external/races.ts';
import type { JudgedAnomaly } from '../judge/evidence.ts';
import { type Judgement, judge } from '../judge/judge.ts';
import { toSingleLine } from '../judge/show.ts';
import { toRequestsKey } from '../planning/starting-state.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { LiveExperiment } from './experiment.ts';
import { type Sighting, nameAnomaly } from './grouping.ts';
import { OwnJobRaces } from './own-job-races.ts';

/** Runs do not store experiments, which hold the application's secrets. test/tools/races/capture.ts listens here. */
const EXPERIMENT_CHANNEL = channel('splitbrain:races:experiment');

export interface Suspicion extends Sighting {
  /** The experiments that have shown the anomaly, and have not been run again yet. */
  experiments: LiveExperiment[];
  /** Present once the anomaly is confirmed. */
  finding?: Omit<RaceFinding, 'pairs'>;
  /** The reason that the report gives if the search ends without `finding`. */
  whyUnconfirmed: 'searchEnded' | 'notSentAgain' | 'notSeenAgain';
  /** Whether the suspicion is exempt from being judged again. See `Findings.freezePending`. */
  isFrozen: boolean;
}

export class Suspicions {
  readonly #byName = new Map<string, Suspicion>();
  /** One entry for each table and rule. */
  readonly #excuses = new Map<string, RaceExcuse>();
  readonly #ownJobRaces = new OwnJobRaces();
  readonly #profile: AppProfile;

  constructor(profile: AppProfile) {
    this.#profile = profile;
  }

  /** The judge's rules that have let a difference in some table pass as harmless, sorted by table. */
  get excuses(): RaceExcuse[] {
    return [...this.#excuses].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, excuse]) => excuse);
  }

  /** Lists all suspicions, pending or not, in the order in which they were first seen. */
  list(): Suspicion[] {
    return [...this.#byName.values()];
  }

  find(anomaly: JudgedAnomaly): Suspicion | undefined {
    return this.#byName.get(nameAnomaly(anomaly));
  }

  judge(experiment: LiveExperiment): Judgement {
    const { anomalies, excuses } = judge(experiment, this.#profile);
    const unexplained = anomalies.filter((anomaly) => !this.#ownJobRaces.explains(experiment, anomaly));
    return { anomalies: unexplained, excuses };
  }

  showsAnomaly(experiment: LiveExperiment): boolean {
    return this.judge(experiment).anomalies.length > 0;
  }

  showsNewAnomaly(experiment: LiveExperiment): boolean {
    return this.judge(experiment).anomalies.some((anomaly) => this.find(anomaly) === undefined);
  }

  add(experiment: LiveExperiment): void {
    const { anomalies, excuses } = this.judge(experiment);
    EXPERIMENT_CHANNEL.publish({ experiment, profile: this.#profile.data });
    for (const [table, { name, reason }] of excuses)
      this.#excuses.set(`${table}\n${name}`, { table: toSingleLine(table), rule: name, reason });
    const [likeliestCause] = anomalies;
    for (const anomaly of anomalies) {
      this.#ownJobRaces.learn(experiment, anomaly);
      this.#addAnomaly(anomaly, likeliestCause, experiment);
    }
  }

  /**
   * Judges the pending suspicions again, and returns the suspicions that are pending afterwards.
   *
   * @param severity limits both steps to failures or to warnings
   */
  refreshPending(severity?: Anomaly['severity']): Suspicion[] {
    for (const suspicion of this.#listPending(severity)) if (!suspicion.isFrozen) this.#judgeAgain(suspicion);
    return this.#listPending(severity);
  }

  /** @param likeliestCause the anomaly that the judge has ranked first in this experiment */
  #addAnomaly(anomaly: JudgedAnomaly, likeliestCause: JudgedAnomaly, experiment: LiveExperiment): void {
    const suspicion = this.#byName.getOrInsertComputed(nameAnomaly(anomaly), (): Suspicion => ({
      anomaly,
      pairs: new Map(),
      experiments: [],
      isFromFault: experiment.schedule.fault !== undefined,
      outrankedBy: nameAnomaly(likeliestCause),
      whyUnconfirmed: 'searchEnded',
      isFrozen: false,
    }));
    if (anomaly === likeliestCause) suspicion.outrankedBy = undefined;
    const pair = experiment.pair ?? experiment.trial.requests;
    suspicion.pairs.set(toRequestsKey(pair), pair);
    if (suspicion.finding === undefined && !suspicion.experiments.includes(experiment))
      suspicion.experiments.push(experiment);
  }

  #listPending(severity: Anomaly['severity'] | undefined): Suspicion[] {
    return this.list()
      .filter(({ finding, experiments }) => finding === undefined && experiments.length > 0)
      .filter(({ anomaly }) => severity === undefined || anomaly.severity === severity);
  }

  /** If no experiment shows the suspicion's anomaly any more, replaces the suspicion by what they show instead. */
  #judgeAgain({ anomaly, experiments }: Suspicion): void {
    const name = nameAnomaly(anomaly);
    const stillShowsAnomaly = (experiment: LiveExperiment): boolean =>
      this.judge(experiment).anomalies.map(nameAnomaly).includes(name);
    if (experiments.some(stillShowsAnomaly)) return;
    this.#byName.delete(name);
    for (const experiment of experiments) this.add(experiment);
  }
}
