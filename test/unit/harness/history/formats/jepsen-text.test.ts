/**
 * Operations that Jepsen printed, in files and on consoles of old and new versions, among other lines.
 */
import assert from 'node:assert/strict';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { parseHistory } from '../parse.ts';
import { refusal } from '../samples.ts';

const TEXT = `0	:invoke	:write	1
1	:invoke	:cas	[1 3]
0	:ok	:write	1
:nemesis	:info	:start	:majority
1	:info	:cas	[1 3]	:timeout
`;

type Brief = readonly [
  process: Operation['process'],
  type: string,
  f: string,
  value: unknown,
  error?: unknown,
];

const OPERATIONS: readonly Brief[] = [
  [0, 'invoke', 'write', 1],
  [1, 'invoke', 'cas', [1, 3]],
  [0, 'ok', 'write', 1],
  ['nemesis', 'info', 'start', 'majority'],
  [1, 'info', 'cas', [1, 3], 'timeout'],
];

function read(text: string): Brief[] {
  return parseHistory(text, 'h').history.map(({ process, type, f, value, error }) => {
    return error === undefined ? [process, type, f, value] : [process, type, f, value, error];
  });
}

/** The lines, each with this prefix. */
function logged(before: string, text = TEXT): string {
  return text.replaceAll(/^(?=.)/gm, before);
}

const TIME = '2026-01-02 10:11:12,345';
const MAP = `{:concurrency 5,
 :nemesis
 #object[jepsen.nemesis$noop 0x1a2b "jepsen.nemesis$noop@1a2b"],
 :time-limit 60}
`;
const TRACE = `WARN [${TIME}] jepsen worker 2 - jepsen.generator.interpreter Error opening client
java.net.ConnectException: Connection refused
	at jepsen.util$timeout.invoke(util.clj:589)
	... 29 common frames omitted
`;

/** A printed text, and the number of its lines without an operation. */
const printed: Readonly<Record<string, readonly [text: string, others: number]>> = {
  'history.txt': [TEXT, 0],
  'columns of blanks': [TEXT.replaceAll('\t', '   '), 0],
  'a vector for each operation': [TEXT.replaceAll(/^.+$/gm, '[$&]'), 0],
  'the console of 2014': [logged('INFO  jepsen.util - ').replaceAll('\t', ' '), 0],
  'the console since 2017': [logged(`INFO [${TIME}] jepsen worker 0 - jepsen.util `), 0],
  'the console since 2026': [logged(`INFO [${TIME}] jepsen worker 0 - jepsen.print `), 0],
  'jepsen.log': [logged(`${TIME}{GMT}	INFO	[jepsen worker 0] jepsen.util: `), 0],
  'a log with relative times': [
    logged(`${TIME}{GMT}	INFO	[jepsen worker 0] jepsen.util: [ 2327886777 ] `),
    0,
  ],
  'a log of another logger': [logged(`INFO [${TIME}] my.harness - `), 0],
  'a whole log': [
    `INFO [${TIME}] jepsen test runner - jepsen.core Running test:\n${MAP}${TRACE}` +
      `INFO [${TIME}] jepsen node n1 - jepsen.util Waiting for 3 :nodes\n` +
      `${logged(`INFO [${TIME}] jepsen worker 0 - jepsen.util `)}${TRACE}Everything looks good!\n`,
    15,
  ],
  'a report of Knossos': [
    `Not linearizable. Linearizable prefix was:\n${TEXT.replace(/^1.*timeout$/m, '')}
Followed by inconsistent operation:
1	:info	:cas	[1 3]	:timeout

World with fixed history:
0	:invoke	:write	1
`,
    4,
  ],
  'a log with a report of Knossos': [
    `${logged('INFO  jepsen.util - ')}Not linearizable. Linearizable prefix was:\n${TEXT}`,
    6,
  ],
};

describe("Jepsen's text", () => {
  for (const [title, [text, others]] of Object.entries(printed)) {
    it(`should be read from ${title}`, () => {
      assert.deepEqual(read(text), OPERATIONS);
      const note = `skipped lines without an operation: ${others}`;
      assert.equal(parseHistory(text, 'h').notes.includes(note), others > 0, note);
    });
  }

  it('should take any text for an error', () => {
    const errors: readonly (readonly [printed: string, error: unknown])[] = [
      ['Connection refused', 'Connection refused'],
      ['indeterminate: ', 'indeterminate:'],
      ['[:no-client "Connection to n3:5432 refused."]', ['no-client', 'Connection to n3:5432 refused.']],
      ['sql: (SELECT "a', 'sql: (SELECT "a'],
      ['timed out\njava.lang.RuntimeException: timed out\n\tat a.b$c.invoke(d.clj:1)', 'timed out'],
    ];
    for (const [text, error] of errors) {
      const operations = read(
        `0	:invoke	:write	1\n0	:info	:write	1	${text}\n1	:invoke	:read	nil\n`,
      );
      assert.deepEqual(operations[1], [0, 'info', 'write', 1, error]);
      assert.equal(operations.length, 3);
    }
  });

  it('should take the value from the invocation where only an error is printed', () => {
    for (const error of [':timed-out', 'Connection refused', '(unbalanced']) {
      const [, completion] = read(`0 :invoke :write 1\n0 :info :write ${error}\n`);
      assert.deepEqual(completion, [0, 'info', 'write', 1, error.replace(':', '')]);
    }
  });

  /** A malformed line that replaces the third one, and the error. */
  const damaged: readonly [title: string, line: string, message: RegExp][] = [
    ['no value', '0	:ok	:write', /^h:3: expected ".*process :type :function value", got/],
    ['no process', ':ok	:write	1', /^h:3: expected ".*process :type :function value", got/],
    ['an unknown type', '0	:okay	:write	1', /^h:3: field "type": .* got "okay"$/],
    ['no keyword for a type', '0	ok	:write	1', /^h:3: expected ".*process :type :function value", got/],
    ['an open bracket', '0	:ok	:write	[1', /^h:3: field "value": expected a closing \]/],
    ['two values', '0	:ok	:write	1 2', /^h:3: expected a value and an optional error, got 1 2$/],
    ['two operations', '0	:ok	:write	1	1	:ok	:cas	[1 3]', /^h:3: expected one operation per line/],
  ];
  for (const [title, line, message] of damaged) {
    it(`should be refused for a line with ${title}, and accepted with the right one`, () => {
      for (const before of ['', 'INFO  jepsen.util - ']) {
        const right = logged(before);
        const third = `${before}0	:ok	:write	1`;
        assert.ok(right.includes(third));
        assert.match(refusal(right.replace(third, before + line)), message);
        assert.equal(refusal(right), 'accepted');
      }
    });
  }

  it('should come with a note where a value may be cut off, and not where it is whole', () => {
    const notesOf = (text: string): string => parseHistory(text, 'h').notes.join();
    const cut = '0	:invoke	:read	nil\n0	:ok	:read	1';
    assert.match(notesOf(cut), /line 2 does not end with a newline: .* its value may be incomplete/);
    for (const whole of [`${cut}\n`, cut.replace(/1$/, '[1]'), cut.replace(/1$/, 'nil')]) {
      assert.doesNotMatch(notesOf(whole), /end with a newline/);
    }
  });

  it('should come with a note where a console goes on with another test, and not where it ends', () => {
    const one = `${logged('INFO  jepsen.util - ')}INFO  jepsen.core - Run complete, writing\n`;
    assert.doesNotMatch(parseHistory(one, 'h').notes.join(), /check each separately/);
    const next = 'INFO  jepsen.util - 7	:invoke	:read	nil\n';
    assert.match(
      parseHistory(one + next, 'h').notes.join(),
      /after the end of a test; .* check each separately/,
    );
  });

  it('should be refused where an operation among others has lost its logger', () => {
    const log = logged('INFO  jepsen.util - ');
    assert.match(refusal(log.replace(/\n.*0/, '\n0')), /^h:3: expected a logger before the operation/);
    assert.equal(refusal(log), 'accepted');
  });
});
