import assert from 'node:assert/strict';
import { explorationLine, explorationSummary, type ExplorationReport } from '../../../reports/index.ts';

const CALM: ExplorationReport = {
  valid: true,
  targetName: 'raft',
  jobs: 2,
  seeds: { first: 1, last: 2000 },
  runs: 2000,
  operations: 1_234_567,
  simulatedMs: 40_000_000,
  elapsedMs: 200_000,
  behaviours: 812,
  failures: {},
  unknown: 0,
  thin: 0,
  harnessFailures: 0,
  interrupted: false,
  unknownReasons: [],
  notJudged: [],
  untested: [],
  neverJudged: [],
  found: [],
};

const FOUND: ExplorationReport['found'][number] = {
  kind: 'linearizable',
  summary: 'No order of the operations explains their answers on 1 of 9 keys.',
  seed: '17',
  after: 16,
  directory: 'store/raft/20260101T000000Z-17',
  report: 'store/raft/20260101T000000Z-17/report.html',
  command: 'npx splitbrain replay store/raft/20260101T000000Z-17/repro.json',
  shrunk: {
    operations: 6,
    faults: 2,
    broken: ['n2 killed', 'n1 | n2 n3 cut both ways'],
    nodes: 3,
    tried: 345,
    tookMs: 12_300,
    finished: true,
  },
};

const BROKEN: ExplorationReport = {
  ...CALM,
  valid: false,
  variant: 'stale-vote',
  mistake: 'Votes for any candidate.',
  runs: 17,
  failures: { linearizable: 1 },
  found: [FOUND],
};

const summary = (report: ExplorationReport): string =>
  explorationSummary(report, { colour: false, width: 100 });

describe('the line of a search', () => {
  it('should say how far it has come', () => {
    const line = explorationLine(CALM, 10_000, 200);
    assert.equal(
      line,
      '2,000 runs · 666 m 40 s simulated (200 times real time) · 812 behaviours · no failure · 10.0 s left',
    );
  });

  it('should name failures and unknown runs when there are any, and no time that is not limited', () => {
    const line = explorationLine(
      { ...CALM, failures: { progress: 3, crash: 1 }, unknown: 2 },
      undefined,
      200,
    );
    assert.match(line, /failures: 3 progress, 1 crash · 2 unknown$/);
  });

  it('should keep to the width', () => {
    const line = explorationLine(CALM, undefined, 30);
    assert.ok(line.length > 20 && line.length <= 30);
    assert.ok(line.endsWith('…'));
  });
});

describe('the summary of a search', () => {
  it('should say what was searched when nothing was found', () => {
    assert.equal(
      summary(CALM),
      [
        'PASS        raft: 2,000 runs, seeds 1 to 2000, 3 m 20 s in 2 processes',
        'Searched    666 m 40 s simulated (200 times real time), 1,234,567 operations, 812 behaviours, no',
        '            failure',
      ].join('\n'),
    );
  });

  it('should say what was found, how small it is, and how to repeat it', () => {
    const text = summary(BROKEN);
    assert.match(text, /^FAIL {8}raft, variant stale-vote \(wrong on purpose\): 17 runs/);
    assert.match(summary({ ...BROKEN, mistake: undefined }), /^FAIL {8}raft, variant stale-vote: 17 runs/);
    assert.match(text, /^Found {7}linearizable in run 16, seed 17: No order/m);
    assert.match(text, /^Shrunk {6}to 6 operations, 2 faults, 3 nodes in 12\.3 s \(345 scenarios tried\)$/m);
    assert.match(text, /^Faults {6}n2 killed; n1 \| n2 n3 cut both ways$/m);
    assert.match(text, /^Report {6}store\/raft\/20260101T000000Z-17\/report\.html$/m);
    assert.ok(text.endsWith(`\nRepeat      ${FOUND.command}`));
  });

  it('should say when time was up, and nothing of shrinking when there was none', () => {
    const { shrunk = assert.fail(), ...base } = FOUND;
    const further = 'npx splitbrain shrink store/raft/1/repro.json';
    const hasty = { ...BROKEN, found: [{ ...base, further, shrunk: { ...shrunk, finished: false } }] };
    assert.match(summary(hasty), /time was up/);
    assert.ok(summary(hasty).endsWith(`\nContinue    ${further}`));
    assert.doesNotMatch(summary({ ...BROKEN, found: [base] }), /Shrunk/);
  });

  it('should describe a recipe, and call it shrunk only if it is smaller', () => {
    const recipe = { workload: 'bank', clients: 25, rate: null, seconds: 3, faults: 0 };
    const words = (more) =>
      summary({ ...BROKEN, found: [{ ...FOUND, shrunk: { ...FOUND.shrunk, recipe, ...more } }] });
    assert.match(
      words({ fails: { times: 7, of: 10 } }),
      /^Shrunk +to a recipe .* 7 of 10 runs\nRecipe +workload bank, 25/m,
    );
    assert.match(words({ unchanged: true }), /^Not shrunk +no smaller run failed/m);
  });

  it('should name a few faults that are left, and count the others', () => {
    const { shrunk = assert.fail(), ...base } = FOUND;
    const left = (...broken: readonly string[]): string =>
      summary({ ...BROKEN, found: [{ ...base, shrunk: { ...shrunk, faults: broken.length, broken } }] });
    const all = Array.from({ length: 30 }, (_, index) => `n${index + 1} killed`);
    assert.match(left(...all), /^Faults {6}n1 killed; n2 killed; n3 killed; 27 more$/m);
    assert.match(left('n1 killed'), /^Faults {6}n1 killed$/m);
    assert.doesNotMatch(left(), /^Faults/m);
  });

  it('should name what was drawn for each failure', () => {
    const found = { ...FOUND, drawn: ['50% of the rare paths are open', 'options maxBatch = 2'] };
    const line = /^Settings {4}50% of the rare paths are open; options maxBatch = 2$/gm;
    for (const length of [1, 2])
      assert.equal(summary({ ...BROKEN, found: Array(length).fill(found) }).match(line)?.length, length);
    assert.doesNotMatch(summary(BROKEN), /Drawn/);
  });

  it('should say how many reruns fail, also after a long path', () => {
    for (const folder of ['', 'node_modules/splitbrain/dist/targets/raft/']) {
      const place = `${folder}leader.js:181, in onAppendReply`;
      const certain =
        `At 0.896 s, n3 handled append-reply from n1 (${place}). ` +
        'Once this has happened, 7 of 8 reruns fail.';
      const text = summary({ ...BROKEN, found: [{ ...FOUND, certain }] });
      assert.ok(text.replaceAll(/\s+/g, ' ').includes(`Event ${certain}`), text);
    }
  });

  it('should say so when a run did not fail again', () => {
    const { shrunk: _, ...base } = FOUND;
    assert.match(
      summary({ ...BROKEN, found: [{ ...base, unrepeatable: true }] }),
      /The run did not fail when it was repeated/,
    );
    assert.doesNotMatch(summary(BROKEN), /did not fail/);
  });

  const REPEAT = 'npx splitbrain explore raft --seeds 4..4';
  const PASSED_OVER: Partial<ExplorationReport> = {
    notJudged: [
      { reason: 'no verdict within 10 s', runs: 7, seeds: ['4', '9', '12', '13', '20'] },
      { reason: 'a link stayed dead', runs: 1, seeds: ['30'] },
    ],
    repeat: REPEAT,
  };

  it('should name the seeds of runs that were not judged, each reason once, and how to repeat one', () => {
    const text = summary({ ...CALM, ...PASSED_OVER });
    assert.match(text, /^PASS/);
    assert.match(text, /^Not counted 7 runs, seeds 4, 9, 12, 13, 20 and 2 more: no verdict within 10 s$/m);
    assert.match(text, /^ {12}1 run, seed 30: a link stayed dead$/m);
    assert.ok(text.endsWith(`\nRepeat      ${REPEAT}`));
    assert.doesNotMatch(text, /^Unknown/m);
    assert.doesNotMatch(summary(CALM), /Not counted|Repeat/);
  });

  it('should say why a search is unknown, and what to do', () => {
    const lines = (more: Partial<ExplorationReport>): string =>
      summary({ ...CALM, ...PASSED_OVER, valid: 'unknown', ...more }).replaceAll(/\s+/g, ' ');
    const thin = lines({ runs: 12, thin: 7, unknown: 1 });
    assert.match(
      thin,
      /Unknown 8 of 12 runs were unknown\. Fewer faults \(--nemesis\) or a longer --time-limit/,
    );
    assert.match(
      lines({ runs: 12, thin: 1, unknown: 7 }),
      /unknown\. A lower --rate or a shorter --time-limit/,
    );
    assert.match(lines({ runs: 1, thin: 1 }), /Unknown The run was unknown\./);
    assert.match(
      lines({ neverJudged: [{ part: 'the workload kv', runs: 11, seeds: ['4', '9'] }] }),
      /Unknown No run with the workload kv passed or failed \(11 runs, seeds 4, 9 and 9 more\)\./,
    );
    assert.match(lines({ runs: 8, harnessFailures: 7 }), /Unknown The harness failed in most runs\./);
    const alone = lines({ runs: 1, harnessFailures: 1, kept: 'store/raft/1-4' });
    assert.match(alone, /Unknown The harness failed\. Kept store\/raft\/1-4 Repeat/);
  });

  it('should say how to go on where a search was interrupted, or came to nothing', () => {
    const goOn = 'npx splitbrain explore raft --seeds 13..20';
    const text = summary({ ...CALM, ...PASSED_OVER, valid: 'unknown', interrupted: true, goOn });
    assert.match(text, /^UNKNOWN {5}raft: .*, interrupted$/m);
    assert.match(text, /^Unknown {5}The search was interrupted\.$/m);
    assert.ok(text.endsWith(`\nContinue    ${goOn}`));
    assert.doesNotMatch(text, /^Repeat/m, 'one command');
    const planned = summary({
      ...CALM,
      valid: 'unknown',
      interrupted: true,
      runs: 1500,
      planned: 2000,
      goOn,
    });
    assert.match(planned, /interrupted, with 500 of 2,000 runs to go\.$/m);
    assert.match(summary({ ...CALM, valid: 'unknown', runs: 0, goOn }), /^Unknown {5}No run began/m);
  });

  it('should fit on a screen whatever was found', () => {
    const long = { ...FOUND, summary: 'word '.repeat(500), drawn: ['option '.repeat(500)] };
    const reason = { reason: long.summary, runs: 9, seeds: ['1', '2', '3', '4', '5'] };
    const notJudged = Array.from({ length: 9 }, () => reason);
    const text = summary({ ...BROKEN, found: Array.from({ length: 9 }, () => long), notJudged });
    assert.ok(text.split('\n').length <= 24, text);
    for (const found of [[long], [long, long]])
      assert.ok(summary({ ...BROKEN, found, notJudged }).split('\n').length <= 24);
    assert.match(text, /… and 6 failures of other kinds$/);
    const untested = ['the workload kv', long.summary];
    const passed = summary({
      ...CALM,
      valid: 'unknown',
      notJudged,
      neverJudged: untested.map((part) => ({ part, runs: 10, seeds: ['1', '2', '3'] })),
      repeat: `${REPEAT}${' --rate 1'.repeat(30)}`,
    });
    assert.ok(passed.split('\n').length <= 24, passed);
    assert.match(passed, /… and 45 runs for other reasons$/m);
  });

  it('should name the directory of a failure that has no report', () => {
    const { report, ...bare } = FOUND;
    assert.match(summary({ ...BROKEN, found: [FOUND] }), new RegExp(`Report +${report ?? ''}`));
    const text = summary({ ...BROKEN, found: [bare] });
    assert.match(text, new RegExp(`Kept +${FOUND.directory}$`, 'm'));
    assert.doesNotMatch(text, /report\.html/);
  });
});

describe('the gaps of a search', () => {
  it('should give the limits of a brief pass one line, and none if it has no limits', () => {
    const brief = (report) =>
      explorationSummary(report, { colour: false, width: 100, brief: true }).split('\n');
    const claims = [{ property: 'safe', runs: 9 }];
    assert.equal(brief({ ...CALM, claims }).at(-1), 'Tested      "safe"');
    const limited = brief({
      ...CALM,
      claims: [...claims, { property: 'fair', runs: 0 }],
      assertions: [{ kind: 'sometimes', name: 'a reset', runs: 0 }],
      notJudged: [{ runs: 2, seeds: ['1', '2'], reason: 'too thin' }],
    });
    assert.deepEqual(limited.slice(-2), [
      'Tested      "safe"',
      'Not covered the claim "fair"; 1 assertion; 2 unknown runs (see --verbose)',
    ]);
  });

  it('should name the pairs that a pass has not reached, and the faults that it left out', () => {
    const real = {
      runtime: 'process',
      confirmed: ['kill'],
      unconfirmed: ['hunt'],
      leftOut: ['power loss: why'],
    };
    const pairs = { tested: 1, all: 4, missed: { a: ['hunt'], b: ['kill', 'hunt'] } };
    const text = summary({ ...CALM, real, pairs });
    assert.match(
      text,
      /^Faults +kill; NOT under hunt\nLeft out +power loss: why\nNot reached 3 of 4 .*: b under kill$/m,
    );
    assert.doesNotMatch(
      summary({ ...CALM, pairs: { tested: 4, all: 4, missed: {} } }),
      /Left out|Not reached/,
    );
  });
});
