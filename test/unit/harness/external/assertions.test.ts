import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertions } from '../../../../checkers/standard/assertions.ts';
import { logPatterns } from '../../../../checkers/standard/log-patterns.ts';
import { CoverageTally, findReachedAssertions } from '../../../../harness/explore/coverage/tally.ts';
import { AssertionFile } from '../../../../harness/external/assertions/file.ts';
import { OutputLog } from '../../../../harness/external/output-log.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { until } from '../../../support/until.ts';
import { formatAssertion, listBroken } from '../../../fixtures/external/sdk-lines.ts';

function logLines(...lines: string[]) {
  const log = new OutputLog('', 'n1');
  log.output(lines.join('\n'));
  return log.entries;
}

const check = (checker, ...lines) => checker.check([], { logs: { n1: logLines(...lines) }, timeoutMs: 1e6 });
const listUnreached = (...runs: string[][]) =>
  runs
    .reduce(
      (tally, lines) =>
        tally.add({ valid: true, asserted: findReachedAssertions({ n1: logLines(...lines) }) }),
      new CoverageTally(),
    )
    .countAssertions([])
    .filter(({ runs: count }) => count === 0)
    .map(({ kind, name, at }) => `${kind} ${name} ${at}`);

describe("the lines of Antithesis's SDKs", () => {
  const UNREACHABLE = { assert_type: 'reachability', must_hit: false };
  const kinds = { Always: {}, AlwaysOrUnreachable: { must_hit: false }, Unreachable: UNREACHABLE };
  for (const [name, fields] of Object.entries(kinds)) {
    it(`should fail a broken ${name}, with its line and details`, async () => {
      const { valid, problems } = await check(
        assertions,
        formatAssertion({ ...fields, details: { term: 4 } }),
      );
      assert.deepEqual(
        [valid, problems[0].sentence, problems[0].explanation],
        [
          false,
          'n1 violated its invariant "ordered" at raft/log.go:7.',
          'Its condition was false, with {"term":4}.',
        ],
      );
    });

    it(`should not fail for an ${name} that the program only lists`, async () => {
      const lines = [
        formatAssertion({ ...fields, hit: false }),
        formatAssertion({ message: 'other', condition: true }),
      ];
      const { valid, summary } = await check(assertions, ...lines);
      assert.deepEqual([valid, summary], [true, '1 invariant held.']);
    });
  }

  for (const type of ['sometimes', 'reachability'])
    it(`should list an assertion of the type ${type} until a run reaches it`, () => {
      const listed = formatAssertion({ assert_type: type, hit: false });
      assert.deepEqual(listUnreached([listed], []), ['sometimes ordered raft/log.go:7']);
      assert.deepEqual(
        listUnreached([listed], [formatAssertion({ assert_type: type, condition: true })]),
        [],
      );
    });

  it('should list an always that never ran, unless it need not run', () => {
    assert.deepEqual(listUnreached([formatAssertion({ hit: false })]), ['always ordered raft/log.go:7']);
    assert.deepEqual(listUnreached([formatAssertion({ hit: false, must_hit: false })]), []);
  });

  it('should not take the name of a listed assertion for a failure in the log', async () => {
    const message = 'a client assertion failed';
    const line = formatAssertion({ assert_type: 'sometimes', message });
    assert.equal((await check(logPatterns(), line)).valid, true);
    assert.equal((await check(logPatterns(), message)).valid, false);
  });

  const HELD = formatAssertion({ condition: true });
  const header = (name: string): string => JSON.stringify({ antithesis_sdk: { language: { name } } });

  it('should not pass with a record that cannot be read, and keep a violation beside it', async () => {
    for (const line of [formatAssertion({ assert_type: 'eventually' }), HELD.slice(0, 40)]) {
      const { valid, summary } = await check(assertions, HELD, line);
      assert.deepEqual(
        [valid, /n1 wrote an assertion record that cannot be read/.test(summary)],
        ['unknown', true],
      );
      assert.equal(assertions.applies([], { n1: logLines(line) }), true);
      assert.equal((await check(assertions, line + formatAssertion())).valid, false);
    }
  });

  it('should drop the other lines of an SDK, and keep the output around a record', () => {
    assert.deepEqual(logLines('{"antithesis_sdk":{}}', '{"antithesis_guidance":{}}'), []);
    assert.deepEqual(
      logLines(`loading…${formatAssertion()}`).map(({ event, text }) => text ?? event),
      ['always', 'loading…'],
    );
  });

  it('should read a condition as the language of the SDK does', async () => {
    const conditions = [1, 0, null, 'no', '', [0], [], {}, undefined];
    const [yes, no, open] = [true, false, 'unknown'];
    const expected = {
      Python: [yes, no, no, yes, no, yes, no, no, open],
      JavaScript: [yes, no, no, yes, no, yes, yes, yes, no],
      Bash: [yes, no, no, open, open, open, open, open, open],
    };
    for (const [language, verdicts] of Object.entries(expected)) {
      const checks = conditions.map((condition) =>
        check(assertions, header(language), formatAssertion({ condition })),
      );
      assert.deepEqual(
        (await Promise.all(checks)).map(({ valid }) => valid),
        verdicts,
        language,
      );
    }
  });

  it('should read each record of a line', async () => {
    const event = '{"elected":{"text":"}{"}}';
    for (const [condition, valid] of [
      [true, true],
      [false, false],
    ]) {
      const record = formatAssertion({ condition, message: 'a } and a "{"' });
      for (const line of [HELD + record, record + HELD, event + record + event])
        assert.equal((await check(assertions, line)).valid, valid, line);
    }
  });

  it('should name no line if the SDK has only a placeholder', () => {
    assert.equal(logLines(formatAssertion({ location: { file: 'file', begin_line: 0 } }))[0].at, undefined);
  });

  it("should read Python's spaces, a missing location, and a line behind zero bytes", () => {
    const spaced = formatAssertion({ message: 'a' }).replaceAll('":', '": ');
    const lines = [spaced, formatAssertion({ message: 'b', location: null }), `\0\0${formatAssertion()}`];
    assert.deepEqual(listBroken(logLines(...lines)), ['a', 'b', 'ordered']);
  });

  it('should read details with numbers that JSON lacks', () => {
    const line = formatAssertion({ details: { rates: [1], text: 'a, inf]' } }).replace(
      '[1]',
      '[NaN, -Infinity,inf]',
    );
    assert.deepEqual(logLines(line)[0].details, { rates: ['NaN', '-Infinity', 'inf'], text: 'a, inf]' });
  });

  it('should log a repeated line once for each process, without passwords', () => {
    const log = new OutputLog('', 'n1');
    const line = formatAssertion({ details: { password: 'hunter2' } });
    log.output(`${line}\n${line}`);
    log.started();
    log.output(line);
    assert.deepEqual(listBroken(log.entries), ['ordered', 'ordered']);
    assert.doesNotMatch(JSON.stringify(log.entries), /hunter2/);
  });

  it('should make a log incomplete if its file cannot be read', async () => {
    const log = new OutputLog('', 'n1');
    log.assertions.follow(() => [formatAssertion()], false);
    await log.assertions.read(false);
    log.requireWhole();
    assert.equal(typeof log.entries[0].since, 'number');
    log.assertions.follow(() => Promise.reject(new Error('gone')), false);
    await log.assertions.read(true);
    assert.throws(() => log.requireWhole(), /is incomplete: gone/);
  });
});

describe('the file of an SDK', () => {
  const [first, second] = ['first', 'second'].map((message) => formatAssertion({ message }));
  let directory, file;
  beforeEach(() => {
    directory = temporaryDirectory();
    file = new AssertionFile(join(directory.path, 'sdk.jsonl'));
  });
  afterEach(() => directory.remove());

  it('should give each whole line once, and then the unfinished one', () => {
    assert.deepEqual(file.take(false), []);
    writeFileSync(file.path, `{"antithesis_guidance":{}}\n${first}\n${second.slice(0, 30)}`);
    assert.deepEqual(file.take(false), [first, second.slice(0, 30)]);
    appendFileSync(file.path, `${second.slice(30)}\n`);
    assert.deepEqual([file.take(false), file.take(false)], [[second, ''], []]);
  });

  it('should begin again after an exit, and after another process has emptied it', () => {
    writeFileSync(file.path, `${first}\n`);
    assert.deepEqual([file.take(true), existsSync(file.path)], [[first, ''], false]);
    for (const lines of [[second, first], [second], [first, second]]) {
      writeFileSync(file.path, `${lines.join('\n')}\n`);
      assert.deepEqual(file.take(false), [...lines, '']);
    }
  });

  it('should read a line of any length', () => {
    const long = formatAssertion({ details: { text: 'é'.repeat(2e6) } });
    writeFileSync(file.path, `${first}\n${long}\n${second}\n`);
    assert.deepEqual(file.take(false), [first, long, second, '']);
  });

  it('should read a last record without its line break, and not pass what is left of a record', async () => {
    const held = formatAssertion({ condition: true });
    const endings = [
      [held, true],
      ['{"elected":{}}\n\n', true],
      [first, false],
      [first.slice(0, 9), 'unknown'],
      [first.slice(0, -1), 'unknown'],
      ['{"antithesis_guidance":{"max', 'unknown'],
      [`${first.slice(9)}\n`, 'unknown'],
    ];
    for (const [ending, valid] of endings) {
      // Errors do not count before a node is ready, but assertions do.
      const log = new OutputLog('', 'n1', () => false);
      writeFileSync(file.path, `${held}\n${ending}`);
      log.assertions.follow((hasExited) => file.take(hasExited), false);
      await log.assertions.read(true);
      assert.equal((await assertions.check([], { logs: { n1: log.entries } })).valid, valid, ending);
    }
  });

  it('should wait for the rest of a record while the program runs', async () => {
    const log = new OutputLog('', 'n1');
    const polls = [[first.slice(0, 40)], [first, '']];
    log.assertions.follow(() => polls.shift() ?? []);
    await until(() => log.entries.length > 0);
    await log.assertions.read(true);
    assert.deepEqual(
      log.entries.map(({ event }) => event),
      ['always'],
    );
  });

  it('should leave anything but a file alone', () => {
    mkdirSync(file.path);
    assert.deepEqual([file.take(true), existsSync(file.path)], [[], true]);
  });
});
