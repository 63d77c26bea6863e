/** Findings on real clusters, which get no reruns. */
import assert from 'node:assert/strict';
import { summarizeRecord } from '../../../../../harness/explore/evaluate/real-evaluator.ts';
import { groupSymptoms } from '../../../../../harness/findings/search/group.ts';
import { Triage } from '../../../../../harness/findings/search/triage.ts';
import { formatName } from '../../../../../harness/findings/key.ts';
import { parseSettings } from '../../../../../harness/simulator/options.ts';

/** A read that lasts from time 10 to 20. */
const history = [
  { index: 0, time: 10, process: 0, type: 'invoke', f: 'read', value: null },
  { index: 1, time: 20, process: 0, type: 'ok', f: 'read', value: [] },
];
const LOST = { title: '', kind: 'lost', culprit: 0 };

/** Each run is the start time of each of its faults. Returns the name and the example's seed of each finding. */
function listFindings(runs, { problems = [LOST], checker = 'log' } = {}) {
  const triage = new Triage({ families: [], isReal: true });
  for (const [seed, starts] of runs.entries()) {
    const faults = Object.entries(starts).map(([family, start]) => ({
      family,
      kind: 'one',
      start,
      confirmed: true,
    }));
    const checks = [{ checker, valid: false, summary: '', problems }];
    const results = { valid: false, checks, faults, claims: [], harnessProblems: [], durationNs: 40 };
    const planned = faults.map((plan) => ({ start: plan.start, end: 40, plan }));
    const scenario = { seed: String(seed), settings: parseSettings({}), faults: planned };
    triage.add(scenario, summarizeRecord({ results, history, logs: new Map() }));
  }
  return groupSymptoms(triage.symptoms, runs.length)
    .map(({ members }) => members[0].symptom)
    .map(({ key, witness }) => `${formatName(key)}, seed ${witness.seed}`)
    .sort();
}

describe('findings on real clusters', () => {
  it('should separate one symptom by its faults, and give each finding its own run', () => {
    assert.deepEqual(listFindings([{ power: 1, kill: 2 }, { 'bit-flip': 1 }, { power: 1 }]), [
      'log: lost under bit-flip, seed 1',
      'log: lost under power, seed 2',
    ]);
  });

  it('should keep a rare finding beside a very frequent one', () => {
    assert.equal(listFindings([...Array(30).fill({ power: 1 }), { kill: 1, pause: 2 }]).length, 2);
  });

  it('should blame a fault that began during the wrong operation, but none that began after it', () => {
    assert.deepEqual(listFindings([{ disk: 15, pause: 25 }]), ['log: lost under disk, seed 0']);
  });

  it('should blame every fault if no operation shows the failure', () => {
    const problems = [{ title: '', kind: 'lost', operations: [0, 1] }];
    assert.deepEqual(listFindings([{ disk: 15, pause: 25 }], { problems }), [
      'log: lost under disk and pause, seed 0',
    ]);
  });

  it('should list one finding if the failure also came before any fault', () => {
    assert.deepEqual(listFindings([{ power: 1 }, { kill: 25 }, { pause: 1 }]), ['log: lost, seed 1']);
  });

  it('should list each broken rule of a check, but the anomalies of isolation as one', () => {
    const problems = [LOST, { ...LOST, kind: 'repeated' }];
    assert.equal(listFindings([{ kill: 1 }], { problems }).length, 2);
    assert.equal(listFindings([{ kill: 1 }], { problems, checker: 'isolation' }).length, 1);
  });
});
