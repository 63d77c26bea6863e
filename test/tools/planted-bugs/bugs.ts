/** One-line bugs in splitbrain itself, each of which could turn a failure into a pass. */
import assert from 'node:assert/strict';

export interface PlantedBug {
  readonly file: string;
  readonly correct: string;
  readonly wrong: string;
}

export const BUGS: Readonly<Record<string, PlantedBug>> = {
  'counter-off-by-one': {
    file: 'checkers/linearizable/monitors/counter.ts',
    correct: 'if (needed > ceiling)',
    wrong: 'if (needed > ceiling + 1)',
  },
  'two-unordered-versions': {
    file: 'checkers/isolation/unknown-orders.ts',
    correct: 'ordered[key] > 1) return true',
    wrong: 'ordered[key] > 2) return true',
  },
  'nothing-examined': {
    file: 'harness/history/examined.ts',
    correct: 'examined.judged > 0) return',
    wrong: 'examined.judged >= 0) return',
  },
  'served-only-before-faults': {
    file: 'harness/run/checks/service.ts',
    correct: '|| successes.during +',
    wrong: '|| successes.before + successes.during +',
  },
  'audit-asks-no-node': {
    file: 'harness/run/drive/closing/demands.ts',
    correct: '(activity) => nodes.length > 1 &&',
    wrong: '(activity) => nodes.length > 9 &&',
  },
  'audit-owes-no-failover': {
    file: 'harness/run/drive/closing/necessity.ts',
    correct: 'owed.length === 0 && plan.mustFailOver',
    wrong: 'owed.length > 0 && plan.mustFailOver',
  },
  'partly-confirmed-fault': {
    file: 'nemesis/common/confirm.ts',
    correct: 'confirmed: open.every(',
    wrong: 'confirmed: open.some(',
  },
  'partition-drops-nothing': {
    file: 'harness/platform/docker/rules.ts',
    correct: '{PEER_PORT} -j DROP',
    wrong: '{PEER_PORT} -j RETURN',
  },
  'kill-keeps-unsynced-bytes': {
    file: 'harness/simulator/disk.ts',
    correct: 'if (byPowerFailure && appended',
    wrong: 'if (appended',
  },
  'cut-spares-messages-in-flight': {
    file: 'harness/simulator/network.ts',
    correct: "this.#lose(link, 'cut');",
    wrong: '',
  },
  'known-failure-outlives-expiry': {
    file: 'harness/suite/judge.ts',
    correct: 'expires < header.started.slice(0, 10)',
    wrong: 'expires < header.started.slice(0, 4)',
  },
  'shards-repeat-runs': {
    file: 'harness/suite/shards.ts',
    correct: '{ first: toEarlierShards, count: toThisShard }',
    wrong: '{ first: 0, count: toThisShard }',
  },
  'last-shard-never-missing': {
    file: 'harness/suite/attempts.ts',
    correct: 'Array.from({ length: count },',
    wrong: 'Array.from({ length: count - 1 },',
  },
  'slow-failover-not-awaited': {
    file: 'harness/run/drive/loop/failovers.ts',
    correct: 'wait.isLikely && !this.#hasMissedFullLimit) return',
    wrong: 'wait.isLikely && this.#hasMissedFullLimit) return',
  },
  'clients-stay-with-old-leader': {
    file: 'harness/run/drive/sides.ts',
    correct: 'victimsById.set(scripted.id, findVictims(record, leaders.listLeading()));',
    wrong: 'victimsById.set(scripted.id, []);',
  },
  'no-attack-counts-as-failover': {
    file: 'harness/run/checks/failovers.ts',
    correct: 'if (attacks.some(showsFailover)',
    wrong: 'if (attacks.every(showsFailover)',
  },
  'real-nodes-need-no-failover': {
    file: 'harness/plan/test.ts',
    correct: 'attacks ? [FAILOVER] : []',
    wrong: '[]',
  },
  'regression-without-neighbours': {
    file: 'harness/repro/tasks/regression.ts',
    correct: 'runs: replays + neighbours * (isOutdated ? effort : 1),',
    wrong: 'runs: replays,',
  },
  'regression-needs-no-fault': {
    file: 'harness/repro/tasks/regression.ts',
    correct: 'occurredTypes?.includes(plan.family) ?? true',
    wrong: 'occurredTypes?.includes(plan.kind) ?? true',
  },
  'known-failure-excuses-regression': {
    file: 'harness/findings/gate/findings.ts',
    correct: '[key, withoutPlace(key), { check: key.check }]',
    wrong: '[key, withoutPlace(key)]',
  },
  'regression-cut-short-passes': {
    file: 'harness/suite/judge-entry.ts',
    correct: 'return noTime === 0 ? undefined',
    wrong: 'return noTime < runs.length ? undefined',
  },
  'old-failure-hides-new-one': {
    file: 'harness/findings/gate/findings.ts',
    correct: '!seen.some((key) => isSameFinding(readFinding(run, failure), key))',
    wrong: 'seen.length === 0',
  },
  'base-may-be-the-change': {
    file: 'harness/tasks/suite/base.ts',
    correct: 'if (isUnchanged(base)) return',
    wrong: 'if (base.setup !== undefined && isUnchanged(base)) return',
  },
  'one-success-explains-both': {
    file: 'harness/races/judge/pair.ts',
    correct: 'successes.every((position) =>',
    wrong: 'successes.some((position) =>',
  },
  'successful-request-may-leave-nothing': {
    file: 'harness/races/judge/allowed-results.ts',
    correct: 'if (hasSucceeded[loser]) continue;',
    wrong: '',
  },
  'unknown-pair-passes': {
    file: 'harness/races/kind/checker.ts',
    correct: "state === 'unknown' || (state",
    wrong: "state === 'unknown' && (state",
  },
  'race-skips-final-invariants': {
    file: 'harness/invariants/races/check.ts',
    correct: 'if (isEventual && !isFinal) continue;',
    wrong: 'if (isEventual || !isFinal) continue;',
  },
  'noise-hides-race': {
    file: 'harness/races/search/pair.ts',
    correct: 'if (interleavings.length > 0) checkMaskedConflict(',
    wrong: 'if (interleavings.length === 0) checkMaskedConflict(',
  },
};

export function plant({ file, correct, wrong }: PlantedBug, source: string): string {
  const parts = source.split(correct);
  assert.equal(
    parts.length,
    2,
    `${file} must have "${correct}" once; update test/tools/planted-bugs/bugs.ts`,
  );
  return parts.join(wrong);
}
