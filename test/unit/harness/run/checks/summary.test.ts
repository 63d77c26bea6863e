import assert from 'node:assert/strict';
import type { Validity } from '../../../../../harness/history/checker.ts';
import type { CheckResult, ClaimResult, RunResults } from '../../../../../harness/store/results.ts';
import { summarize } from '../../../../../harness/run/checks/summary.ts';
import { sampleRecord } from '../../../../support/run-record.ts';

const { plan, results } = sampleRecord({ valid: true, operations: 10 });

const check = (checker: string, valid: Validity): CheckResult => ({
  checker,
  valid,
  summary: `${checker} says ${valid}.`,
  problems: [],
  tookMs: 1,
});

const claim = (checker: string, valid: Validity, claimed: 'yes' | 'no' = 'yes'): ClaimResult => ({
  property: `${checker} thing`,
  checker,
  valid,
  claimed,
});

const nothing: RunResults = { ...results, checks: [], claims: [], faults: [], harnessProblems: [] };
const fault = (confirmed: boolean): RunResults['faults'][number] => ({
  family: 'kill',
  kind: 'one',
  description: 'n1 killed',
  nodes: ['n1'],
  start: 0,
  confirmed,
  evidence: '',
  healed: true,
  healEvidence: '',
});

describe('summary of a run', () => {
  it('should name the kept promises, and the number of confirmed faults', () => {
    const run: RunResults = {
      ...nothing,
      valid: true,
      claims: [claim('a', true), claim('b', true), claim('c', true, 'no')],
      faults: [fault(true), fault(false), fault(true)],
    };
    assert.equal(
      summarize(plan, run),
      `${plan.targetName} satisfied its claims (a thing, b thing) under 2 confirmed faults.`,
    );
    assert.equal(
      summarize(plan, { ...run, claims: [], faults: [] }),
      `${plan.targetName} satisfied its claims with no faults injected.`,
    );
  });

  it('should suggest a next step only for a broken variant that passes', () => {
    const run: RunResults = { ...nothing, valid: true };
    const hint =
      /^This run did not trigger the bug; different seeds may .*\. \w+ \(broken variant v\) satisfied its claims/;
    assert.match(summarize({ ...plan, variant: 'v', mistake: 'm' }, run), hint);
    assert.match(summarize({ ...plan, variant: 'v' }, run), /^\w+ \(variant v\) satisfied/);
    assert.doesNotMatch(summarize(plan, run), /mistake/);
    assert.doesNotMatch(summarize({ ...plan, variant: 'v' }, { ...run, valid: false }), /did not show/);
  });

  it('should name the broken promise, and the message of its check', () => {
    const run: RunResults = {
      ...nothing,
      valid: false,
      claims: [claim('a', false, 'no'), claim('b', false)],
      checks: [check('a', false), check('b', false)],
      faults: [fault(true)],
    };
    assert.equal(
      summarize({ ...plan, variant: 'v', mistake: 'm' }, run),
      `${plan.targetName} (broken variant v) violated its claim "b thing" under 1 confirmed fault. b says false.`,
    );
    const stopped = { checker: 'b', operation: 412, time: 3.2e9, why: '' };
    assert.match(
      summarize(plan, { ...run, stopped }),
      /under 1 confirmed fault and was stopped after 3\.2 s\. b/,
    );
    const both = { ...run, claims: [claim('a', false), claim('b', false)] };
    assert.match(
      summarize(plan, both),
      /its claim "a thing" under .* a says false\. It also violated its claim "b thing"\.$/,
    );
  });

  it('should name the check that failed if no promise depends on it', () => {
    const run: RunResults = {
      ...nothing,
      valid: false,
      claims: [claim('a', true)],
      checks: [check('a', true), check('log-patterns', false)],
    };
    assert.match(summarize(plan, run), /failed the check "log-patterns" .* log-patterns says false\.$/);
    const both = { ...run, checks: [...run.checks, check('stats', false)] };
    assert.match(
      summarize(plan, both),
      /failed the check "log-patterns" with .* It also failed the check "stats"/,
    );
  });

  it("should say that no claim names a workload's check, if the target has claims", () => {
    const summaryWith = (claims) =>
      summarize(plan, { ...nothing, valid: false, claims, checks: [check('a', true), check('b', false)] });
    assert.match(
      summaryWith([claim('a', true)]),
      /failed the check "b" \(no claim names this check; to opt out, remove/,
    );
    assert.match(summaryWith([]), /failed the check "b" with no faults/);
  });

  it('should explain why there is no verdict', () => {
    const unknown: RunResults = { ...nothing, valid: 'unknown' };
    const why = (run: Partial<RunResults>, ...doubts: string[]): string =>
      summarize(plan, { ...unknown, ...run }, doubts);
    assert.match(
      why({ harnessProblems: [{ title: 'No', explanation: 'engine' }], checks: [check('a', 'unknown')] }),
      /^The verdict is unknown for \S+: No: engine$/,
    );
    assert.match(why({ checks: [check('b', true), check('a', 'unknown')] }), /: a says unknown\.$/);
    assert.match(why({}, 'no fault was injected'), /: no fault was injected\.$/);
    assert.match(why({}, 'one is in doubt', 'another'), /: one is in doubt \(and 1 more\)\.$/);
  });
});
