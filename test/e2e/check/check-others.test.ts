/**
 * `splitbrain check` on histories that other programs and people wrote. Next to each wrong one stands the same history
 * in a correct form, or in Jepsen's spelling.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../../harness/base/json.ts';
import { type CliResult, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';

/** The text of a file, further arguments, the exit code, and the expected output. */
type Case = readonly [text: string, args: string, code: number, says?: RegExp];

/** Lines of JSON with the spaces that Python writes. */
const json = (...entries: readonly Json[]): string =>
  entries.map((entry) => `${JSON.stringify(entry, null, 1).replaceAll(/\n\s*/g, ' ')}\n`).join('');
const edn = (...entries: readonly string[]): string => entries.map((entry) => `{${entry}}\n`).join('');

type More = Readonly<Record<string, Json>>;
/** A client's operation: an entry for its invocation and one for its success. */
const done = (process: Json, f: string, value: Json, result: Json = value, more: More = {}): Json[] => [
  { process, type: 'invoke', f, value, ...more },
  { process, type: 'ok', f, value: result, ...more },
];
const timed = (entries: readonly Json[], times: readonly Json[]): Json[] =>
  entries.map((entry, place) => ({ ...(entry as More), time: times[place] }));
const indexed = (entries: readonly Json[], indices: readonly number[]): Json[] =>
  entries.map((entry, place) => ({ index: indices[place], ...(entry as More) }));

const WRITE_READ = [...done('a', 'write', 1), ...done('b', 'read', null, 1)];
const TWICE = [...done(0, 'write', 1), ...done(0, 'write', 2)];
/** A write, and a read that began earlier but was recorded only at its end. */
const LATE = [...done(1, 'write', 1), ...done(2, 'read', null, 0)];
const DATES = [
  '2026-01-02T10:00:00.002Z',
  '2026-01-02T10:00:00.004Z',
  '2026-01-02 10:00:00,001',
  '2026-01-02T12:00:00.003+02:00',
];
/** The same two registers as Jepsen's tuples, and as plain values where a read names no key. */
const tuples = (asked: string, read: string): string =>
  edn(
    ':process 0 :type :invoke :f :write :value [0 1]',
    ':process 0 :type :ok :f :write :value [0 1]',
    ':process 0 :type :invoke :f :write :value [1 5]',
    ':process 0 :type :ok :f :write :value [1 5]',
    `:process 1 :type :invoke :f :read :value ${asked}`,
    `:process 1 :type :ok :f :read :value ${read}`,
  );
/** Has the field order and the spaces of our recorder, but is from another program. */
const OURS = [...done(0, 'read', null), ...done(0, 'write', 1), ...done(0, 'read', null, 1)]
  .map((entry, index) => `${JSON.stringify({ index, time: index, ...(entry as More) })}\n`)
  .join('');
/** Writes and a read of one register, each value beside the name of its client. */
const BY_A = done(0, 'write', ['a', 1]);
const BY_B = done(1, 'write', ['b', 2]);
const READ_BY_A = done(0, 'read', ['a', null], ['a', 1]);
const queue = (...drains: readonly Json[]): string =>
  json(...done(0, 'enqueue', 1), ...done(0, 'enqueue', 2), ...done(0, 'enqueue', 3), ...drains);
const transactions = (read: Json): string =>
  json(...done(0, 'write', [['w', 1, 1]]), ...done(1, 'read', [['r', 1, null]], [['r', 1, read]]));

const CASES: Readonly<Record<string, readonly Case[]>> = {
  'clients by name, who are named again': [
    [json(...WRITE_READ), '--model register', 0, /process 0 is "a", process 1 is "b"/],
    [
      json(...done('a', 'write', 1), ...done('b', 'read', null, 7)),
      '--model register',
      1,
      /process 1 is "b"/,
    ],
    [
      json(...WRITE_READ, { process: 'b', type: 'ok', f: 'read' }),
      '--model register',
      254,
      /:5: process "b" completes/,
    ],
  ],
  'a name, a text and a number that might be one process': [
    [
      json(...done('x', 'write', 1), ...done('0', 'write', 2), ...done(0, 'read', null, 2)),
      '--model register',
      0,
    ],
    [
      json(...done('x', 'write', 1), ...done('0', 'write', 2), ...done(0, 'read', null, 1)),
      '--model register',
      1,
    ],
  ],
  'threads for processes, whose numbers are too large': [
    [
      json(...done(140234234234112, 'write', 1), ...done(140234234234368, 'read', null, 1)),
      '--model register',
      0,
    ],
    [
      json(...done(140234234234112, 'write', 1), ...done(140234234234368, 'read', null, 2)),
      '--model register',
      1,
      /process 1 is 140234234234368/,
    ],
  ],
  'a nemesis by another name, which invokes nothing': [
    [
      json(...WRITE_READ, { process: 'chaos', type: 'info', f: 'kill' }),
      '--model register',
      0,
      /"chaos" has an info entry without an invocation/,
    ],
    [
      json(...WRITE_READ, { process: 'chaos', type: 'ok', f: 'kill' }),
      '--model register',
      254,
      /process "chaos" completes kill/,
    ],
  ],
  'fields as Go names them, and keywords as Python keeps them': [
    [
      '{"Process":0,"Type":"invoke","F":"write","Value":1}\n{"Process":0,"Type":"ok","F":"write","Value":1}\n' +
        '{"Process":0,"Type":"invoke","F":"read"}\n{"Process":0,"Type":"ok","F":"read","Value":1}\n',
      '--model register',
      0,
    ],
    [
      '{"Process":0,"Type":"invoke","F":"read"}\n{"Process":0,"Type":"ok","F":"read","Value":1}\n',
      '--model register',
      1,
    ],
    [
      '{":process":0,":type":":invoke",":f":":read"}\n{":process":0,":type":":ok",":f":":read",":value":1}\n',
      '--model register',
      1,
    ],
  ],
  'processes and times with a fraction of nothing': [
    [
      '{"process": 1.0, "type": "invoke", "f": "write", "value": 2.0, "time": 0.0}\n' +
        '{"process": 1.0, "type": "ok", "f": "write", "value": 2, "time": 0.5}\n' +
        json(...timed(done(1, 'read', null, 2), [1, 1.5])),
      '--model register',
      0,
      /times were read as seconds/,
    ],
    [
      '{"process": 1.5, "type": "invoke", "f": "write", "value": 2.0}\n',
      '--model register',
      254,
      /:1: field "process": .*got 1\.5/,
    ],
  ],
  'nanoseconds since 1970, of which no digit is lost': [
    [
      timedLines('1589367458073308289', '1589367458073308290', '1589367458073308291', '1589367458073308292'),
      '--consistency staleness --max-staleness 1ms',
      0,
    ],
    [
      timedLines('1589367458073308289', '1589367458073308290', 'soon', '1589367458073308292'),
      '--consistency staleness',
      254,
      /:3: field "time": expected nanoseconds .*got "soon"/,
    ],
  ],
  'dates for times': [
    [json(...timed(LATE, DATES)), '--model register --init 0 --order time', 0],
    [
      json(...timed(LATE, [...DATES.slice(0, 2), '2026-01-02T10:00:00.005Z', '2026-01-02T10:00:00.006Z'])),
      '--model register --init 0 --order time',
      1,
    ],
  ],
  'entries written when operations were over': [
    [
      json(...timed(LATE, [15, 26, 7, 25])),
      '--model register --init 0',
      1,
      /overlapping timestamps .*\(first on line 3\).*--order time/,
    ],
    [json(...timed(LATE, [15, 26, 7, 25])), '--model register --init 0 --order time', 0],
    [json(...timed(LATE, [15, 26, 27, 28])), '--model register --init 0 --order time', 1],
  ],
  'an order by times that are missing, or of different clocks': [
    [json(...LATE), '--model register --order time', 254, /:1: field "time": expected a timestamp, which/],
    [json(...timed(LATE, [1, 2, 3])), '--model register --order time', 254, /:4: field "time"/],
    [
      json(...timed(LATE, [1, 2, ...DATES.slice(0, 2)])),
      '--model register --order time',
      254,
      /field "time": .* all in one unit/,
    ],
  ],
  'an order by a coarse clock, where operations of one moment may overlap': [
    [
      json(
        ...timed(
          [...done(0, 'write', 1), ...done(0, 'write', 2), ...done(1, 'read', null)],
          [0, 5, 5, 9, 5, 6],
        ),
      ),
      '--model register --order time',
      0,
    ],
    [
      json(
        ...timed(
          [...done(0, 'write', 1), ...done(0, 'write', 2), ...done(1, 'read', null)],
          [0, 5, 5, 9, 6, 7],
        ),
      ),
      '--model register --order time',
      1,
    ],
    [
      json(...timed([...TWICE, ...done(1, 'read', null), ...done(1, 'read', null)], Array<Json>(8).fill(5))),
      '--model register --order time',
      2,
      /times are too coarse/,
    ],
  ],
  'times in milliseconds, which would make reads look fresh': [
    [
      json(
        ...timed(
          [...TWICE, ...done(1, 'read', null, 1)],
          [0, 1, 5, 6, 15, 16].map((s) => 17e11 + 1000 * s),
        ),
      ),
      '--consistency staleness --max-staleness 50ms',
      1,
      /times were read as milliseconds since 1970/,
    ],
    [
      json(...timed([...TWICE, ...done(1, 'read', null, 1)], [0, 100, 5000, 5100, 15000, 15100])),
      '--consistency staleness --max-staleness 50ms',
      2,
      /times were read as nanoseconds, so the history lasts only 15100 ns/,
    ],
  ],
  'entries sorted by something else than their indices': [
    [
      json(
        ...indexed(
          [...done(0, 'write', 1), ...done(0, 'write', 2), ...done(1, 'read', null, 1)],
          [0, 1, 4, 5, 2, 3],
        ),
      ),
      '--model register',
      0,
    ],
    [
      json(
        ...indexed(
          [...done(0, 'write', 1), ...done(0, 'write', 2), ...done(1, 'read', null, 1)],
          [0, 1, 2, 3, 4, 5],
        ),
      ),
      '--model register',
      1,
    ],
    [
      json(...indexed([...TWICE, ...done(1, 'read', null, 1)], [0, 2, 12, 14, 4, 6])),
      '--model register',
      0,
      /sorted by their indices, though some indices are missing/,
    ],
    [json(...indexed([...TWICE, ...done(1, 'read', null, 1)], [0, 2, 4, 6, 12, 14])), '--model register', 1],
  ],
  'indices that number operations': [
    [json(...indexed(WRITE_READ, [7, 7, 8, 8])), '--model register', 0],
    [
      json(...indexed([...WRITE_READ, ...done('b', 'read', null, 2)], [7, 7, 8, 8, 9, 9])),
      '--model register',
      1,
    ],
  ],
  'two histories in one file': [
    [
      json(...indexed([...done(0, 'write', 1), ...done(0, 'read', null)], [0, 1, 0, 1])),
      '--model register',
      1,
      /index 0 is repeated on line 3; if the file contains several/,
    ],
  ],
  'the fields of our own files in any order, cut out of a longer history': [
    [
      '{"index":28,"time":5,"process":0,"type":"invoke","f":"write","value":7}\n' +
        '{"index":29,"time":9,"process":0,"type":"info","f":"write","value":7,"node":3}\n' +
        '{"index":30,"time":10,"process":0,"type":"invoke","f":"read","value":null}\n',
      '--model register',
      2,
    ],
    [
      '{"index":28,"time":5,"type":"ok","process":0,"f":"write","value":7}\n',
      '--model register',
      254,
      /:1: process 0 completes write.*an excerpt, remove the completions/,
    ],
  ],
  'tuples that a read gives away': [
    [tuples('[0 nil]', '[0 1]'), '--model register', 0, /values were read as \[key, value\].*--key field/],
    [tuples('[0 nil]', '[0 5]'), '--model register', 1],
    [tuples('[0 nil]', '[0 1]'), '--model register --key field', 1],
    [tuples('[0 nil]', '[0 1]'), '--model register --only-key 0', 0],
  ],
  'an answer about another key than was asked for': [
    [
      json(...done(0, 'read', [0, null], [1, 5]), ...done(0, 'write', [1, 5])),
      '--model register',
      254,
      /operation 1 has a different key than its invocation; .* --key field/,
    ],
    [tuples('[0 nil]', '[1 5]'), '--model register', 254, /:6: field "value": .*\[1,5\]/],
    [tuples('[0 nil]', '[1 5]'), '--model register --key tuple', 254, /:6: field "value": .*\[1,5\]/],
    [tuples('[0 nil]', '[0 1]'), '--model register --key tuple', 0],
  ],
  'values beside the names of clients, which are no keys': [
    [json(...BY_A, ...BY_B, ...READ_BY_A), '--model register', 1, /every value is a pair/],
    [json(...BY_B, ...BY_A, ...READ_BY_A), '--model register', 0],
  ],
  'pairs that may be tuples': [
    [
      tuples('nil', '[0 1]'),
      '--model register',
      1,
      /every value is a pair; if they are \[key, value\], add --key tuple/,
    ],
    [tuples('nil', '[1 5]'), '--model register', 0],
  ],
  'pairs that a compare-and-set takes, which are no tuples': [
    [json(...done(0, 'cas', [0, 1]), ...done(1, 'read', null, 1)), '--model cas-register --init 0', 0],
    [json(...done(0, 'cas', [0, 1]), ...done(1, 'read', null, 0)), '--model cas-register --init 0', 1],
  ],
  'a list that is read before or after its first append': [
    [json(...done(0, 'read', null, [7]), ...done(0, 'append', 1)), '--model kv', 1, /add --init/],
    [json(...done(0, 'append', 1), ...done(0, 'read', null, [1, 1])), '--model kv', 1, /^(?!.*--init)/s],
    [json(...done(0, 'append', 1), ...done(0, 'read', null, [1])), '--model kv', 0],
  ],
  'registers that began with something': [
    [
      json(...done(0, 'read', null, 0), ...done(0, 'write', 1)),
      '--model register',
      1,
      /operation 0 found 0 before any operation had written it; .* add --init 0/,
    ],
    [json(...done(0, 'read', null, 0), ...done(0, 'write', 1)), '--model register --init 0', 0],
    [
      json(...done(0, 'get', null, '', { key: 'a' }), ...done(0, 'get', null, '', { key: 'b' })),
      '--model kv',
      1,
      /add --init '""'/,
    ],
    [
      json(...done(0, 'get', null, '', { key: 'a' }), ...done(0, 'put', 'x', 'x', { key: 'b' })),
      '--model kv --init ""',
      0,
    ],
    [
      json(...done(0, 'put', '', '', { key: 'a' }), ...done(0, 'get', null, '', { key: 'a' })),
      '--model kv --init ""',
      2,
      /all are missing or empty/,
    ],
    [json(...done(0, 'read', null, 0), ...done(0, 'write', 1)), '--consistency sessions', 1, /add --init 0/],
  ],
  'reads of nil in a file that is laid out as ours are': [
    [OURS, '--model register --init 0', 1, /reads of nil .* add --nil-reads unknown/],
    [OURS, '--model register --init 0 --nil-reads unknown', 0, /Skipped: read \(1\)/],
    [OURS, '--model register --init 0 --format jepsen-json', 0, /Knossos's rule/],
  ],
  'answers that are not in the field for values': [
    [
      json(
        ...done(0, 'write', 1),
        { process: 1, type: 'invoke', f: 'read' },
        { process: 1, type: 'ok', f: 'read' },
      ),
      '--model register',
      1,
      /every read found nil; .* --field output=/,
    ],
    [
      json(...WRITE_READ, { process: 1, type: 'invoke', f: 'read' }, { process: 1, type: 'ok', f: 'read' }),
      '--model register',
      1,
      /some reads succeeded without a value/,
    ],
    [json(...WRITE_READ), '--model register', 0],
  ],
  'texts for numbers': [
    [
      json(...done(0, 'write', 1), ...done(1, 'read', null, '1')),
      '--model register',
      1,
      /the number 1 was written, and the string "1" was read/,
    ],
    [json(...done(0, 'write', '1'), ...done(1, 'read', null, '1')), '--model register', 0],
  ],
  'a first state as the file has it': [
    [
      edn(':process 0 :type :invoke :f :read', ':process 0 :type :ok :f :read :value :a'),
      '--model register --init :a',
      0,
    ],
    [
      edn(':process 0 :type :invoke :f :read', ':process 0 :type :ok :f :read :value #{1 2}'),
      '--model register --init #{2,1}',
      0,
    ],
    [
      edn(':process 0 :type :invoke :f :read', ':process 0 :type :ok :f :read :value #{1 2}'),
      '--model register --init #{2,3}',
      1,
    ],
    [json(...done(0, 'read', null, ':a')), '--model register --init :a', 0],
    [json(...done(0, 'read', null), ...done(0, 'write', 1)), '--model register --init nil', 0],
    [
      edn(':process 0 :type :invoke :f :read :key :a', ':process 0 :type :ok :f :read :value 1'),
      '--model register --init 1 --only-key :a',
      0,
    ],
  ],
  'sets and maps, in whatever order they are printed': [
    [
      edn(
        ':process 0 :type :invoke :f :write :value {:a #{1 2} :b 1}',
        ':process 0 :type :ok :f :write',
        ':process 0 :type :invoke :f :read',
        ':process 0 :type :ok :f :read :value {:b 1 :a #{2 1}}',
      ),
      '--model register',
      0,
    ],
    [
      edn(
        ':process 0 :type :invoke :f :write :value {:a #{1 2} :b 1}',
        ':process 0 :type :ok :f :write',
        ':process 0 :type :invoke :f :read',
        ':process 0 :type :ok :f :read :value {:b 1 :a #{2 3}}',
      ),
      '--model register',
      1,
    ],
  ],
  'transactions that are called reads and writes': [
    [transactions(1), '--model multi-register', 0],
    [transactions(2), '--model multi-register', 1],
    [transactions(1), '--model register', 1, /values are transactions; use --model multi-register/],
  ],
  'queues that are drained at the end': [
    [queue(...done(0, 'drain', null, [1, 2, 3])), '--model fifo-queue', 0],
    [
      queue(...done(0, 'drain', null, [1, 3, 2])),
      '--model fifo-queue',
      1,
      /drains \(1\) were read as dequeues/,
    ],
    [queue(...done(0, 'drain', null, [1, 2])), '--model fifo-queue', 1],
    [
      queue(
        { process: 0, type: 'invoke', f: 'drain' },
        { process: 1, type: 'invoke', f: 'drain' },
        { process: 1, type: 'ok', f: 'drain', value: [2] },
        { process: 0, type: 'ok', f: 'drain', value: [1, 3] },
      ),
      '--model fifo-queue',
      2,
      /during the drain at operation 6, so the order of its elements could not be checked/,
    ],
    [
      queue({ process: 0, type: 'invoke', f: 'drain' }, { process: 0, type: 'info', f: 'drain' }),
      '--model fifo-queue',
      254,
      /operation 6 is a drain without a result/,
    ],
  ],
  'times that are no measure, since there are none': [
    [json(...WRITE_READ), '--consistency staleness --max-staleness 5ms', 254, /the entries have no times/],
    [json(...WRITE_READ), '--consistency staleness', 0],
  ],
  'nothing that was answered': [
    [
      json({ process: 0, type: 'invoke', f: 'write', value: 1 }),
      '--model register',
      2,
      /No write is known to have succeeded/,
    ],
    [json({ process: 0, type: 'invoke', f: 'write', value: 1 }), '--consistency sessions', 2],
    [json(...done(0, 'write', 1)), '--model register', 2, /There were no responses to check/],
    [json(...WRITE_READ), '--model register', 0],
  ],
  'a last line that its writer did not finish': [
    [
      json(...WRITE_READ, ...done('b', 'read', null, 1)).slice(0, -9),
      '--model register',
      0,
      /line 6 is incomplete/,
    ],
    [
      edn(
        ':process 0 :type :invoke :f :read',
        ':process 0 :type :ok :f :read :value 1',
        ':process 0 :type :invoke :f :read',
      ).slice(0, -9),
      '--model register --init 1',
      0,
      /line 3 is incomplete/,
    ],
  ],
};

/** Those four entries with these times. */
function timedLines(...times: readonly string[]): string {
  return json(...timed(WRITE_READ, times)).replaceAll(/"(\d{19})"/g, '$1');
}

describe('splitbrain check on histories of others', function () {
  const directory = temporaryDirectory();
  let results: readonly CliResult[] = [];
  const all = Object.values(CASES).flat();
  before(async () => {
    const lines = all.map(([text, args], place) => {
      const path = join(directory.path, `${place}.${text.startsWith('{:') ? 'edn' : 'json'}`);
      writeFileSync(path, text);
      return ['check', path, ...args.split(' ').map((word) => (word === '""' ? '' : word))];
    });
    results = await runCommandLines(lines);
  });
  after(() => directory.remove());

  for (const [title, cases] of Object.entries(CASES)) {
    it(`should understand ${title}`, () => {
      for (const given of cases) {
        const [text, args, code, says = /./] = given;
        const { stdout, stderr, ...result } = results[all.indexOf(given)] ?? {
          code: null,
          stdout: '',
          stderr: '',
        };
        assert.equal(result.code, code, `${text}${args}\n${stdout}${stderr}`);
        assert.match(`${stdout}${stderr}`, says, args);
      }
    });
  }
});
