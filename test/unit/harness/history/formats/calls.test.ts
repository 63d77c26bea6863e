/** Records of whole calls, and other names for fields: what they become, and when the user must choose. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { ReadOptions } from '../../../../../harness/history/formats/read.ts';
import { parseHistory } from '../parse.ts';
import { pairCalls, precedes } from '../../../../../harness/history/operation.ts';
import { Processes } from '../../../../../harness/history/processes.ts';
import { refusal } from '../samples.ts';

const lines = (...entries: object[]): string => entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');
/** Calls of one client, one after another. */
const serial = (...calls: object[]): string =>
  lines(...calls.map((call, place) => ({ client: 1, start: 10 * place + 1, end: 10 * place + 5, ...call })));

/** Each call as process, function, key, argument, outcome and result. */
function read(text: string, options: ReadOptions = {}): string[] {
  return pairCalls(parseHistory(text, 'h', options).history).map(({ invoke, completion }) =>
    [
      invoke.process,
      invoke.f,
      invoke.key ?? '-',
      JSON.stringify(invoke.value),
      completion?.type,
      JSON.stringify(completion?.value),
    ].join(' '),
  );
}

const PUT = { op: 'put', value: 7 };

describe('records of whole calls', () => {
  it("should be read as Porcupine's users write them", () => {
    const text = lines(
      {
        ClientId: 1,
        Input: { Op: 'Get', Key: 'k', Value: '' },
        Call: 3,
        Output: { Value: 'a', Result: 'ok' },
        Return: 4,
      },
      { ClientId: 0, Input: { Op: 'Put', Key: 'k', Value: 'a' }, Call: 1, Output: {}, Return: 2 },
      {
        ClientId: 0,
        Input: { Op: 'Get', Key: 'j' },
        Call: 5,
        Output: { Value: '', Found: false },
        Return: 6,
      },
      {
        ClientId: 0,
        Input: { Op: 'cas', Key: 'k', Old: 1, New: 2 },
        Call: 7,
        Output: { Swapped: false },
        Return: 8,
      },
    );
    assert.deepEqual(read(text), [
      '0 put k "a" ok "a"',
      '1 get k null ok "a"',
      '0 get j null ok null',
      '0 cas k [1,2] ok false',
    ]);
  });

  it("should keep inputs and outputs whole that hold no plain value, as etcd's do", () => {
    const [Input, Output] = [
      { Type: 'txn', Txn: {} },
      { Revision: 2, Error: '' },
    ];
    const calls = [
      { ClientId: 1, Input, Call: 1, Output, Return: 2 },
      { ClientId: 1, Input, Call: 3, Output: { Revision: 0, Error: 'deadline exceeded' }, Return: 4 },
    ];
    const { history } = parseHistory(calls.map((call) => JSON.stringify(call, null, 2)).join('\n'), 'h');
    assert.deepEqual(
      [history[0].f, history[0].value, history[1].value, history[3].type],
      ['txn', Input, Output, 'info'],
    );
  });

  it('should fail only if they say so, and be unknown after an error or without an end', () => {
    const outcomes = {
      ok: [{}, { error: '' }, { Err: 'OK' }, { ok: true }, { status: 'SUCCESS' }, { timeout: 500 }],
      fail: [{ status: 'fail' }, { type: 'aborted', error: 'conflict' }],
      info: [
        { error: 'refused' },
        { ok: false, err: 'x' },
        { status: 'timeout' },
        { status: 'failed', error: 'request timed out' },
        { unknown: true },
        ...[null, -1, 0, '9223372036854775807', 2 ** 63, '0001-01-01T00:00:00Z'].map((end) => ({ end })),
      ],
    };
    for (const [type, all] of Object.entries(outcomes)) {
      for (const fields of all)
        assert.deepEqual(read(serial({ ...PUT, ...fields })), [`1 put - 7 ${type} 7`], lines(fields));
    }
  });

  it('should keep every digit of nanoseconds since 1970, and take a unit from the name', () => {
    const times = (text: string): number[] => parseHistory(text, 'h').history.map(({ time }) => time);
    const call = (start: number, end: number): string =>
      `{"op":"get","call":1700000000000000${start},"return":1700000000000000${end}}\n`;
    assert.deepEqual(times(call(300, 301) + call(298, 299)), [0, 1, 2, 3]);
    assert.deepEqual(times(lines({ op: 'get', startMs: 1, endMs: 2.5 })), [1e6, 2.5e6]);
  });

  it('should precede each other only by their times, or within a client', async () => {
    const plans = fc.array(fc.tuple(fc.nat(3), fc.nat(1), fc.nat(2), fc.nat(5)), {
      minLength: 1,
      maxLength: 14,
      size: 'max',
    });
    const property = fc.property(plans, fc.boolean(), (plan, needsClients) => {
      const clocks = [1, 1, 1, 1];
      const calls = plan.map(([client, pause, length, luck], value) => {
        const start = clocks[client] + pause;
        clocks[client] = start + length;
        return { client, op: 'put', value, start, end: start + length, error: luck === 0 ? 'lost' : '' };
      });
      const { history, doubts } = parseHistory(lines(...calls.toSorted((a, b) => a.client - b.client)), 'h', {
        needsClients,
      });
      const processes = new Processes('entry');
      for (const entry of history) assert.equal(processes.take(entry, 0)?.kind ?? 'reused', 'reused');
      const isCoarse = doubts.unordered.length > 0;
      const made = pairCalls(history).toSorted((a, b) => a.invoke.value - b.invoke.value);
      assert.equal(history.length, 2 * calls.length);
      for (const one of calls.filter(({ error }) => error === '')) {
        if (needsClients) assert.equal(made[one.value].invoke.process, one.client);
        for (const other of calls) {
          const does = precedes(made[one.value].completion, made[other.value].invoke);
          const isOwn = one.client === other.client;
          const should = one.end < other.start || (isOwn && one.value < other.value);
          const mayDiffer = isCoarse && one.end === other.start && !needsClients && should;
          if (!mayDiffer) assert.equal(does, should);
        }
      }
    });
    await fc.assert(property, { seed: 38, numRuns: 300 });
  });
});

describe('names of fields', () => {
  it('should be recognised in events, whose completions need not repeat the function', () => {
    const text = lines(
      { thread_id: 4, event: 'call', method: 'read', k: 'x' },
      { thread_id: 4, event: 'return', result: 3 },
    );
    assert.deepEqual(read(text), ['4 read x null ok 3']);
  });

  it("should mean nothing beside Jepsen's own", () => {
    const entry = { process: 0, f: 'read', value: null, client: 5, thread: 6, k: 1, status: 9 };
    assert.deepEqual(read(lines({ ...entry, type: 'invoke' }, { ...entry, type: 'ok' })), [
      '0 read - null ok null',
    ]);
  });

  it('should be recognised inside input and output', () => {
    assert.deepEqual(read(serial({ request: { op: 'add', arg: 2 }, reply: { result: 5 } })), [
      '1 add - 2 ok 5',
    ]);
  });

  it('should be given as paths', () => {
    const text = lines({ meta: { who: 3 }, did: ['put', 'k', 7], 't.0': 1, t1: 2 });
    const fields = { process: 'meta.who', f: 'did.0', key: 'did.1', value: 'did.2', start: 't.0', end: 't1' };
    assert.deepEqual(read(text, { fields }), ['3 put k 7 ok 7']);
    assert.match(refusal(text, { fields: { ...fields, key: 'dit' } }), /--field key=dit: found no "dit"/);
  });

  it('should be left unused if they cannot be a key or an outcome', () => {
    const others = [
      (id: number) => ({ id, run: 'nightly', latency_ms: id % 2, level: 'info', state: 'done' }),
      (id: number) => ({ key: 'k', zone: id % 2 }),
      (id: number) => ({ op: 'txn', value: [['w', 1, id]], zone: id % 2 }),
      (id: number) => ({ input: { amount: id % 2 } }),
    ];
    for (const other of others)
      assert.equal(read(serial(...[1, 2, 3].map((id) => ({ ...PUT, ...other(id) })))).length, 3);
  });

  const cas = { op: 'cas', value: [1, 2] };
  const doubts = {
    'two fields for the client': [serial({ ...PUT, thread: 2 }), { process: 'thread' }, '2 put - 7 ok 7'],
    'no field for the client': [
      lines({ who: 2, type: 'call', ...PUT }, { who: 2, type: 'ok', ...PUT }),
      { process: 'who' },
      '2 put - 7 ok 7',
    ],
    'a client with two calls at once': [
      serial({ ...PUT, who: 2, end: 99 }, { ...PUT, who: 3 }),
      { process: 'who' },
      '2 put - 7 ok 7',
    ],
    'a write that is not ok': [serial({ ...PUT, ok: false }), { outcome: 'ok' }, '1 put - 7 info 7'],
    'a flag that only successes have': [
      serial(PUT, { ...PUT, ok: true }),
      { outcome: 'ok' },
      '1 put - 7 info 7',
    ],
    'a read that is not ok': [
      serial({ op: 'get', value: '', ok: false }),
      { found: 'ok' },
      '1 get - null ok null',
    ],
    'a cas that is not ok': [serial({ ...cas, ok: false }), { matched: 'ok' }, '1 cas - [1,2] ok false'],
    'a cas that returns 0': [serial({ ...cas, result: 0 }), { matched: 'result' }, '1 cas - [1,2] ok false'],
    'a flag that only matches have': [
      serial(cas, { ...cas, swapped: true }),
      { matched: 'swapped' },
      '1 cas - [1,2] ok false',
    ],
    'a result that may be an outcome': [
      serial({ ...PUT, result: 'timeout' }),
      { outcome: 'result' },
      '1 put - 7 info 7',
    ],
    'a read with two results': [
      serial({ op: 'get', value: 7, result: 'ok' }),
      { outcome: 'result' },
      '1 get - null ok 7',
    ],
    'a key with an unusual name': [
      serial({ ...PUT, account: 'a' }, { ...PUT, account: 'b' }),
      { key: 'account' },
      '1 put a 7 ok 7',
    ],
    'such a key inside the input': [
      serial(...[1, 2, 1].map((id) => ({ input: { ...PUT, id } }))),
      { key: 'input.id' },
      '1 put 1 7 ok 7',
    ],
    'such a key in events': [
      lines(...['a', 'b'].flatMap((row) => ['call', 'ok'].map((type) => ({ client: 1, type, row, ...PUT })))),
      { key: 'row' },
      '1 put a 7 ok 7',
    ],
    'a field that only looks like a key': [
      serial({ ...PUT, zone: 'a' }, { ...PUT, zone: 'b' }),
      { key: '' },
      '1 put - 7 ok 7',
    ],
    'an outcome with an unusual name': [
      serial({ ...PUT, state: 'aborted' }),
      { outcome: 'state' },
      '1 put - 7 fail 7',
    ],
    'a field that only looks like an outcome': [
      serial({ ...PUT, phase2: 'pending' }),
      { outcome: '' },
      '1 put - 7 ok 7',
    ],
    'reads without results': [serial({ op: 'get', saw: 7 }), { output: 'saw' }, '1 get - null ok 7'],
    'calls without ends': [
      lines({ client: 1, ...PUT, start: 1, until: 2 }),
      { end: 'until' },
      '1 put - 7 ok 7',
    ],
  };
  for (const [name, [text, fields, first]] of Object.entries(doubts)) {
    it(`should refuse ${name}, and accept the option that the refusal names`, () => {
      assert.match(
        refusal(text, { needsClients: true }),
        new RegExp(`^h:\\d: .*--field ${Object.keys(fields)[0]}=`),
      );
      assert.equal(read(text, { fields, needsClients: true })[0], first);
    });
  }
});

describe('CSV', () => {
  const HEADER = 'client,op,value,start,end\n';
  const ROWS = '1,put,a,1,2\n2,get,,3,4\n';
  const valueOf = (cell: string): unknown =>
    parseHistory(`${HEADER}1,put,${cell},1,2\n`, 'h').history[0].value;

  it('should be read with any usual separator, and as spreadsheets save it', () => {
    const table = HEADER + ROWS;
    for (const text of [
      ...[',', ';', '\t', '|', ' , '].map((separator) => table.replaceAll(',', separator)),
      `\ufeffsep=;\r\n${table.replaceAll(',', ';').replace(';2\n', ';2,5\n').replaceAll('\n', ';;\r\n')};;;;\r\n`,
      `Run 7\n\n${table.replaceAll(/\w+/g, '"$&"')}`,
      table + HEADER,
      ['```csv', table, '```', ''].join('\n'),
      'thread,event,op,value\n1,call,put,a\n1,return,put,a\n2,call,get,\n2,return,get,\n',
    ]) {
      assert.deepEqual(read(text), ['1 put - "a" ok "a"', '2 get - null ok null'], text);
    }
  });

  it('should give cells types, and keep different values apart', () => {
    const cells = [
      '7',
      '"7"',
      '7.0',
      '007',
      '="007"',
      '9007199254740993',
      'TRUE',
      'NULL',
      '"[1,2]"',
      '[1 2]',
      '"a,""b"""',
    ];
    assert.deepEqual(cells.map(valueOf), [
      7,
      7,
      7,
      '007',
      '007',
      '9007199254740993',
      true,
      null,
      [1, 2],
      [1, 2],
      'a,"b"',
    ]);
    const long = 'a line\n'.repeat(50_000);
    assert.equal(valueOf(`"${long}"`), long);
  });

  it('should drop blanks around cells, and keep those within quotes', () => {
    assert.deepEqual([' a b ', '  "a, b" ', '" a "', '" , "', '5" x'].map(valueOf), [
      'a b',
      'a, b',
      ' a ',
      ' , ',
      '5" x',
    ]);
    const aligned = 'client op  value  start end\n     1 put "a  b" 1     2\n';
    assert.deepEqual(read(aligned), ['1 put - "a  b" ok "a  b"']);
  });

  it('should be refused with the line of a wrong row', () => {
    const before = `${HEADER}1,put,"a\nb",1,2\n`;
    assert.equal(refusal(`${before}1,put,a,3,4\n`), 'accepted');
    assert.match(refusal(`${before}1,put,a,b,3,4\n`), /^h:4: expected 5 cells/);
    assert.match(refusal(`${before}1,put,"a,3,4\n`), /^h:4: expected a closing quote/);
    assert.match(refusal(`${before}1,put,"a"b,3,4\n`), /^h:4: expected a separator after the closing quote/);
    assert.match(refusal(`${before}1,put,a,1.7E+18,1.7E+18\n`), /^h:4: field "start": .*spreadsheet/);
    assert.match(refusal(`${before}1,put,a,4,3\n`), /^h:4: field "end": .*not before the start/);
  });
});
