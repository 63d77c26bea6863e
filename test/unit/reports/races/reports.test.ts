import assert from 'node:assert/strict';
import { html } from '../../../../reports/html/report.ts';
import { terminalSummary } from '../../../../reports/index.ts';
import { junit } from '../../../../reports/junit.ts';
import { markdown } from '../../../../reports/markdown.ts';
import { originWords, planFacts } from '../../../../reports/suite/suite.ts';
import { crowdedRecord, racesRecord, sampleFinding, sampleGroup, statement } from './sample.ts';

const terminal = (record) => terminalSummary(record, { colour: false, width: 100, directory: 'store/run' });
const page = (record) => /<body>.*<\/main>/s.exec(html.render(record))[0];
const renderAll = (record) => [terminal(record), page(record), markdown.render(record), junit.render(record)];
const warning = sampleFinding({
  severity: 'warning',
  kind: 'server error',
  sentence: 'pay failed',
  statements: [],
});

describe('the reports of a search for races', () => {
  it('should list failures before warnings in the terminal, with their names, lines and commands', () => {
    assert.deepEqual(terminal(racesRecord(false, { findings: [warning, sampleFinding()] })).split('\n'), [
      'FAIL        shop: 1 failure and 1 warning',
      'Failure     races: duplicate row [payment] at src/pay.ts:12',
      '              pay and pay at once left 2 rows in `payment`; one after the other, they leave 1',
      '              Remedy: Add a unique constraint.',
      'Warning     races: server error [payment]',
      '              pay failed',
      '              Remedy: Add a unique constraint.',
      'Tried       3 pairs of 2 requests (1 independent), 7 interleavings, 5 broken connections',
      'Noise       1 column not compared: payment.created_at',
      'Report      store/run/report.html',
      'Replay      npx splitbrain replay store/run',
      'Keep        npx splitbrain keep store/run',
    ]);
  });

  it('should say what a pass has tried, and nothing of faults, clients or seeds', () => {
    for (const text of renderAll(racesRecord(true, {}))) {
      assert.match(text, /3 pairs of 2 requests \(1 independent\), 7 interleavings, 5 broken connections/);
      assert.match(text, /payment\.created\\?_at/);
      assert.doesNotMatch(text, /fault|nemesis|client|seed|latency|timeline/i);
    }
    assert.equal(originWords(planFacts(racesRecord(true, {}).plan)), 'races, commit not recorded');
  });

  it('should give a cause one entry, with its followers, their exception and its remedy', () => {
    const texts = renderAll(racesRecord(false, { findings: sampleGroup() }));
    assert.deepEqual(texts[0].split('\n').slice(0, 9), [
      'FAIL        shop: 1 failure',
      'Failure     races: duplicate row [payment] at src/pay.ts:12',
      '              pay and pay at once left 2 rows in `payment`; one after the other, they leave 1',
      '              pay threw TypeError: <i>no order</i>',
      '              Same cause: races: lost update [stats.clicks]',
      '                a click was lost',
      '              Same cause (warning): races: concurrent error [pay]',
      '                pay failed',
      '              Remedy: Add a unique constraint.',
    ]);
    const entries = [/^(?:Failure|Warning)/gm, /<article/g, /^- /gm, / name="races: /g];
    assert.deepEqual(
      texts.map((text, at) => text.match(entries[at]).length),
      [1, 1, 1, 1],
    );
    for (const text of texts.slice(1)) {
      for (const part of [
        /TypeError: \S+no order/,
        /concurrent error.*pay failed/s,
        /a click was lost.*Add a unique constraint/s,
      ])
        assert.match(text, part);
      assert.doesNotMatch(text, /<i>/);
    }
  });

  it('should offer to ignore a log although a warning about other data follows it, and show it last', () => {
    const [, clicks, cause] = sampleGroup();
    const warning = { ...clicks, severity: 'warning', ignore: undefined };
    const findings = [{ ...cause, ignore: 'payment' }, warning, { ...cause, origin: 'refund' }];
    assert.match(
      terminal(racesRecord(false, { findings })),
      /\[refund\].*\[payment\].*ignore: \['payment'\]/s,
    );
  });

  it('should offer to ignore a cause only if no request reads any of its data', () => {
    const [error, clicks, cause] = sampleGroup();
    const unread = { ...cause, ignore: 'payment' };
    for (const text of renderAll(racesRecord(false, { findings: [error, clicks, unread] })))
      assert.match(text, /Add a unique constraint.*No request reads this data.*ignore: \S+payment/s);
    for (const findings of [
      [clicks, cause],
      [{ ...clicks, ignore: undefined }, unread],
    ])
      for (const text of renderAll(racesRecord(false, { findings }))) assert.doesNotMatch(text, /ignore: /);
  });

  it('should name the tables of followers that do not fit the terminal, and list followers in the files', () => {
    const tables = Array.from({ length: 18 }, (_, at) => `t${at}`);
    const cause = { kind: 'duplicate row', origin: 'payment' };
    const followers = tables.map((table) => sampleFinding({ origin: table, table, cause }));
    const [screen, ...files] = renderAll(
      racesRecord(false, { findings: [sampleFinding({ table: 'payment' }), ...followers] }),
    );
    assert.match(screen, /Also affects `t0`, `t1`, .*`t17`\n +Remedy: Add a unique constraint/s);
    for (const text of files) assert.match(text, /same cause.*\[t0.*\[t7/is);
  });

  it('should give the line of the stale read, and otherwise that of the hold', () => {
    const [read, ...others] = sampleFinding().statements;
    const render = (isStale) => {
      const statements = [{ ...read, isStale, place: { ...others.at(-1).place, line: 11 } }, ...others];
      return renderAll(racesRecord(false, { findings: [sampleFinding({ statements })] }));
    };
    const [stale, held] = [render(true), render(undefined)];
    assert.match(stale[0], /\[payment\] at src\/pay.ts:11/);
    assert.match(stale[1], /<mark>Acted on this reply.*statement that read outdated data/s);
    assert.match(stale[2], /at src\/pay.ts:11/);
    assert.match(held[0], /\[payment\] at src\/pay.ts:12/);
    assert.match(held[1], /statement that was held/);
    assert.doesNotMatch(held[1], /outdated/);
  });

  it('should list what a pass has excused, with the rule', () => {
    const excused = [{ table: 'visits', rule: 'repeated bookkeeping', reason: 'It records each attempt.' }];
    const texts = renderAll(racesRecord(true, { excused }));
    for (const text of texts.slice(0, 3)) assert.match(text, /Excused.*visits.*repeated bookkeeping/s);
    assert.match(texts[1], /It records each attempt/);
    for (const text of renderAll(racesRecord(true, {}))) assert.doesNotMatch(text, /Excused/);
  });

  it('should list what a pass has ignored', () => {
    for (const text of renderAll(racesRecord(true, { ignored: ['visits'] })))
      assert.match(text, /ignored.*visits/is);
    assert.doesNotMatch(terminal(racesRecord(true, {})), /ignore/i);
  });

  it('should fit a screen, and say where the rest is', () => {
    for (const width of [80, 100]) {
      const lines = terminalSummary(crowdedRecord(), { colour: false, width, directory: 'run' }).split('\n');
      assert.equal(lines.length, 24);
      assert.ok(lines.every((line) => line.length <= width));
      const named = lines.filter((line) => line.includes('races: duplicate row')).length;
      const [failures, warnings] = [...lines.join().matchAll(/and (\d+) more in the report/g)];
      assert.equal(named + Number(failures[1]) + Number(warnings[1]), 30);
      assert.match(lines.join(), /200 columns not compared, listed in the report/);
    }
  });

  it('should tell a warning once, although the check has it as a note', () => {
    const record = racesRecord(true, { findings: [warning] });
    record.results.checks[0].notes = ['Warning: pay failed.'];
    record.results.notes = ['Warning: pay failed.', 'The disk is slow.'];
    assert.deepEqual(terminal(record).match(/pay failed|disk is slow/g), ['pay failed', 'disk is slow']);
  });

  it('should fail a warning in JUnit only if the search is strict', () => {
    const lax = junit.render(racesRecord(true, { findings: [warning] }));
    assert.match(lax, /failures="0".*name="races: server error \[payment\]"[^>]*>\s*<system-out>Warning: /s);
    const strict = junit.render(racesRecord(false, { findings: [warning], strict: true }));
    assert.match(strict, /name="races: server error \[payment\]"[^>]*>\s*<failure message="pay failed"/);
  });

  it('should explain a run that ended before its report, or that is incomplete or has other problems', () => {
    for (const text of renderAll(racesRecord('unknown'))) {
      assert.match(text, /The summary of the check/);
      assert.doesNotMatch(text, /Tried|[Nn]o race found/);
    }
    const doubts = [{ requests: ['pay'], sentence: 'pay never succeeded' }];
    const record = racesRecord('unknown', { doubts });
    record.results.harnessProblems = [{ title: 'The database went away', explanation: 'It was killed.' }];
    for (const text of renderAll(record)) assert.match(text, /pay never succeeded/);
    for (const text of renderAll(record)) assert.match(text, /The database went away/);
  });

  it('should never repeat a line in the terminal, also if sentences differ only where they are cut', () => {
    const listLines = (makeSentence) => {
      const doubts = Array.from({ length: 16 }, (_, at) => ({ requests: [], sentence: makeSentence(at) }));
      const lines = terminal(racesRecord('unknown', { doubts })).split('\n');
      return lines
        .map((line) => line.slice('Unknown'.length).trim())
        .filter((line) => /^(?:pay|… and)/.test(line));
    };
    assert.deepEqual(
      listLines(() => 'pay was lost'),
      ['pay was lost'],
    );
    assert.equal(listLines((at) => `pay was lost in test ${at}`).length, 16);
    const cut = listLines((at) => `pay ${'and so on '.repeat(60)}${at}`);
    assert.equal(cut.length, 2);
    assert.equal(cut[1], '… and 15 more in the report');
  });

  it('should keep the text of an application as text, and hide its credentials', () => {
    const text = '<img src=x>\u001b[2J s3cr3tCookie';
    const finding = sampleFinding({
      ...Object.fromEntries(['kind', 'origin', 'sentence', 'remedy'].map((field) => [field, `\`${text}\``])),
      requests: [text, text],
      pairs: [[text, text], [text]],
      outcomes: [{ type: 'ok' }, { type: 'failed', message: text }],
      statements: [statement(0, text, { outcome: text, event: 'held', place: { file: text, line: 1 } })],
      rows: [{ service: text, table: text, found: [{ '<img>': text }], expected: [], columns: ['<img>'] }],
    });
    const doubts = [{ requests: [text], sentence: text }];
    const record = racesRecord(false, {
      requests: [text],
      findings: [finding],
      doubts,
      noise: [text],
      notes: [text],
    });
    const credentials = {
      process: 'nemesis',
      type: 'info',
      f: 'credentials',
      value: { secret: ['s3cr3tCookie'] },
    };
    for (const shown of renderAll(record)) assert.match(shown, /s3cr3tCookie/);
    const [screen, ...files] = renderAll({ ...record, history: [credentials, ...record.history] });
    for (const shown of [screen, ...files])
      assert.ok(!shown.includes('s3cr3tCookie') && !shown.includes('\u001b'));
    for (const shown of files) assert.doesNotMatch(shown, /(?<!\\)<img/);
  });

  it('should fold unrelated statements only in a long list', () => {
    const unrelated = (length) =>
      Array.from({ length }, () => ({ ...statement(0, 'SELECT 1 FROM payment_method'), kind: 'read' }));
    const withMore = (count) => {
      const statements = [...unrelated(count), ...sampleFinding().statements];
      return page(racesRecord(false, { findings: [sampleFinding({ statements })] }));
    };
    assert.doesNotMatch(withMore(5), /<details/);
    assert.deepEqual(withMore(100).match(/<summary>.*?</g), ['<summary>A: 100 other statements<']);
  });

  it('should compare the rows of a table with a serial order, but not those of an invariant', () => {
    const render = (service) => {
      const rows = [{ service, table: 'stock', found: [{ amount: -1 }], expected: [], columns: [] }];
      return page(racesRecord(false, { findings: [sampleFinding({ rows })] }));
    };
    assert.match(render('db'), /At once.*-1.*One after the other.*no such row/);
    assert.match(render(''), /Rows that violate "stock".*-1/);
    assert.doesNotMatch(render(''), /no such row/);
  });

  it('should draw only the pairs that were tried, each with its worst state', () => {
    const pairs = [
      { requests: ['a', 'c'], state: 'passed', schedules: 1 },
      { requests: ['c', 'a'], state: 'unknown', schedules: 1 },
      { requests: ['c', 'c'], state: 'passed', schedules: 1 },
    ];
    const doubts = [{ requests: [], sentence: 'The budget ended.' }];
    const grid = /<tbody>.*<\/tbody>/s.exec(
      page(racesRecord('unknown', { requests: ['a', 'b', 'c'], pairs, doubts })),
    );
    const cells = [...grid[0].matchAll(/<td.*?<\/td>/g)].map(([cell]) => cell.replaceAll(/<.*?>/g, ''));
    assert.deepEqual(cells, ['', '', '?', '', '?', '✓']);
    assert.match(grid[0], /href="#doubt-1"/);
  });
});
