/** What mysql2 and MariaDB never send. test/integration/process/statements/mysql.test.ts has what they do send. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { MysqlFraming } from '../../../../../harness/databases/mysql/framing.ts';
import { findReply } from '../../../../../harness/databases/statements/decode.ts';

const FULL_BYTES = 0xff_ff_ff;
const CAN = {
  compress: 1 << 5,
  base: 1 << 9,
  tls: 1 << 11,
  noEof: 1 << 24,
  zstd: 1 << 26,
  attributes: 1 << 27,
};
const [INSIDE, MORE, CURSOR] = [0x01, 0x08, 0x40];
const [LONG, STRING] = [3, 253];

const int = (value, count) => Array.from({ length: count }, (_, at) => Math.floor(value / 256 ** at) % 256);
const join = (...fields) =>
  Buffer.concat(fields.map((field) => Buffer.from(typeof field === 'number' ? [field] : field)));
const packet = (sequence, body) => join(int(body.length, 3), sequence % 256, body);
const string = (text) => join(text.length, text);
const command = (...fields) => packet(0, join(...fields));
const query = (sql) => command(3, sql);
const response = (...bodies) => join(...bodies.map((body, at) => packet(at + 1, body)));
const ok = (rows = 0, status = 0, head = 0) => join(head, rows, 0, int(status, 2), 0, 0);
const eof = (status = 0) => join(0xfe, 0, 0, int(status, 2));
const error = (code, message) => join(0xff, int(code, 2), '#HY000', message);
const column = (type) => join(string('def'), int(0, 12), type, int(0, 5));
const prepared = (id, columns, parameters) =>
  join(0, int(id, 4), int(columns, 2), int(parameters, 2), 0, 0, 0);

/** Has greeted the client. */
function greet(offered = 2 ** 32 - 1) {
  const framing = new MysqlFraming(() => new Map([['charge', 'write']]));
  const [low, high] = [int(offered, 2), int(offered >>> 16, 2)];
  framing.received(packet(0, join(10, '8.4.0\0', int(0, 13), low, 0, 0, 0, high)));
  return framing;
}

const logIn = (wanted) => packet(1, join(int(CAN.base | wanted, 4), int(0, 28), 'root\0hunter2'));

/** Feeds each turn's request and response in chunks of these sizes. Returns a line for each statement. */
function converse(turns, { wanted = 0, offered = undefined, sizes = [Infinity] } = {}) {
  const framing = greet(offered);
  let chunks = 0;
  const feed = (method, given) => {
    const results = [];
    for (let bytes = given; bytes.length > 0; chunks++) {
      results.push(...framing[method](bytes.subarray(0, sizes[chunks % sizes.length])));
      bytes = bytes.subarray(sizes[chunks % sizes.length]);
    }
    return results;
  };
  const login = [
    [logIn(wanted), packet(2, join(0xfe, 'caching_sha2_password\0'))],
    [packet(3, join(3, 'hunter2')), join(packet(4, join(1, 3)), packet(5, ok()))],
  ];
  const texts = [];
  const lines = [...login, ...turns].flatMap(([request, reply]) => {
    texts.push(...feed('sent', request).map(({ text }) => text));
    return feed('received', reply).map(({ outcome, isCommit, doubt }) => {
      const marks = [isCommit && 'commit', doubt && `maybe ${doubt}`, framing.isInTransaction && 'inside'];
      return [`${texts.shift()} → ${outcome}`, ...marks.filter(Boolean).map((mark) => `[${mark}]`)].join(' ');
    });
  });
  assert.deepEqual(texts, []);
  return lines;
}

async function assertAnyChunks(turns, expected, options = {}) {
  assert.deepEqual(converse(turns, options), expected);
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 }), (sizes) =>
      assert.deepEqual(converse(turns, { ...options, sizes }), expected),
    ),
    { seed: 1, numRuns: 20 },
  );
}

describe("the framing of MySQL's protocol", () => {
  it('should give up on TLS, on compression and on other protocols', () => {
    for (const wanted of [CAN.tls, CAN.compress, CAN.zstd])
      assert.throws(() => greet().sent(logIn(wanted)), /encrypted or compressed/);
    assert.deepEqual(greet(CAN.base).sent(logIn(CAN.compress)), []);
    assert.throws(() => new MysqlFraming().sent(Buffer.from('GET / HTTP/1.1')), /speaks first/);
    assert.throws(() => new MysqlFraming().received(packet(0, error(1040, 'Too many'))), /not a greeting/);
  });

  it('should read results without EOF packets, but only if both sides can', async () => {
    const rows = [join(1), column(LONG), string('7'), ok(0, INSIDE | MORE, 0xfe)];
    await assertAnyChunks(
      [
        [
          query('CALL stock(); UPDATE item SET n = 1'),
          response(...rows, ok(0, INSIDE | MORE), ok(2, INSIDE)),
        ],
        [query('SELECT n FROM item'), response(join(1), column(LONG), ok(0, INSIDE, 0xfe))],
        [query('COMMIT AND CHAIN'), response(ok(0, INSIDE))],
      ],
      [
        'CALL stock(); UPDATE item SET n = 1 → UPDATE 2 [inside]',
        'SELECT n FROM item → SELECT 0 [inside]',
        'COMMIT AND CHAIN → COMMIT [commit] [inside]',
      ],
      { wanted: CAN.noEof },
    );
    const withEof = [[query('SELECT 7'), response(join(1), column(LONG), eof(), string('7'), eof())]];
    await assertAnyChunks(withEof, ['SELECT 7 → SELECT 1: 7'], { wanted: CAN.noEof, offered: CAN.base });
  });

  it('should leave out query attributes', async () => {
    const attribute = join(int(STRING, 2), string('trace'));
    await assertAnyChunks(
      [
        [command(3, 0, 1, 'DO 1'), response(ok())],
        [command(3, 1, 1, 0, 1, attribute, string('abc'), 'DO 2'), response(ok())],
        [command(0x16, 'DO ?'), response(prepared(4, 0, 1), column(LONG), eof())],
        [
          command(
            0x17,
            int(4, 4),
            8,
            int(1, 4),
            2,
            0,
            1,
            int(LONG, 2),
            0,
            attribute,
            int(9, 4),
            string('abc'),
          ),
          response(ok()),
        ],
      ],
      ['DO 1 → DO', 'DO 2 → DO', '(prepare) DO ? → ok', 'DO ? -- 9 → DO'],
      { wanted: CAN.attributes },
    );
  });

  it('should remember the types that are sent only once, and follow long data and cursors', async () => {
    const execute = (...rest) => command(0x17, int(4, 4), 0, int(1, 4), 0, ...rest);
    const row = join(0, 0, int(2 ** 32 - 5, 4));
    const withoutColumns = response(join(1, 0), eof(), row, eof());
    await assertAnyChunks(
      [
        [
          command(0x16, 'SELECT f(?, ?)'),
          response(prepared(4, 1, 2), column(STRING), column(STRING), eof(), column(LONG), eof()),
        ],
        [execute(1, int(STRING, 2), int(LONG, 2), string('a'), int(1, 4)), withoutColumns],
        [join(command(0x18, int(4, 4), 0, 0, 'long'), execute(0, int(2, 4))), withoutColumns],
        [execute(0, string('b'), int(3, 4)), response(join(1), column(LONG), eof(CURSOR))],
        [command(0x1c, int(4, 4), int(9, 4)), response(row, row, eof())],
      ],
      [
        '(prepare) SELECT f(?, ?) → ok',
        'SELECT f(?, ?) -- a, 1 → SELECT 1: -5',
        'SELECT f(?, ?) -- (long data), 2 → SELECT 1: -5',
        'SELECT f(?, ?) -- b, 3 → SELECT',
        '(fetch) → 2 rows',
      ],
    );
  });

  it('should read a bulk that is sent before its statement is prepared, and skip progress reports', async () => {
    const sql = 'INSERT INTO user (id, `password`) VALUES (?, ?)';
    const rows = [0, int(1, 4), 0, string('hunter2'), 2, 1];
    const bulk = command(0xfa, int(2 ** 32 - 1, 4), int(0x80, 2), int(LONG, 2), int(STRING, 2), ...rows);
    const described = response(prepared(1, 0, 2), column(STRING), column(STRING), eof());
    await assertAnyChunks(
      [[join(command(0x16, sql), bulk), join(described, response(error(0xff_ff, ''), ok(2)))]],
      [`(prepare) ${sql} → ok`, `${sql} -- 1, ***, default, null → INSERT 2 [commit]`],
    );
  });

  it("should not take a file's packets for commands when their numbers wrap around", async () => {
    const sql = "LOAD DATA LOCAL INFILE 'f' INTO TABLE t";
    const file = Array.from({ length: 300 }, (_, at) => packet(at + 2, join(3, 'DO 1')));
    await assertAnyChunks(
      [
        [query(sql), response(join(0xfb, 'f'))],
        [join(...file, packet(302, join())), response(ok(200))],
        [query('DO 2'), response(ok())],
      ],
      [`${sql} → LOAD 200 [commit]`, 'DO 2 → DO'],
    );
  });

  it('should join packets of 16 MiB with their continuations', () => {
    const full = (sequence, start) => packet(sequence, Buffer.concat([start], FULL_BYTES));
    const columns = response(join(1), column(STRING), eof());
    const lines = converse(
      [
        [join(full(0, join(3, 'INSERT ')), packet(1, join())), response(ok(1))],
        [
          query('SELECT b'),
          join(columns, full(4, join(0xfe, int(FULL_BYTES, 8))), packet(5, eof()), packet(6, eof())),
        ],
      ],
      { sizes: [65_536] },
    );
    assert.deepEqual(
      lines.map((line) => line.replaceAll('\0', '')),
      ['INSERT  → INSERT 1 [commit]', 'SELECT b → SELECT 1'],
    );
  });

  it('should forget the writes of a transaction that a deadlock has rolled back, but not after other errors', () => {
    const commitAfter = (code, status) =>
      converse([
        [query('UPDATE a SET n = 1'), response(ok(1, INSIDE))],
        [query('UPDATE b SET n = 1'), response(error(code, 'no'))],
        [query('COMMIT'), response(ok(0, status))],
      ]).slice(1);
    assert.deepEqual(commitAfter(1213, 0), ['UPDATE b SET n = 1 → error: no', 'COMMIT → COMMIT']);
    assert.deepEqual(commitAfter(1062, 0), [
      'UPDATE b SET n = 1 → error: no [inside]',
      'COMMIT → COMMIT [commit]',
    ]);
  });

  it('should find the verb after a prefix, and doubt only stored functions', () => {
    const judge = (sql) => converse([[query(sql), response(ok(1))]])[0].split(' → ')[1];
    assert.equal(judge('WITH a AS (SELECT 1) UPDATE t SET n = 1'), 'UPDATE 1 [commit]');
    assert.equal(judge("WITH a AS (SELECT replace(n, 'a', 'b')) SELECT 1 INTO @n FOR UPDATE"), 'SELECT');
    assert.equal(judge('SET STATEMENT max_statement_time = 1 FOR UPDATE t SET n = 1'), 'UPDATE 1 [commit]');
    assert.equal(judge('/* DELETE */ DO `app`.`Charge`(1)'), 'DO [maybe charge()]');
    assert.equal(judge("DO concat('charge(1)')"), 'DO');
  });

  it("should hide secrets in MySQL's own quotes, and no other values", () => {
    const show = (sql) => converse([[query(sql), response(ok())]])[0].split(' → ')[0];
    for (const [sql, shown] of [
      [
        String.raw`UPDATE u SET name = 'o\'neil', ${'`api_key`'} = "a\"b" WHERE city = "Rome"`,
        String.raw`UPDATE u SET name = 'o\'neil', ${'`api_key`'} = '***' WHERE city = "Rome"`,
      ],
      [
        "INSERT INTO `u` (`name`, `password`) VALUES ('ann', 'it\\'s'), ('bob', 'x')",
        "INSERT INTO `u` (`name`, `password`) VALUES ('ann', '***'), ('bob', '***')",
      ],
      ["CREATE USER ann IDENTIFIED BY 'hunter2'", "CREATE USER ann IDENTIFIED BY '***'"],
      ["DO 1--1, '#' # it's\n, 2", "DO 1--1, '#' /* it's */ , 2"],
    ])
      assert.equal(show(sql), shown);
  });
});

describe('the typed reply of MySQL', () => {
  function exchange(sql, ...bodies) {
    const framing = greet();
    framing.sent(logIn(0));
    framing.received(packet(2, ok()));
    const [{ text }] = framing.sent(query(sql));
    return { text, ...framing.received(response(...bodies))[0] };
  }
  const select = (...rows) => [join(1), column(LONG), eof(), ...rows.map(string), eof()];

  it('should tell the status, the rows and a write without effect, as a saved outcome does', () => {
    for (const [sql, bodies, expected] of [
      ['UPDATE item SET n = 1', [ok(10)], { status: 'ok', rows: 10, isNoOp: false }],
      ['UPDATE item SET n = 1', [ok(0)], { status: 'ok', rows: 0, isNoOp: true }],
      ['INSERT IGNORE INTO item () VALUES ()', [ok(1)], { rows: 1, isNoOp: false }],
      ['INSERT IGNORE INTO item () VALUES ()', [ok(0)], { rows: 0, isNoOp: true }],
      ['SELECT n FROM item', select(), { rows: 0, isNoOp: false }],
      ['SELECT n FROM item', select('0'), { rows: 1, isNoOp: false, values: ['0'] }],
      ['SELECT n FROM item', select('hunter2'), { rows: 1, values: undefined }],
      ['COMMIT', [ok()], { status: 'ok', rows: undefined, isNoOp: false }],
      ['ROLLBACK', [ok()], { status: 'rolled back' }],
    ]) {
      const { text, outcome, reply } = exchange(sql, ...bodies);
      assert.partialDeepStrictEqual(reply, expected, `${sql}: ${JSON.stringify(reply)}`);
      assert.equal(JSON.stringify(findReply({ text, outcome }, 'mysql')), JSON.stringify(reply), sql);
    }
  });

  it('should tell the number of an error', () => {
    const { reply } = exchange('DELETE FROM item', error(1213, 'Deadlock found'));
    assert.partialDeepStrictEqual(reply, { status: 'error', errorCode: 'error 1213' });
  });

  it('should tell a missing table by the code of the error', () => {
    const said = "Table 'app.item' doesn't exist";
    const findMissing = (code) => exchange('TABLE item', error(code, said)).reply.missingTable;
    assert.deepEqual([1146, 1644].map(findMissing), [said, undefined]);
  });
});
