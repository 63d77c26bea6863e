import assert from 'node:assert/strict';
import type { Checker, Validity } from '../../../../../harness/history/checker.ts';
import { worst } from '../../../../../harness/history/checker.ts';
import { type Operation, countOutcomes } from '../../../../../harness/history/operation.ts';
import { filterApplicable, runChecker } from '../../../../../harness/run/checks/run-checker.ts';
import type { CheckResult, FaultRecord } from '../../../../../harness/store/results.ts';
import type { Claim } from '../../../../../harness/run/target/claim.ts';
import { asksForFaults } from '../../../../../harness/run/checks/requirements.ts';
import type { Evidence } from '../../../../../harness/run/checks/recorded-run.ts';
import { judgeRun, type Judgement } from '../../../../../harness/run/checks/verdicts.ts';

const check = (checker: string, valid: Validity): CheckResult => ({
  checker,
  valid,
  summary: '',
  problems: [],
  tookMs: 1,
});

const fault = (confirmed: boolean, family = 'kill'): FaultRecord => ({
  family,
  kind: 'one',
  description: '',
  nodes: ['n1'],
  start: 0,
  confirmed,
  evidence: '',
  healed: true,
  healEvidence: '',
});

const entry = (type: Operation['type'], process: Operation['process'] = 0): Operation => ({
  index: 0,
  time: 0,
  process,
  type,
  f: 'read',
  value: null,
});

/** A run in which an operation succeeded, without claims, faults or problems, with these changes. */
const judged = (evidence: Partial<Evidence> = {}): Judgement =>
  judgeRun({
    logs: {},
    history: [entry('invoke'), entry('ok')],
    checks: [check('a', true)],
    faults: [],
    problems: [],
    ...evidence,
    plan: { nemesis: 'none', intervalMs: 3000, timeLimitMs: 1000, operationTimeoutMs: 100, ...evidence.plan },
    target: { name: 'sample', claims: [], workloads: [], ...evidence.target },
  });

const KILLS = { nemesis: 'kill', intervalMs: 3000 };
const claim = (checker: string, under: Claim['under']): Claim => ({ property: 'a promise', checker, under });

describe('a run whose checks have passed', () => {
  const call = (type, f, value) =>
    [entry('invoke'), entry(type)].map((one, index) => ({ ...one, index, f, value }));

  it('should be unknown with a caveat, which a failure shows as a note', () => {
    const caveats = ['The worker never connected.'];
    assert.partialDeepStrictEqual(judged({ caveats }), {
      valid: 'unknown',
      unknownReasons: ['the worker never connected'],
    });
    assert.partialDeepStrictEqual(judged({ caveats, checks: [check('a', false)] }), {
      valid: false,
      notes: caveats,
    });
  });

  it('should be unknown if only transactions without a write have succeeded', () => {
    const judge = (type) =>
      judged({ history: [...call(type, 'txn', [['w', 1, 1]]), ...call('ok', 'txn', [['r', 1, null]])] });
    assert.match(judge('fail').unknownReasons.join(), /^no write was acknowledged/);
    assert.equal(judge('ok').valid, true);
  });

  it('should be unknown if it has sent no write of its workload, unless its operations are listed', () => {
    const target = { workloads: [{ name: 'w', operations: { read: '', write: '' }, checkers: [] }] };
    assert.match(judged({ target, plan: { workload: 'w' } }).unknownReasons.join(), /^no write was sent/);
    assert.equal(judged({ target, plan: { workload: 'w', operations: [] } }).valid, true);
  });

  it('should not count false successes as service', () => {
    const run = { plan: KILLS, faults: [fault(true)], history: call('ok', 'poll', null) };
    assert.equal(judged(run).valid, true);
    assert.equal(judged({ ...run, misreports: [{ reported: 'ok', operations: [0] }] }).valid, 'unknown');
  });

  it('should have no check that passes after a success that is certainly false', async () => {
    const checker = { name: 'a', check: () => ({ valid: true, summary: '', problems: [] }) };
    const judge = async (isCertain) => {
      const misreports = [{ reported: 'ok', operations: [0], isCertain, sentence: 'False.', remedy: '' }];
      return (await runChecker(checker, call('ok', 'write', 1), { misreports, timeoutMs: 1000 })).valid;
    };
    assert.deepEqual([await judge(true), await judge(false)], ['unknown', true]);
  });
});

describe('verdicts with assertions', () => {
  const stopped = (checker) => ({ checker, operation: 0, time: 0, why: 'it broke' });

  it('should put a broken invariant first only if it stopped the run', () => {
    const checks = [check('a', false), check('assertions', false)];
    assert.equal(judged({ checks, stopped: stopped('assertions') }).checks[0].checker, 'assertions');
    assert.equal(judged({ checks }).checks[0].checker, 'a');
  });

  it('should count them under the faults of their own claim, or else of any claim', () => {
    const checks = [check('a', true), check('assertions', false)];
    const under = (...claims) =>
      judged({ checks, plan: KILLS, faults: [fault(true)], target: { claims } }).valid;
    assert.equal(under(claim('a', 'any')), false);
    assert.equal(under(claim('a', ['pause'])), 'unknown');
    assert.notEqual(under(claim('a', 'any'), claim('assertions', ['pause'])), false);
  });

  it('should keep a live violation if the final check hits a limit, but not if it is unknown otherwise', () => {
    const verdict = (summary) =>
      judged({ checks: [{ ...check('a', 'unknown'), summary }], stopped: stopped('a') }).valid;
    assert.deepEqual(['the check timed out after 1 s', 'Too few reads.'].map(verdict), [false, 'unknown']);
  });

  it('should not blame --fail-fast for an unconfirmed stop at an assertion', () => {
    const words = (checker) => judged({ stopped: stopped(checker) }).problems[0].explanation;
    assert.doesNotMatch(words('assertions'), /--fail-fast/);
    assert.match(words('a'), /--fail-fast/);
  });
});

describe('verdicts', () => {
  it('should rank false above unknown, and unknown above true', () => {
    assert.equal(worst([true, 'unknown', false, 'unknown']), false);
    assert.equal(worst([true, 'unknown', true]), 'unknown');
    assert.equal(worst([true, true]), true);
    assert.equal(worst([]), true);
  });

  it('should be unknown if faults were requested and none was confirmed', () => {
    const struck = (...faults: readonly FaultRecord[]) => judged({ plan: KILLS, faults });
    assert.equal(struck(fault(true)).valid, true);
    assert.equal(struck().valid, 'unknown');
    assert.match(struck().unknownReasons.join(), /^no fault was injected\. Raise --time-limit/);
    assert.match(struck({ ...fault(false), masked: true }).unknownReasons.join(), /^no fault was confirmed/);
    assert.equal(struck({ ...fault(false), masked: true }, fault(true, 'progress')).valid, 'unknown');
    assert.equal(judged().valid, true, 'none was asked for');
  });

  it('should be unknown if a fault or its end was not confirmed, unless other faults masked it', () => {
    const verdict = (...faults: readonly FaultRecord[]) => judged({ faults }).valid;
    const endUnseen: FaultRecord = { ...fault(true), end: 1, healed: false };
    assert.equal(verdict(fault(true), fault(false)), 'unknown');
    assert.equal(verdict(fault(true), endUnseen), 'unknown');
    assert.equal(verdict(fault(true), { ...fault(false), masked: true }), true);
    assert.equal(verdict(fault(true), { ...endUnseen, healed: true }), true);
    assert.equal(verdict(fault(true), fault(false, 'progress')), true, 'the check of progress judges it');
    assert.equal(judged({ checks: [check('a', false)], faults: [fault(false)] }).valid, false);
    const unseen = { ...fault(false), evidence: '0 of 1 nodes down' };
    assert.deepEqual(
      judged({ faults: [fault(true), unseen, { ...endUnseen, healEvidence: 'mute' }] }).unknownReasons,
      [
        'the fault kill:one at 0 ms was injected, but no probe confirmed that it took effect: 0 of 1 nodes down',
        'the fault kill:one at 0 ms was healed, but no probe confirmed that its effect ended: mute',
      ],
    );
  });

  it('should require faults if they were drawn or given in a file, but not when a run is repeated', () => {
    const asks = (nemesis: string, intervalMs: number, scheduleFile?: string): boolean =>
      asksForFaults({ nemesis, intervalMs, ...(scheduleFile === undefined ? {} : { scheduleFile }) });
    assert.deepEqual(
      [asks('kill', 3000), asks('kill', 0, 'f.json'), asks('kill', 0), asks('none', 3000)],
      [true, true, false, false],
    );
  });

  it('should leave out a checker without anything to check', () => {
    const always: Checker = { name: 'always', check: () => ({ valid: true, summary: '', problems: [] }) };
    const picky: Checker = { ...always, name: 'picky', applies: (history) => history.length > 0 };
    const names = (...history: readonly Operation[]): string[] =>
      filterApplicable([always, picky], history).map(({ name }) => name);
    assert.deepEqual([names(), names(entry('invoke'))], [['always'], ['always', 'picky']]);
  });

  it('should be unknown if the harness had problems, but never hide a violation', () => {
    const problems = [{ title: 'Interrupted', explanation: 'by the user' }];
    assert.equal(judged({ problems }).valid, 'unknown');
    assert.equal(judged({ problems, checks: [check('a', false)] }).valid, false);
  });

  describe('on claims', () => {
    const on = (claims: readonly Claim[], nemesis: string, more: Partial<Evidence> = {}) =>
      judged({
        plan: { nemesis, intervalMs: 0 },
        target: { name: 'sample', claims },
        checks: [check('a', false), check('b', true)],
        ...more,
      });

    it('should judge a claim only under the faults for which it is made', () => {
      const claims = [claim('a', ['kill']), claim('b', 'any')];
      assert.equal(on(claims, 'kill').valid, false);
      assert.equal(on(claims, 'kill:one,partition').valid, true);
      assert.equal(on([...claims, claim('a', 'any')], 'kill,partition').valid, false, 'one claim is enough');
    });

    it('should apply a claim to all faults except those that it names', () => {
      const claimed = (nemesis: string) => on([claim('a', { except: ['disk'] })], nemesis).claims[0]?.claimed;
      assert.deepEqual([claimed('none'), claimed('kill,pause'), claimed('kill,disk')], ['yes', 'yes', 'no']);
    });

    it('should be unknown, with a reason, if the target makes claims and none was tested', () => {
      const claims = [claim('a', ['kill']), claim('b', ['kill'])];
      const { valid, unknownReasons } = on(claims, 'partition');
      assert.equal(valid, 'unknown');
      assert.match(
        unknownReasons.join(),
        /^no claim was tested, .* under the faults partition \(--claims all /,
      );
      assert.match(
        on([claim('c', 'any')], 'kill').unknownReasons.join(),
        /no claim was tested; "a promise": the check "c"/,
      );
      assert.equal(on([], 'kill').valid, false, 'a target without claims is judged by its checks');
      assert.equal(on([], 'kill', { checks: [check('b', true)] }).valid, true);
    });

    it('should list every claim that was not tested, with the way to test it', () => {
      const running = (name: string, ...names: string[]) => ({
        name,
        checkers: names.map((name) => ({ name })),
      });
      const workloads = [running('this', 'b', 'picky'), running('that', 'c'), running('other', 'c')];
      const claims = ['b', 'c', 'picky', 'progress'].map((checker) => claim(checker, 'any'));
      const run = judged({
        plan: { workload: 'this' },
        target: { claims, workloads },
        checks: [check('b', true)],
      });
      assert.equal(run.valid, true);
      assert.deepEqual(
        run.claims.map(({ valid, untested, why }) => [valid, untested, why]),
        [
          [true, undefined, undefined],
          ['unknown', true, 'needs --workload that or other'],
          ['unknown', true, 'the check "picky" had no data to check'],
          ['unknown', true, 'needs --progress-limit'],
        ],
      );
    });

    it('should name the remedy if a target relies on the checker of the other kind of invariants', () => {
      const run = (claimed: string, names: string[], ran: string, system?: object) =>
        judged({
          plan: { workload: 'random' },
          target: {
            system,
            claims: [claim(claimed, 'any')],
            workloads: [{ name: 'random', checkers: names.map((name) => ({ name })) }],
          },
          checks: [check(ran, true)],
        });
      for (const claimed of ['invariants', 'assertions']) {
        const { valid, unknownReasons } = run(claimed, ['invariants'], 'assertions');
        assert.equal(valid, 'unknown');
        assert.match(unknownReasons[0], /reads only databases.*"assertions".*checkers: \[\]/);
      }
      assert.equal(run('assertions', [], 'assertions').valid, true);
      assert.equal(run('assertions', [], 'stats').valid, 'unknown');
      assert.match(
        run('assertions', ['invariants'], 'invariants', {}).unknownReasons[0],
        /name "invariants"/,
      );
      assert.equal(run('invariants', ['invariants'], 'invariants', {}).valid, true);
    });

    it('should test a claim only if all that it needs has happened', () => {
      const killed = { unmet: 'no node died', remedy: 'add kills', isMet: ({ faults }) => faults.length > 0 };
      const claims = [{ ...claim('b', 'any'), needs: [{ unmet: '', isMet: () => true }, killed] }];
      const after = (...faults: FaultRecord[]) => on(claims, 'kill', { faults, checks: [check('b', true)] });
      assert.equal(after(fault(true)).valid, true);
      for (const { valid, claims } of [after(), after({ ...fault(false), masked: true })])
        assert.deepEqual(
          [valid, claims[0].untested, claims[0].why],
          ['unknown', true, 'no node died; add kills'],
        );
      killed.isMet = () => assert.fail('slipped');
      assert.match(after(fault(true)).claims[0].why ?? '', /^the claim's precondition threw: slipped/);
    });

    it('should fail a violation whatever its claims need, and blame those that were put to the test', () => {
      const needy = { ...claim('a', 'any'), needs: [{ unmet: 'nothing moved', isMet: () => false }] };
      const verdicts = (...claims: Claim[]) =>
        [on(claims, 'kill'), ...on(claims, 'kill').claims].map(({ valid }) => valid);
      assert.deepEqual(verdicts(needy), [false, false]);
      assert.deepEqual(verdicts(needy, claim('a', 'any')), [false, 'unknown', false]);
    });

    it('should blame a narrow claim only for its own kinds of problems, and fail the run in any case', () => {
      const narrow = { ...claim('a', 'any'), violatedBy: ['lost write'] };
      const verdicts = (kind: string, ...claims: Claim[]) => {
        const checks = [{ ...check('a', false), problems: [{ title: kind, explanation: '' }] }];
        const run = on(claims, 'kill', { checks });
        return [run, ...run.claims].map(({ valid }) => valid);
      };
      assert.deepEqual(verdicts('lost write', narrow, claim('a', 'any')), [false, false, false]);
      assert.deepEqual(verdicts('stale read', narrow, claim('a', 'any')), [false, 'unknown', false]);
      assert.deepEqual(verdicts('stale read', narrow), [false, 'unknown']);
    });

    it('should not pass on the standard checks alone', () => {
      const claims = [claim('a', ['kill']), claim('log-patterns', 'any')];
      const target = { claims, checkers: [{ name: 'a' }] };
      const checks = [check('a', true), check('log-patterns', true)];
      assert.equal(on([], 'kill', { target, checks }).valid, true);
      const { valid, unknownReasons } = on([], 'partition', { target, checks });
      assert.equal(valid, 'unknown');
      assert.match(
        unknownReasons.join(),
        /^no check of the system's responses counts for the verdict, .* under the faults partition/,
      );
    });

    it('should judge every claim under every fault on request', () => {
      const plan = { nemesis: 'partition', intervalMs: 0, claims: 'all' } as const;
      assert.equal(on([claim('a', ['kill'])], '', { plan }).valid, false);
      assert.equal(on([claim('b', ['kill'])], '', { plan, checks: [check('b', true)] }).valid, true);
    });

    it('should not count a claim as tested if no client operation succeeded', () => {
      const history = [entry('invoke'), entry('fail'), entry('ok', 'nemesis')];
      const { valid, claims, unknownReasons } = on([claim('b', 'any')], 'kill', {
        history,
        checks: [check('b', true)],
      });
      assert.equal(valid, 'unknown');
      assert.deepEqual(claims, [
        {
          property: 'a promise',
          checker: 'b',
          valid: 'unknown',
          claimed: 'yes',
          untested: true,
          why: 'no client operation succeeded',
        },
      ]);
      assert.deepEqual(unknownReasons, ['no client operation succeeded, so no claim was tested']);
      assert.equal(
        on([claim('a', 'any')], 'kill', { history }).valid,
        false,
        'a violation counts all the same',
      );
    });
  });

  it('should be unknown if no operation succeeded after the first fault began', () => {
    const from = (start: number) => judged({ plan: KILLS, faults: [{ ...fault(true), start }] });
    assert.equal(from(0).valid, true);
    assert.match(from(1).unknownReasons.join(), /^no operation succeeded after the first fault began/);
  });

  it('should add up the stalls of a run, and judge a run of an older version by its longest outage', () => {
    /** One read a second for 30 s. Only those at these seconds succeed. */
    const verdict = (served: number[], more = {}) => {
      const history = Array.from({ length: 30 }, (_, second) =>
        (['invoke', served.includes(second) ? 'ok' : 'fail'] as const).map((type) => ({
          ...entry(type),
          time: second * 1e9,
        })),
      ).flat();
      return judged({ plan: { timeLimitMs: 30_000, ...more }, history }).valid;
    };
    const today = { recoveryLimitMs: 60_000 };
    assert.deepEqual([verdict([0, 10, 20, 29], today), verdict([0, 10, 20, 29])], ['unknown', true]);
    assert.deepEqual([verdict([0, 1, 2, 3], today), verdict([0, 1, 2, 3])], ['unknown', 'unknown']);
    assert.equal(verdict([0, 4, 8, 12, 16, 20, 24, 28], today), true);
  });

  it('should weigh a verdict by what its checker examined', async () => {
    const weighed = async (valid: Validity, examined?: unknown) => {
      const checker = { name: 'a', check: () => ({ valid, summary: 'as it was', problems: [], examined }) };
      const result = await runChecker(checker, [], { logs: {}, timeoutMs: 1000 });
      return `${result.valid}: ${result.summary}`;
    };
    const leaving = (matters: boolean) => ({ judged: 3, leftOut: [{ f: 'incr', count: 2, matters }] });
    for (const valid of [true, false]) {
      for (const examined of [undefined, { judged: 1 }, leaving(false)])
        assert.equal(await weighed(valid, examined), `${valid}: as it was`);
      assert.match(
        await weighed(valid, leaving(true)),
        /^unknown: .* could change the verdict: incr \(2\)\. Rename these/,
      );
    }
    const none = { judged: 0, what: 'reads', remedy: 'Read.' };
    assert.equal(await weighed(true, none), 'unknown: There were no reads to check. Read.');
    assert.equal(await weighed(false, none), 'false: as it was');
    assert.match(await weighed(true, { judged: NaN }), /^unknown: the checker failed: expected examined/);
  });

  it('should return unknown with the message of a checker that throws', async () => {
    const context = { logs: {}, timeoutMs: 1000 };
    const thrown = await runChecker(
      {
        name: 'bad',
        check: () => {
          throw new Error('lost my way');
        },
      },
      [],
      context,
    );
    assert.equal(thrown.valid, 'unknown');
    assert.match(thrown.summary, /lost my way/);
    const fine = await runChecker(
      { name: 'good', check: () => ({ valid: true, summary: 'ok', problems: [] }) },
      [],
      context,
    );
    assert.equal(fine.valid, true);
  });

  it('should doubt a run that was stopped for a violation that the check of its history does not find', () => {
    const stopped = { checker: 'a', operation: 412, time: 3.2e9, why: 'key 7 is wrong' };
    assert.deepEqual(judged({ stopped, checks: [check('b', true), check('a', false)] }).problems, []);
    assert.equal(judged({ checks: [check('a', true)] }).valid, true);
    for (const checks of [[check('a', true)], [check('a', 'unknown')], [check('b', true)]]) {
      const { valid, problems } = judged({ stopped, checks });
      assert.equal(valid, 'unknown');
      assert.match(
        problems[0]?.explanation ?? '',
        /^At 3\.2 s the live check reported that key 7 is wrong; /,
      );
      assert.deepEqual(problems[0]?.operations, [412]);
      assert.deepEqual(judged({ stopped, checks, problems }).problems, problems, 'it is told once');
    }
  });

  it('should count outcomes by function, and an invocation without a completion as info', () => {
    const entry = (index: number, process: number, type: Operation['type'], f: string): Operation => ({
      index,
      time: index,
      process,
      type,
      f,
      value: null,
    });
    const history = [
      entry(0, 0, 'invoke', 'read'),
      entry(1, 1, 'invoke', 'write'),
      entry(2, 0, 'ok', 'read'),
      entry(3, 2, 'invoke', 'read'),
    ];
    assert.deepEqual(countOutcomes(history), {
      read: { ok: 1, fail: 0, info: 1 },
      write: { ok: 0, fail: 0, info: 1 },
    });
  });
});
