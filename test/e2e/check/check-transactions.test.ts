/**
 * `splitbrain check` of transactions: which isolation level holds, on histories as people save them. The commands run
 * in one process.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { type CliResult, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';
import { serialPlume } from '../../unit/checkers/isolation/serial-plume.ts';

/** An entry of a transaction: its process, its type and its steps in EDN. */
type Entry = readonly [process: number, type: string, steps: string];

const txn = (process: number, invoked: string, result = invoked, type = 'ok'): readonly Entry[] => [
  [process, 'invoke', invoked],
  [process, type, result],
];

const edn = (...entries: readonly Entry[]): string =>
  entries
    .map(([process, type, steps]) => `{:process ${process}, :type :${type}, :f :txn, :value ${steps}}\n`)
    .join('');

const text = (...entries: readonly Entry[]): string =>
  entries.map(([process, type, steps]) => `${process}\t:${type}\t:txn\t${steps}\n`).join('');

const log = (...entries: readonly Entry[]): string =>
  entries
    .map(
      ([process, type, steps]) =>
        `2024-03-01 12:00:00,123{GMT}\tINFO\t[worker ${process}] jepsen.util: ${process}\t:${type}\t:txn\t${steps}\n`,
    )
    .join('');

const json = (...entries: readonly Entry[]): string =>
  JSON.stringify(
    entries.map(([process, type, steps]) => {
      const value: unknown = JSON.parse(
        steps
          .replaceAll(/:(\w+)/g, '"$1"')
          .replaceAll('nil', 'null')
          .replaceAll(' ', ','),
      );
      return { process, type, f: 'txn', value };
    }),
    null,
    1,
  );

/** Two transactions that each miss what the other one appends. In `GOOD`, one of them comes first. */
const SKEW: readonly Entry[] = [
  [0, 'invoke', '[[:r :x nil] [:append :y 1]]'],
  [1, 'invoke', '[[:r :y nil] [:append :x 1]]'],
  [0, 'ok', '[[:r :x []] [:append :y 1]]'],
  [1, 'ok', '[[:r :y []] [:append :x 1]]'],
  ...txn(2, '[[:r :x nil] [:r :y nil]]', '[[:r :x [1]] [:r :y [1]]]'),
];
const GOOD = SKEW.with(3, [1, 'ok', '[[:r :y [1]] [:append :x 1]]']);

const APPEND = txn(0, '[[:append :x 1]]');
const READ = txn(1, '[[:r :x nil]]', '[[:r :x [1]]]');
const STALE = txn(1, '[[:r :x nil]]', '[[:r :x []]]');
const WRITE = txn(0, '[[:w :x 1]]');
const readOf = (value: string): readonly Entry[] => txn(1, '[[:r :x nil]]', `[[:r :x ${value}]]`);
const crashed = (steps: string): readonly Entry[] => txn(0, steps, steps, 'info');
const aborted = (steps: string): readonly Entry[] => txn(0, steps, steps, 'fail');

/** Two transactions lose an update, which leaves the weaker levels to be decided one by one. */
const LOST = [...txn(8, '[[:r :a nil] [:w :a 1]]'), ...txn(9, '[[:r :a nil] [:w :a 2]]')];
/** A reader sees a write, and misses an earlier one of the same process. */
const missing = (outcome: string): readonly Entry[] => [
  ...txn(0, '[[:w :x 1]]', '[[:w :x 1]]', outcome),
  ...txn(0, '[[:w :y 1]]'),
  ...txn(1, '[[:r :y nil] [:r :x nil]]', '[[:r :y 1] [:r :x nil]]'),
  ...txn(2, '[[:r :x nil]]', '[[:r :x 1]]'),
  ...LOST,
];

/** Two transactions write the same value, and the second one has seen a transaction that read it. */
const twice = (second: number): readonly Entry[] => [
  ...crashed('[[:w :x 1]]'),
  [3, 'invoke', `[[:r :y nil] [:w :x ${second}]]`],
  ...txn(1, '[[:r :x nil] [:w :y 1]]', '[[:r :x 1] [:w :y 1]]'),
  [3, 'ok', `[[:r :y 1] [:w :x ${second}]]`],
];

const KEYS = Array.from({ length: 1000 }, (_, key) => key);
const WIDE = txn(0, `[${KEYS.map((key) => `[:append ${key} 1]`).join(' ')}]`);
const readAll = (missed?: number): readonly Entry[] => {
  const reads = KEYS.map((key) => `[:r ${key} ${key === missed ? '[]' : '[1]'}]`);
  return txn(1, `[${KEYS.map((key) => `[:r ${key} nil]`).join(' ')}]`, `[${reads.join(' ')}]`);
};

const plume = (steps: string): string => `${steps.replaceAll(' ', '\n')}\n`;
const SETUP = 'w(1,0,0,0) w(2,0,0,0)';
const LARGE = [...serialPlume({ transactions: 3000, sessions: 10, keys: 500 })].join('');
/** A session that misses its own write. */
const FORGETFUL = plume('w(900,1,0,9000) r(900,0,0,9001)');

/** Content, arguments, exit code, and part of the output. */
type Case = readonly [content: string | Uint8Array, args: string, code: number, says?: RegExp];

const CASES: Readonly<Record<string, readonly Case[]>> = {
  'every form in which Jepsen and others save a history': [
    [
      edn(...GOOD),
      '',
      0,
      /x: strict-serializable\n {2}The history satisfies strict-serializable\.\n {2}3 tr/,
    ],
    ...[edn, text, log, json].flatMap((write): readonly Case[] => [
      [write(...GOOD), '', 0],
      [write(...SKEW), '', 1, /T1 before T2 \(rw\): T1 read x without the 1 that T2 appended/],
    ]),
    [`[${edn(...SKEW)}]`, '', 1],
    [gzipSync(edn(...SKEW)), '', 1],
    [`\uFEFF${edn(...SKEW).replaceAll('\n', '\r\n\r\n')}`, '', 1],
    ['r(1,1,0,0)\nw(1,1,1,1)\n', '', 0, /x: serializable\n/],
    ['r(1,2,0,0)\nw(1,1,1,1)\n', '', 1, /garbage-read/],
  ],
  'a question about levels': [
    [edn(...SKEW), '--consistency snapshot-isolation', 0, /G2-item rules out repeatable-read: these trans/],
    [
      edn(...SKEW),
      '--consistency serializable',
      1,
      /strongest level that holds is strong-snapshot-isolation;/,
    ],
    [edn(...SKEW), '--consistency read-committed,serializable', 1, /does not satisfy serializable\./],
    [
      edn(...SKEW),
      '--consistency serialisable',
      254,
      /unknown model or level "serialisable" \(did you mean serializable\?/,
    ],
    [edn(...SKEW), '--consistency serializable,linearizable', 254, /linearizable is not an isolation level/],
  ],
  "Elle's rarer levels, and speak of them only on request": [
    [edn(...SKEW), '--consistency causal-cerone,monotonic-view,forward-consistent-view', 0],
    [edn(...SKEW), '--consistency update-serializable', 1, /T1 read . without the 1 that T2 appended/],
    [edn(...GOOD), '--consistency PL-3U', 0, /: update-serializable\n/],
    [edn(...SKEW), '', 1, /the weakest one that does not is repeatable-read\./],
  ],
  'a large history, and decide only the requested level': [
    [LARGE + FORGETFUL, '--consistency read-committed', 0, /satisfies read-committed\.\n/],
    [
      LARGE + FORGETFUL,
      '--consistency causal',
      1,
      /not satisfy causal\.\n[^]*T1 read the initial nil from key 900/,
    ],
    [LARGE + FORGETFUL, '', 1, /strongest level that holds is read-committed/],
    [LARGE, '--consistency causal', 0],
    [LARGE, '', 0],
  ],
  'first transactions that write the initial values': [
    [plume(`${SETUP} r(1,0,1,1) w(1,5,1,1) r(1,5,2,2) r(2,0,2,2)`), '', 0],
    [plume(`${SETUP} r(1,0,1,1) w(1,5,1,1) r(1,0,2,2) w(1,6,2,2)`), '', 1, /lost-update/],
    [plume('w(1,0,0,0) w(2,0,3,3) r(2,0,1,1) w(1,5,1,1) r(1,5,2,2)'), '--init 0', 0],
    [plume('w(1,5,1,1) w(1,0,0,0) r(1,0,1,2)'), '', 0],
    [edn(...txn(2, '[[:w :x 0]]'), ...readOf('0'), ...WRITE, ...readOf('1')), '--init 0', 0],
    [edn(...txn(2, '[[:w :x 0]]'), ...WRITE, ...readOf('0')), '--init 0', 1],
    // It may have taken effect after the other write.
    [edn([2, 'invoke', '[[:w :x 0]]'], ...WRITE, [2, 'ok', '[[:w :x 0]]'], ...readOf('0')), '--init 0', 0],
  ],
  "Plume's text alike, with or without options that change the entries": ['', '--ignore ping'].flatMap(
    (args): readonly Case[] => [
      [plume('w(1,1,0,-1) r(2,7,0,-1) r(1,1,1,1)'), args, 1, /G1a:[^]* 2–3 +r 1 → 1\n.* 0– +w 1 1, r 2\n/],
      ['w(-1, 4294967297, 0, 0)\r\n\r\n  r(-1,4294967297,1,1)', args, 0],
      [plume('w(1,4294967297,0,0) r(1,1,1,1)'), args, 1, /garbage-read/],
      [plume('w(1,9007199254740993,0,0) r(1,9007199254740992,1,1)'), args, 1, /garbage-read/],
      [plume('w(1,1,0,0) r(1,0,4294967296,1)'), args, 0, /renumbered/],
      [plume('w(1,1,4294967296,0) r(1,0,4294967296,1)'), args, 1],
      [plume('w(1,1,0,9007199254740992) r(1,1,1,9007199254740993)'), args, 0],
      [plume('w(1,1,0,7) r(1,1,1,2) w(2,1,0,7)'), args, 0],
      [plume('w(1,1,0,7) r(1,1,0,2) w(2,1,0,7)'), args, 254, /x:3: transaction 7 began on line 1/],
      [plume('w(1,1,0,0) r(1,1,1,1)x'), args, 254, /x:2: expected r\(key/],
    ],
  ),
  'a question about anomalies': [
    [edn(...SKEW), '--anomalies G1,lost-update', 0, /free of G1,lost-update/],
    [edn(...SKEW), '--anomalies G2', 1, /The history has G2-item\./],
    [edn(...SKEW), '--anomalies G3', 254, /unknown anomaly "G3"/],
    [edn(...SKEW), '--anomalies G2 --consistency serializable', 254, /cannot be combined with --consistency/],
  ],
  'transactions that abort, crash or see the past': [
    [
      edn(...aborted('[[:append :x 1]]'), ...READ),
      '',
      1,
      /G1a:\n {4}T1 read 1 from x, which T2 appended, but/,
    ],
    [edn(...crashed('[[:append :x 1]]'), ...READ), '', 2, /No write is known to have succeeded/],
    [edn(...APPEND, ...STALE), '', 1, /T2 before T1 \(realtime\): T2 had returned before T1 was invoked/],
    [edn(...APPEND, ...STALE), '--consistency serializable', 0],
    [edn(...missing('ok')), '--consistency causal', 1],
    [edn(...missing('info')), '--consistency causal', 0],
  ],
  'histories in which there is nothing to judge': [
    [edn(...APPEND, ...READ), '', 0],
    [
      edn(...txn(0, '[]'), ...txn(1, '[]')),
      '',
      2,
      /no transaction read anything, so there is nothing to check/,
    ],
    [edn(...STALE, ...STALE), '', 2, /no transaction depends on another one/],
    [edn(...crashed('[[:append :x 1]]')), '--anomalies G1a', 2, /no transaction committed/],
    [edn(...APPEND, ...READ), '--anomalies G1a', 0],
  ],
  'values that were written twice': [
    [edn(...APPEND, ...APPEND, ...readOf('[1 1]')), '', 0],
    [edn(...APPEND, ...APPEND, ...readOf('[1]')), '', 1, /T1 read 1 from x\n.*several writes fit some reads/],
    [
      edn(...APPEND, ...readOf('[1 1]')),
      '',
      1,
      /T1 read a list from x with 1 more often than it was appended/,
    ],
    [edn(...twice(1)), '', 0],
    [
      edn(...WRITE, ...WRITE, ...txn(2, '[[:w :x 2]]'), ...readOf('1')),
      '--anomalies G2',
      2,
      /operations 0 and 2 wrote the same value to x/,
    ],
    [edn(...twice(2)), '', 0],
  ],
  'registers that begin with a value': [
    [edn(...readOf('0'), ...WRITE, ...readOf('1')), '', 1, /T1 read 0 from x, which no .*\n/],
    [edn(...readOf('0'), ...WRITE), '', 1, /Note: registers were assumed to start as nil; .* --init 0/],
    [edn(...readOf('0'), ...WRITE, ...readOf('1')), '--init 0', 0],
  ],
  'assumptions about registers': [
    [edn(...WRITE, ...txn(2, '[[:w :x 2]]'), ...readOf('1')), '--consistency serializable', 0],
    [
      edn(...WRITE, ...txn(2, '[[:w :x 2]]'), ...readOf('1')),
      '--consistency serializable --linearizable-keys',
      1,
      /cyclic-versions/,
    ],
    [edn(...WRITE, ...readOf('1')), '--transaction-order 1,2', 0],
    [edn(...WRITE, ...readOf('1')), '--transaction-order 1,3', 254, /there is no transaction 3/],
  ],
  'long transactions, of which it shows what matters': [
    [edn(...WIDE, ...readAll()), '', 0],
    [edn(...WIDE, ...readAll(7)), '', 1, /\n {2}T1 .* r 0 → \[1\], r 7 → \[\], … 998 more\n/],
  ],
  'keys with names that all objects have': [
    [edn(...GOOD).replaceAll(':x', ':constructor'), '--model multi-list', 0],
    [edn(...SKEW).replaceAll(':x', ':__proto__'), '--model multi-list', 1],
    [edn(...readOf('nil'), ...WRITE).replaceAll(':x', ':constructor'), '--model multi-register', 0],
    [edn(...WRITE, ...readOf('nil')).replaceAll(':x', ':constructor'), '--model multi-register', 1],
  ],
  "a model's refusal, and name the operation": [
    [edn(...GOOD, ...WRITE), '--model multi-list', 254, /x: operation 6: txn takes a list/],
    [edn(...GOOD, ...crashed('[[:w :x 1]]')), '--model multi-list', 254, /x: operation 6: txn takes a list/],
    [edn(...GOOD, ...WRITE), '--model multi-list --consistency sequential', 254, /x: operation 6: txn takes/],
  ],
  'options for single operations, or say what to do instead': [
    [edn(...GOOD), '--model multi-list', 0, /: linearizable\n/],
    [edn(...SKEW), '--model multi-list', 1],
    [edn(...GOOD), '--algorithm wgl', 254, /transactions need a model here: --model multi-list/],
    [
      edn(...GOOD),
      '--consistency sequential --wfr-keys',
      254,
      /--wfr-keys has no effect .*, only with isolation/,
    ],
    [
      edn(...APPEND, [1, 'invoke', '5'], [1, 'ok', '5']),
      '',
      254,
      /operation 3 \(txn 5\) is not a transaction/,
    ],
  ],
};

describe('splitbrain check of transactions', () => {
  const directory = temporaryDirectory();
  const all = Object.values(CASES).flat();
  let results: readonly CliResult[] = [];
  before(async () => {
    const lines = all.map(([content, args], place) => {
      mkdirSync(join(directory.path, String(place)));
      const path = join(directory.path, String(place), 'x');
      writeFileSync(path, content);
      return ['check', path, ...args.split(' ').filter((arg) => arg !== '')];
    });
    results = await runCommandLines(lines);
  });
  after(() => directory.remove());

  for (const [title, cases] of Object.entries(CASES)) {
    it(`should take ${title}`, () => {
      for (const given of cases) {
        const [content, args, code, says = /./] = given;
        const { stdout = '', stderr = '', ...result } = results[all.indexOf(given)] ?? {};
        const output = `${stdout}${stderr}`;
        assert.equal(result.code, code, `${String(content).slice(0, 1000)}${args}\n${output}`);
        assert.match(output, says, args);
        assert.ok(output.split('\n').every((line) => line.length < 1000));
      }
    });
  }

  it('should check several files, and print JSON', async () => {
    const [good, bad] = [join(directory.path, 'good.edn'), join(directory.path, 'bad.edn')];
    writeFileSync(good, edn(...GOOD));
    writeFileSync(bad, edn(...SKEW));
    const [lines, data] = await runCommandLines([
      ['check', good, bad],
      ['check', good, bad, '--json'],
    ]);
    assert.equal(lines?.code, 1);
    assert.match(
      lines?.stdout ?? '',
      /^strict-serializable {6}\S+good\.edn .*\nNOT strict-serializable {2}\S+bad\.edn .* G2-item\n2 files: 1 strict-/,
    );
    const [first, second] = (data?.stdout ?? '')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { valid: unknown; result: Record<string, unknown> });
    assert.deepEqual([first?.valid, second?.valid], [true, false]);
    assert.deepEqual(first?.result['strongest'], ['strict-serializable']);
    assert.deepEqual(second?.result['strongest'], ['strong-snapshot-isolation']);
  });
});
