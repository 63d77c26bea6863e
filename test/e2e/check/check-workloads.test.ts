/**
 * `splitbrain check --checker`: the checkers for Jepsen's workloads, on histories as people save them. The commands run
 * in one process.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CliResult, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';

/** An operation in EDN: what its invocation has after the type, and what its completion has. */
const edn = (f: string, argument: string, result = argument, type = 'ok'): string =>
  `{:process 0, :type :invoke, :f ${f}, :value ${argument}}\n{:process 0, :type :${type}, :f ${f}, :value ${result}}\n`;

const GOOD = edn(':add', '1') + edn(':add', '2') + edn(':read', 'nil', '#{2 1}');
const BAD = edn(':add', '1') + edn(':add', '2') + edn(':read', 'nil', '#{2}');
const KEYED =
  edn(':add', '[:a 1]') +
  edn(':add', '[:b 2]') +
  edn(':read', '[:a nil]', '[:a #{1}]') +
  edn(':read', '[:b nil]', '[:b #{}]');
const QUEUE = edn(':enqueue', '1') + edn(':enqueue', '2') + edn(':dequeue', 'nil', '1');
const BANK = edn(':read', 'nil', '{0 60, 1 50}') + edn(':read', 'nil', '{0 55, 1 55}');
const CREDIT = edn(':read', 'nil', '{:a 60, :b -5}');
const FORK = edn(':read', '[[:r 0 nil] [:r 1 nil]]', '[[:r 0 1] [:r 1 nil]]');
const REVERSED = edn(':write', '1') + edn(':write', '2') + edn(':read', 'nil', '[2 1]');
const HITS = edn(':incr', '2') + edn(':get', 'nil', '2') + edn(':ping', 'nil');
const NAMES = '--rename incr=add,get=read --ignore ping';
const STALE = edn(':add', '1') + edn(':read', 'nil', '[]') + edn(':read', 'nil', '[1]');

/** Content, arguments, exit code, and part of the output. */
const CASES: Readonly<Record<string, readonly (readonly [string, string, number, RegExp?])[]>> = {
  'sets in EDN': [
    [GOOD, '--checker set', 0, /x\.edn: valid\n {2}2 elements, 1 read: no problems found\./],
    [
      BAD,
      '--checker set',
      1,
      /x\.edn: NOT valid\n[^]*\n\nElement 1 was lost\. The add at operation 0 proved/,
    ],
    [BAD, '--checker set-full', 1],
    [edn(':add', '1'), '--checker set-full', 2, /unknown\n {2}There were no elements to check\./],
    [STALE, '--checker set-full', 0],
    [STALE, '--checker set-full --max-staleness 0', 1, /Element 1 was overdue/],
    [STALE, '--checker set-full --max-staleness 5ms', 254, /the entries have no times/],
  ],
  'independent keys': [
    [KEYED, '--checker set-full', 1, /Of 2 keys, 1 not valid: "b"\.[^]*Key "b": Element 2 was lost/],
    [KEYED, '--checker set-full --key tuple --only-key :a', 0],
    [KEYED, '--checker set-full --only-key :b', 1],
  ],
  'counters that begin with something': [
    [
      edn(':read', 'nil', '5') + edn(':add', '-1') + edn(':read', 'nil', '4'),
      '--checker counter',
      1,
      /Read of 5 was imp/,
    ],
    [
      edn(':read', 'nil', '5') + edn(':add', '-1') + edn(':read', 'nil', '4'),
      '--checker counter --init 5',
      0,
    ],
    [edn(':read', 'nil', '5'), '--checker counter --init five', 254, /--init: expected a number/],
  ],
  'queues with and without a drain': [
    [QUEUE, '--checker total-queue', 2, /1 element did not come out/],
    [QUEUE + edn(':drain', 'nil', '[]'), '--checker total-queue', 1, /Element 2 was lost/],
    [QUEUE + edn(':drain', 'nil', '[2]'), '--checker total-queue', 0],
  ],
  'queues that deliver again': [
    [QUEUE + edn(':drain', 'nil', '[1 2]'), '--checker total-queue', 1, /allow it with --at-least-once/],
    [QUEUE + edn(':drain', 'nil', '[1 2]'), '--checker total-queue --at-least-once', 0],
    [QUEUE + edn(':drain', 'nil', '[1]'), '--checker total-queue --at-least-once', 1, /Element 2 was lost/],
    [
      GOOD,
      '--checker set --at-least-once',
      254,
      /no effect with --checker set, only with --checker total-queue/,
    ],
  ],
  'functions with other names': [
    [
      HITS,
      '--checker counter',
      2,
      /could change the verdict: incr \(1\), get \(1\), ping \(1\)\..*--rename incr=/,
    ],
    [
      HITS,
      '--checker counter --rename incr=add --rename :get=:read',
      2,
      /could change the verdict: ping \(1\)\./,
    ],
    [HITS, `--checker counter ${NAMES}`, 0, /\n {2}Checked: 1 reads?\. Skipped: ping \(1\)\.\n/],
    [
      HITS,
      `--checker counter ${NAMES} --json`,
      0,
      /"examined":\{"judged":1,.*"f":"ping","count":1,"matters":false/,
    ],
    [HITS, `--checker counter ${NAMES} --init 5`, 1],
    [HITS, `--model counter ${NAMES}`, 0, /Skipped: ping \(1\)/],
    [HITS, '--model counter', 254, /does not support.*--rename/],
    [HITS, '--consistency sessions', 2, /Note: --rename incr=<name>/],
    // This check runs in a thread.
    [HITS, `--model counter --consistency sequential ${NAMES}`, 0, /Skipped: ping \(1\)/],
    [GOOD.replaceAll(':add', ':broadcast'), '--model set', 0],
    [BAD.replaceAll(':add', ':broadcast'), '--model set', 1],
  ],
  'names that are wrong': [
    [HITS, '--checker counter --rename incr', 254, /--rename: "incr" is not a pair of names/],
    [HITS, '--checker counter --rename incr=', 254, /--rename: "incr=" is not a pair of names/],
    [HITS, '--checker counter --rename incr=add,incr=read', 254, /incr cannot become both add and read/],
    [
      HITS,
      '--checker counter --rename add=incr',
      254,
      /no operation is called "add"; the history has incr, get, ping/,
    ],
    [HITS, '--checker counter --rename incr=add --ignore incr', 254, /--ignore names incr too/],
    [HITS, '--checker counter --ignore ,', 254, /--ignore: expected names of functions/],
  ],
  'unique ids': [
    [edn(':generate', 'nil', '"a"') + edn(':generate', 'nil', '"b"'), '--checker unique-ids', 0],
    [edn(':generate', 'nil', '"a"') + edn(':generate', 'nil', '"a"'), '--checker unique-ids', 1],
  ],
  'banks with a given total, and with credit': [
    [BANK, '--checker bank', 0],
    [BANK, '--checker bank --total 100', 1, /Total of 110 instead of 100/],
    [CREDIT, '--checker bank', 1, /Negative balance of account b/],
    [CREDIT, '--checker bank --negative-balances --total 55', 0],
  ],
  'long forks': [
    [FORK + FORK, '--checker long-fork --group 2', 0],
    [FORK + edn(':read', '[[:r 1 nil] [:r 0 nil]]', '[[:r 1 1] [:r 0 nil]]'), '--checker long-fork', 1],
    [FORK, '--checker long-fork --group 3', 2, /has 2 keys instead of 3/],
  ],
  'reversed reads': [
    [REVERSED, '--checker causal-reverse', 1, /Write 2 was visible before write 1/],
    [REVERSED, '--checker causal-reverse --unordered', 0],
  ],
  'lost and stale values, with and without siblings': [
    [edn(':write', '1') + edn(':read', 'nil'), '--checker durability', 1, /Value 1 was lost/],
    [edn(':write', '1') + edn(':read', 'nil', '1'), '--checker durability', 0],
    [edn(':write', '[[:a 1]]') + edn(':read', 'nil', '[[:a 1]]'), '--checker durability', 0],
    [edn(':write', '1'), '--checker durability', 2, /There were no acknowledged writes/],
    [edn(':write', '1', '[]') + edn(':read', 'nil', '[1]'), '--checker durability --siblings', 0],
    [edn(':write', '1', '[]') + edn(':read', 'nil', '[]'), '--checker durability --siblings', 1],
  ],
  'transactions whose writes must last, whatever they are called': [':txn :txn', ':write :read'].flatMap(
    (names) => {
      const [write, read] = names.split(' ');
      const lists = (found: string): string =>
        edn(write, '[[:append :x 1] [:append :x 2]]') + edn(read, '[[:r :x nil]]', `[[:r :x ${found}]]`);
      const register = (found: string): string =>
        edn(write, '[[:w :x 1]]') + edn(read, '[[:r :x nil]]', `[[:r :x ${found}]]`);
      return [
        [lists('[1 2]'), '--checker durability', 0, /Checked: 2 acknowledged writes/],
        [lists('[1]'), '--checker durability', 1, /The append of 2 to x was lost/],
        [register('1'), '--checker durability', 0],
        [register('nil'), '--checker durability', 1, /was lost/],
        [edn(write, '[[:w :x 1]]'), '--checker durability', 2, /End the test with a read/],
      ] as const;
    },
  ),
  'hints at mistakes in the file': [
    [
      edn(':add', '1') + edn(':read', 'nil', '["1"]'),
      '--checker set',
      1,
      /the number 1 was written, and the string "1"/,
    ],
    [GOOD, '--checker bank', 254, /operation 5: expected a read to return balances by account, got #\{2,1\}/],
    [GOOD, '--checker unique-ids', 2, /could change the verdict: add \(2\), read \(1\)\./],
  ],
  'options that do not belong together': [
    [GOOD, '--checker set --model set', 254, /--checker set cannot be combined with --model/],
    [
      GOOD,
      '--checker set --consistency linearizable',
      254,
      /cannot be combined with --consistency; remove one of them/,
    ],
    [
      GOOD,
      '--checker set --total 5',
      254,
      /--total has no effect with --checker set, only with --checker bank/,
    ],
    [GOOD, '--checker bank --total much', 254, /--total: "much" is not a number; expected the sum/],
    [GOOD, '--checker sets', 254, /unknown checker "sets".*expected one of set, set-full/s],
  ],
};

describe('splitbrain check --checker', () => {
  const directory = temporaryDirectory();
  const all = Object.values(CASES).flat();
  let results: readonly CliResult[] = [];
  before(async () => {
    const lines = all.map(([text, args], place) => {
      mkdirSync(join(directory.path, String(place)));
      const path = join(directory.path, String(place), 'x.edn');
      writeFileSync(path, text);
      return ['check', path, ...args.split(' ')];
    });
    results = await runCommandLines(lines);
  });
  after(() => directory.remove());

  for (const [title, cases] of Object.entries(CASES)) {
    it(`should take ${title}`, () => {
      for (const given of cases) {
        const [text, args, code, says = /./] = given;
        const { stdout = '', stderr = '', ...result } = results[all.indexOf(given)] ?? {};
        assert.equal(result.code, code, `${text}${args}\n${stdout}${stderr}`);
        assert.match(`${stdout}${stderr}`, says, args);
      }
    });
  }

  it('should check several files and a run, and print JSON', async () => {
    const run = join(directory.path, 'run');
    mkdirSync(run);
    writeFileSync(join(run, 'test.json'), '{}');
    const entry = (index: number, type: string, f: string, value: unknown): string =>
      `${JSON.stringify({ index, time: index, process: 0, type, f, value })}\n`;
    const added = entry(0, 'invoke', 'add', 1) + entry(1, 'ok', 'add', 1);
    writeFileSync(
      join(run, 'history.jsonl'),
      added + entry(2, 'invoke', 'read', null) + entry(3, 'ok', 'read', [1]),
    );
    const bad = join(directory.path, 'bad.edn');
    writeFileSync(bad, BAD);
    const [text, json] = await runCommandLines([
      ['check', run, bad, '--checker', 'set'],
      ['check', run, bad, '--checker', 'set', '--json'],
    ]);
    assert.equal(text?.code, 1);
    assert.match(
      text?.stdout ?? '',
      /^valid {6}\S+run .*\nNOT valid {2}\S+bad\.edn .*1 lost\.\n2 files: 1 valid, 1 failed\n$/,
    );
    const [first, second] = (json?.stdout ?? '')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    assert.deepEqual(
      [first?.['checker'], first?.['valid'], second?.['valid'], second?.['consistency']],
      ['set', true, false, undefined],
    );
    const { details } = second['result'] as { details: Record<string, unknown> };
    assert.deepEqual([details['lost'], details['values']], [1, { lost: [1] }]);
  });

  it('should list the checkers in its help', async () => {
    const { stdout } = await splitbrain(['check', '--help-all']);
    assert.match(stdout, /Checkers for workloads, for --checker:\n {2}set {13}every final read shows/);
  });
});
