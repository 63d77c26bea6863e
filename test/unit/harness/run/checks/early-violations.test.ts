import assert from 'node:assert/strict';
import { linearizable, models } from '../../../../../checkers/index.ts';
import { logPatterns } from '../../../../../checkers/standard/log-patterns.ts';
import type { Checker, LogEntry } from '../../../../../harness/history/checker.ts';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { checkRun } from '../../../../../harness/run/checks/check-run.ts';
import { judgeRun } from '../../../../../harness/run/checks/verdicts.ts';
import type { Claim } from '../../../../../harness/run/target/claim.ts';
import { checkInThisThread } from '../../../../../harness/run/checks/check-in-thread.ts';
import { findTestbed } from '../../../../../harness/stock/testbed.ts';
import { type FaultRecord, type TestPlan, decides } from '../../../../../harness/store/results.ts';

const SECOND_NS = 1e9;
const REGISTER = linearizable(models.register);
const PLAN = {
  nemesis: 'partition,kill',
  runtime: 'sim',
  intervalMs: 0,
  timeLimitMs: 1,
  operationTimeoutMs: 1,
};

type Call = [f: string, value: number, startSeconds: number, endSeconds: number];

function createHistory(...calls: Call[]): Operation[] {
  const entries = calls.flatMap(([f, value, start, end], process) => [
    { process, f, key: 0, type: 'invoke', value: f === 'read' ? null : value, time: start * SECOND_NS },
    { process, f, key: 0, type: 'ok', value, time: end * SECOND_NS },
  ]);
  return entries.sort((a, b) => a.time - b.time).map((entry, index) => ({ ...entry, index }));
}

/** Its read ends at 6 s. */
const STALE = createHistory(['write', 1, 1, 2], ['write', 2, 3, 4], ['read', 1, 5, 6]);
const CORRECT = createHistory(['write', 1, 1, 2], ['write', 2, 3, 4], ['read', 2, 5, 6]);

function createFault(family: string, seconds: number): FaultRecord {
  const probes = { confirmed: true, evidence: '', healed: true, healEvidence: '' };
  return { family, kind: 'one', description: '', nodes: ['n1'], start: seconds * SECOND_NS, ...probes };
}

const createClaim = (checker: string, under: Claim['under'] = ['partition'], property = checker): Claim => ({
  property,
  checker,
  under,
});

interface Case {
  readonly faults: FaultRecord[];
  readonly history?: Operation[];
  readonly logs?: Record<string, LogEntry[]>;
  readonly checkers?: Checker[];
  readonly claims?: Claim[];
  readonly plan?: Partial<TestPlan>;
}

async function judge({ checkers = [REGISTER], claims = [createClaim(checkers[0].name)], ...more }: Case) {
  const target = { name: 'sample', claims, workloads: [] };
  const run = { history: STALE, logs: {}, startedMs: 0, ...more, plan: { ...PLAN, ...more.plan } };
  const checks = await checkInThisThread(run, target, checkers, 10_000);
  return judgeRun({ ...run, target, checks, problems: [] });
}

const fails = async (run: Case): Promise<boolean> => (await judge(run)).valid === false;
const killAt = (seconds: number): FaultRecord[] => [
  createFault('partition', 0),
  createFault('kill', seconds),
];

/** Fails once the history reaches one of these times, and reports only the last that it reaches. */
function createTimedChecker(name: string, ...badSeconds: number[]): Checker {
  return {
    name,
    prefixClosed: true,
    check(history) {
      const last = badSeconds.findLast((seconds) => history.some(({ time }) => time >= seconds * SECOND_NS));
      const problems = last === undefined ? [] : [{ title: `bad at ${last}`, explanation: '' }];
      return { valid: last === undefined, summary: '', problems };
    },
  };
}

describe('a violation before an unclaimed fault', () => {
  it('should break the claim, and say why the fault is no excuse', async () => {
    const { valid, claims, notes } = await judge({ faults: killAt(7) });
    assert.deepEqual([valid, claims[0].claimed, claims[0].valid], [false, 'yes', false]);
    assert.match(notes.join(), /fault kill does not excuse .* began at 7\.0 s/);
  });

  it('should be excused if it ends after the fault began', async () => {
    for (const seconds of [0.5, 5.5, 6]) {
      const { valid, claims } = await judge({ faults: killAt(seconds) });
      assert.deepEqual([valid, claims[0].claimed], ['unknown', 'no']);
    }
  });

  it('should not make a correct start count as a pass', async () => {
    const { valid, claims } = await judge({ faults: killAt(7), history: CORRECT });
    assert.deepEqual([valid, claims[0].claimed], ['unknown', 'no']);
  });

  it('should not be assumed while an open operation can explain the result', async () => {
    const history = createHistory(['write', 1, 1, 9], ['read', 1, 2, 3]);
    const failed = history.map((entry) => (entry.index === 3 ? { ...entry, type: 'fail' } : entry));
    assert.equal(await fails({ history: failed, faults: killAt(5) }), false);
    assert.equal(await fails({ history: failed, faults: killAt(10) }), true);
  });

  it('should count a fault that no probe confirmed, or that acts outside the schedule', async () => {
    assert.equal(await fails({ faults: [{ ...createFault('kill', 1), confirmed: false }] }), false);
    const run = { faults: [createFault('statements', 7)], plan: { nemesis: 'statements' } };
    assert.equal(await fails({ ...run, plan: { ...run.plan, startTrouble: { delayMs: 5 } } }), false);
    assert.equal(await fails(run), true);
  });

  it('should not be hidden by a later violation', async () => {
    const { valid, checks } = await judge({ faults: killAt(4), checkers: [createTimedChecker('a', 2, 5)] });
    assert.deepEqual([valid, checks[0].problems[0].title], [false, 'bad at 2']);
  });

  it('should need a prefix-closed checker, unless the fault never began', async () => {
    const checkers = [{ ...createTimedChecker('a', 2), prefixClosed: false }];
    assert.equal(await fails({ checkers, faults: killAt(4) }), false);
    assert.equal(await fails({ checkers, faults: [createFault('partition', 0)] }), true);
  });

  it('should break only the claims that still held', async () => {
    const claims = [
      createClaim('linearizable', [], 'calm'),
      createClaim('linearizable', ['partition'], 'cut'),
    ];
    const judged = await judge({ claims, faults: killAt(7) });
    assert.deepEqual(
      judged.claims.map(({ claimed }) => claimed),
      ['no', 'yes'],
    );
  });

  it("should count for a check that uses other checks' claims, and only for that check", async () => {
    const listDeciding = async (ofClaim: number, ofAssertions: number) => {
      const checkers = [createTimedChecker('a', ofClaim), createTimedChecker('assertions', ofAssertions)];
      const { claims } = await judge({ checkers, faults: killAt(4) });
      return checkers.map(({ name }) => name).filter((name) => decides(name, claims));
    };
    assert.deepEqual(await listDeciding(5, 2), ['assertions']);
    assert.deepEqual(await listDeciding(2, 5), ['a']);
  });

  it('should be found in a log only if the time of its entry can be trusted', async () => {
    const logs = { n1: [{ time: 2000, level: 'error', event: 'oops' } as const] };
    const run = { logs, checkers: [logPatterns()] };
    assert.equal(await fails({ ...run, faults: killAt(2.1) }), true);
    assert.equal(await fails({ ...run, faults: killAt(2) }), false);
    assert.equal(await fails({ ...run, faults: killAt(2.1), plan: { runtime: 'docker' } }), false);
    assert.equal(
      await fails({ ...run, faults: [createFault('clock', 4)], plan: { nemesis: 'clock' } }),
      false,
    );
  });

  it('should also be found in the thread of the checkers', async () => {
    const { modules, target } = await findTestbed('abd-register');
    const listBroken = async (seconds: number) => {
      const run = { history: STALE, logs: {}, faults: [createFault('files', seconds)] };
      const request = { ...modules, ...run, workload: target.workloads[0].name, timeoutMs: 60_000 };
      const checks = await checkRun({ ...request, plan: { ...PLAN, nemesis: 'files' } });
      return checks.find(({ checker }) => checker === 'linearizable')?.brokenEarly;
    };
    assert.ok((await listBroken(7))?.length);
    assert.equal(await listBroken(5), undefined);
  });
});
