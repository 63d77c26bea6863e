/** Long numbers, decimals and printed times keep every digit, from the file to the verdict. */
import assert from 'node:assert/strict';
import { readPredicate } from '../../../../../checkers/isolation/versions/predicate.ts';
import { parseCheckOptions } from '../../../../../harness/cli/check/options.ts';
import { parseHistory } from '../../history/parse.ts';
import { checkText, verdict } from './check-text.ts';

type Call = readonly [f: string, argument: string, result?: string];

const events =
  (line: (type: string, f: string, value: string, index: number) => string) => (calls: readonly Call[]) =>
    calls
      .map(
        ([f, argument, result = argument], at) =>
          `${line('invoke', f, argument, 2 * at)}\n${line('ok', f, result, 2 * at + 1)}\n`,
      )
      .join('');
const edn = (value: string): string => value.replace('null', 'nil').replaceAll(':', ' ');
const FORMATS = {
  jsonl: events(
    (type, f, value, at) =>
      `{"index":${at},"time":${at},"process":0,"type":"${type}","f":"${f}","value":${value}}`,
  ),
  // The escape leaves the entry to the complete reader.
  json: events(
    (type, f, value) => `{"process":0,"type":"${type}","f":"${f}","value":${value},"node":"\\u006e"}`,
  ),
  edn: events((type, f, value) => `{:process 0 :type :${type} :f :${f} :value ${edn(value)}}`),
  text: events((type, f, value) => `0\t:${type}\t:${f}\t${edn(value)}`),
  csv: (calls) =>
    `process,type,f,value\n${events((type, f, value) => `0,${type},${f},"${value.replaceAll('"', '""')}"`)(calls)}`,
};

/** Asserts that the calls pass with the right result and fail with the wrong one, in every format. */
async function tellApart(options: object, calls: (result: string) => Call[], right: string, wrong: string) {
  for (const format of Object.values(FORMATS))
    for (const result of [right, wrong]) {
      const text = format(calls(result));
      assert.equal(await verdict(text, options), result === right, text);
    }
}

/** Two amounts, their sum, and a slightly smaller value. */
const SUMS = [
  ['1000000000000000000', '5', '1000000000000000005', '1000000000000000000'],
  ['9007199254740991', '2', '9007199254740993', '9007199254740992'],
  ['18446744073709551617', '18446744073709551617', '36893488147419103234', '36893488147419103233'],
  ['0.1', '0.20', '0.3', '0.29'],
  ['1.000000000000000001', '1e-18', '1.0000000000000000020', '1.000000000000000001'],
  ['70000000000000.01', '0.02', '70000000000000.03', '70000000000000.02'],
];

describe('numbers in histories', () => {
  for (const [a, b, sum, less] of SUMS) {
    it(`should add ${a} and ${b} exactly`, async () => {
      for (const options of [{ checker: 'counter' }, { model: 'counter' }]) {
        await tellApart(
          options,
          (read) => [
            ['add', a],
            ['add', b],
            ['read', 'null', read],
          ],
          sum,
          less,
        );
        await tellApart(
          { ...options, init: sum },
          (read) => [
            ['add', `-${b}`],
            ['read', 'null', read],
          ],
          a,
          sum,
        );
      }
      const transfer = (read: string): Call[] => [
        ['read', 'null', `[${a},${b}]`],
        ['transfer', `{"from":1,"to":0,"amount":${b}}`],
        ['read', 'null', `[${read},0]`],
      ];
      const total = parseCheckOptions({ checker: 'bank', total: sum, timeout: '1m' });
      for (const options of [{ checker: 'bank' }, total, { model: 'bank', init: `[${a},${b}]` }])
        await tellApart(options, transfer, sum, less);
    });

    it(`should tell ${sum} from ${less}`, async () => {
      for (const [model, put, get] of [
        ['register', 'write', 'read'],
        ['priority-queue', 'insert', 'poll'],
      ])
        await tellApart(
          { model },
          (got) => [
            [put, less],
            [put, sum],
            [get, 'null', got],
          ],
          sum,
          less,
        );
      const locks = (token: string): Call[] => [
        ['acquire', 'null', less],
        ['release', 'null'],
        ['acquire', 'null', token],
      ];
      await tellApart({ model: 'fenced-lock' }, locks, sum, less);
    });
  }

  it('should have exact remainders in predicates', () => {
    const { matches } = readPredicate(['mod', 10, 0]);
    assert.deepEqual([1.790000000123457e18, '1790000000123456780', '1790000000123456781'].map(matches), [
      true,
      true,
      false,
    ]);
  });

  it('should not take floating point for a lost update', async () => {
    const sums = FORMATS.json([
      ['add', '0.1'],
      ['add', '0.2'],
      ['read', 'null', `${0.1 + 0.2}`],
    ]);
    for (const options of [{ checker: 'counter' }, { model: 'counter' }])
      await assert.rejects(verdict(sums, options), /exact sum 0.3 .*floating point/);
    const bank = (rest: number) =>
      FORMATS.json([
        ['read', 'null', '[0.1,0.2]'],
        ['read', 'null', `[${0.1 + 0.2},${rest}]`],
      ]);
    assert.match((await checkText(bank(0), { checker: 'bank' })).summary, /rounding: no problems found/);
    assert.equal(await verdict(bank(1e-9), { checker: 'bank' }), false);
  });

  it('should be the same in a cell and in a list', async () => {
    const long = ['1790000000123456000', '1790000000123456789'];
    const cells = [
      ...long,
      '1.50',
      '7.00',
      '-0.10',
      '1e-07',
      '1.0E10',
      '1e5',
      '007',
      '+5',
      `1${'0'.repeat(21)}`,
    ];
    const set = (cell: string, list: string) =>
      verdict(
        FORMATS.csv([
          ['add', cell],
          ['read', '', list],
        ]),
        { checker: 'set' },
      );
    for (const cell of cells) {
      for (const list of [`[${cell}]`, `#{${cell}}`]) assert.equal(await set(cell, list), true, list);
      assert.equal(await set(cell, `[${cell}1]`), false, cell);
    }
    for (const id of long) assert.equal(await set(id, `["${id}"]`), true);
  });
});

describe('times in histories', () => {
  const gaps = (text: string): number[] =>
    parseHistory(text, 'h').history.map(({ time }, _, [first]) => time - first.time);
  const table = (start: string, end: string): string => `client,op,start,end\n1,read,${start},${end}\n`;

  it('should keep nine decimals of seconds', () => {
    const nanos = [0, 1, 123_456_699, 123_456_700, 123_456_701, 999_999_999];
    for (const whole of [0, 20_000_000, 1_790_000_000]) {
      const times = nanos.map((part) => `${whole}.${String(part).padStart(9, '0')}`);
      const reads: Call[] = Array(3).fill(['read', 'null']);
      for (const text of [
        events((type, f, _, at) => `{"process":0,"type":"${type}","f":"${f}","time":${times[at]}}`)(reads),
        events((type, f, _, at) => `{:process 0 :type :${type} :f :${f} :time ${times[at]}M}`)(reads),
        [4, 0, 2].map((at) => table(times[at], times[at + 1])).join(''),
      ])
        assert.deepEqual(gaps(text), nanos, text);
    }
    assert.throws(() => gaps(table('1.5', '1790000000.123456789')), /h:2: field "end"/);
  });

  it('should be read as PostgreSQL, Go and Java print them', () => {
    const dates = {
      '2026-03-01 10:00:00.12+00': 120e6,
      '2026-03-01 02:00:01-08': 1e9,
      '2026-03-01 15:30:00.000001+05:30': 1e3,
      '2026-03-01 10:00:00.000000007 +0000 UTC': 7,
      '2026-03-01 11:00:00.5 +0100 CET m=+0.000012345': 5e8,
      '2026-03-01 13:00:02 +0300 +03': 2e9,
      '2026/03/01 10:00:00.000002': 2e3,
      '2026-03-01T10:01Z': 60e9,
      '2026-03-01T11:00:00.001+01:00[Europe/Paris]': 1e6,
      'Sun Mar 01 10:00:03 UTC 2026': 3e9,
    };
    for (const [date, nanos] of Object.entries(dates)) {
      assert.deepEqual(gaps(table('2026-03-01T10:00:00Z', date)), [0, nanos], date);
      assert.deepEqual(gaps(`start,end,client,op\n${date},${date},1,read\n`), [0, 0], date);
    }
  });

  it('should be refused in two zones without offsets', () => {
    assert.deepEqual(gaps(table('2026-03-29 01:59:58 CET', '2026-03-29 01:59:59 CET')), [0, 1e9]);
    assert.throws(() => gaps(table('2026-03-29 01:59:59 CET', '2026-03-29 03:00:00 CEST')), /h:2: .*offsets/);
  });
});
