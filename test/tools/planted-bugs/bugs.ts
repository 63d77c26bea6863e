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
    correct: '{ first: before, count: own }',
    wrong: '{ first: 0, count: own }',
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
