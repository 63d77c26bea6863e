import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { ByteFraming } from '../../../../../harness/databases/framing.ts';
import { HttpFraming } from '../../../../../harness/databases/http/framing.ts';
import { PostgresFraming } from '../../../../../harness/databases/postgres/framing.ts';
import { RedisFraming } from '../../../../../harness/databases/redis/framing.ts';

/** Feeds each turn's request and response in chunks of these sizes. Returns a line for each statement. */
function converse(framing, turns, sizes = [Infinity]) {
  let chunks = 0;
  const feed = (method, text) => {
    const results = [];
    for (let bytes = Buffer.from(text, 'latin1'); bytes.length > 0; chunks++) {
      results.push(...framing[method](bytes.subarray(0, sizes[chunks % sizes.length])));
      bytes = bytes.subarray(sizes[chunks % sizes.length]);
    }
    return results;
  };
  return turns.flatMap(([request, response]) => {
    const [texts, replies] = [feed('sent', request), feed('received', response)];
    assert.equal(replies.length, texts.length);
    const state = framing.isInTransaction ? ' [inside]' : '';
    return replies.map(
      ({ outcome, isCommit }, at) => `${texts[at].text} → ${outcome}${isCommit ? ' [commit]' : state}`,
    );
  });
}

async function assertAnyChunks(Framing, turns, expected) {
  assert.deepEqual(converse(new Framing(), turns), expected);
  const sizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });
  await fc.assert(
    fc.property(sizes, (given) => assert.deepEqual(converse(new Framing(), turns, given), expected)),
    { seed: 1, numRuns: 50 },
  );
}

describe("the framing of PostgreSQL's protocol", () => {
  const int = (value, bytes) =>
    Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex').toString('latin1');
  const message = (type, body = '') => `${type}${int(body.length + 4, 4)}${body}`;
  const values = (...all) => int(all.length, 2) + all.map((one) => int(one.length, 4) + one).join('');
  const done = (tag, state) => message('C', `${tag}\0`) + message('Z', state);
  const extended = (sql, ...all) =>
    message('P', `\0${sql}\0\0\0`) +
    message('B', `\0\0\0\0${values(...all)}\0\0`) +
    message('E', '\0\0\0\0\0') +
    message('S');
  const BOUND = message('1') + message('2');
  const LOGIN = [
    [message('', int(80_877_103, 4)), 'N'],
    [message('', `${int(196_608, 4)}user\0ann\0\0`), message('R', int(3, 4))],
    [message('p', 'hunter2\0'), message('R', int(0, 4)) + message('Z', 'I')],
  ];

  it('should find statements, transactions and commits in chunks of any size', async () => {
    const turns = [
      ...LOGIN,
      [message('Q', 'BEGIN\0'), done('BEGIN', 'T')],
      [
        extended('SELECT n\n FROM t WHERE k = $1', 'tea'),
        BOUND + message('D', values('7')) + done('SELECT 1', 'T'),
      ],
      [extended('UPDATE t SET n = $1', '6'), BOUND + done('UPDATE 1', 'T')],
      [message('Q', 'COMMIT\0'), done('COMMIT', 'I')],
      [message('Q', 'DELETE FROM t\0'), done('DELETE 2', 'I')],
      [message('Q', 'SELECT big\0'), message('D', values('x'.repeat(9000))) + done('SELECT 1', 'I')],
      [message('Q', 'DELETE FROM u\0'), message('E', 'SERROR\0Mno u\0\0') + message('Z', 'I')],
    ];
    await assertAnyChunks(PostgresFraming, turns, [
      'BEGIN → BEGIN [inside]',
      'SELECT n FROM t WHERE k = $1 -- tea → SELECT 1: 7 [inside]',
      'UPDATE t SET n = $1 -- 6 → UPDATE 1 [inside]',
      'COMMIT → COMMIT [commit]',
      'DELETE FROM t → DELETE 2 [commit]',
      'SELECT big → SELECT 1',
      'DELETE FROM u → error: no u',
    ]);
  });

  describe('with binary parameters', () => {
    const list = (size, numbers) => int(numbers.length, 2) + numbers.map((each) => int(each, size)).join('');
    const parse = (sql, oids) => message('P', `\0${sql}\0${list(4, oids)}`);
    const execute = (formats, ...hex) => {
      const bytes = hex.map((each) => Buffer.from(each, 'hex').toString('latin1'));
      const bind = message('B', `\0\0${list(2, formats)}${values(...bytes)}\0\0`);
      return bind + message('E', '\0\0\0\0\0') + message('S');
    };
    const show = (sql, oids, ...bound) =>
      converse(new PostgresFraming(), [
        ...LOGIN,
        [parse(sql, oids) + execute(...bound), BOUND + done('SELECT 0', 'I')],
      ])[0].replace(/.* -- (.*) → .*/, '$1');

    it('should decode the common types, and no value of another type or length', () => {
      const cases = [
        [16, '01', 'true'],
        [21, 'fffe', '-2'],
        [23, '41424344', '1094861636'],
        [20, '7fffffffffffffff', '9223372036854775807'],
        [700, '3f8ccccd', '1.1'],
        [701, '3ff8000000000000', '1.5'],
        [2950, '000102030405060708090a0b0c0d0e0f', '00010203-0405-0607-0809-0a0b0c0d0e0f'],
        [25, '746561', 'tea'],
        [17, '0001', '(binary)'],
        [23, '0001', '(binary)'],
      ];
      for (const [oid, hex, text] of cases) assert.equal(show('SELECT $1', [oid], [1], hex), text);
    });

    it('should follow the format of each value, and hide secrets', () => {
      assert.equal(show('SELECT $1, $2', [21, 21], [0, 1], '3132', '3132'), '12, 12594');
      assert.equal(show('SELECT $1, $2', [21, 21], [1], '0001', '0002'), '1, 2');
      assert.equal(show('SELECT $1', [21], [], '3132'), '12');
      assert.equal(show('SELECT 1 FROM u WHERE password = $1', [23], [1], '0001e240'), '***');
    });

    it("should take the types from the server's description", () => {
      const description = message('1') + message('t', list(4, [23])) + message('n') + message('Z', 'I');
      const lines = converse(new PostgresFraming(), [
        ...LOGIN,
        [parse('SELECT $1', []) + message('D', 'S\0') + message('S'), description],
        [execute([1], '00000007'), message('2') + done('SELECT 0', 'I')],
      ]);
      assert.equal(lines.at(-1), 'SELECT $1 -- 7 → SELECT 0');
    });
  });

  it('should keep no password of a login, a statement, a value or a row', () => {
    const turns = [
      ...LOGIN,
      [message('Q', "ALTER ROLE ann PASSWORD 'hunter2'\0"), done('ALTER ROLE', 'I')],
      [extended('UPDATE users SET password = $1', 'hunter2'), BOUND + done('UPDATE 0', 'I')],
      [message('Q', 'SELECT * FROM users\0'), message('D', values('hunter2')) + done('SELECT 1', 'I')],
    ];
    assert.deepEqual(converse(new PostgresFraming(), turns), [
      "ALTER ROLE ann PASSWORD '***' → ALTER ROLE",
      'UPDATE users SET password = $1 -- *** → UPDATE 0',
      'SELECT * FROM users → SELECT 1',
    ]);
  });

  it('should hide only the secret values of a statement, also in its error', () => {
    const insert = extended('INSERT INTO s (id, token, note) VALUES ($1, $2, $3)', 's1', 'hunter2', 'hi');
    const failure = (value) => message('E', `Minvalid uuid: "${value}"\0\0`) + message('Z', 'I');
    const turns = [...LOGIN, [insert, failure('hunter2')], [insert, failure('s1')]];
    assert.deepEqual(converse(new PostgresFraming(), turns), [
      'INSERT INTO s (id, token, note) VALUES ($1, $2, $3) -- s1, ***, hi → error: invalid uuid: "***"',
      'INSERT INTO s (id, token, note) VALUES ($1, $2, $3) -- s1, ***, hi → error: invalid uuid: "s1"',
    ]);
  });

  it('should hide the value of a secret setting, and of no other', () => {
    const set = (...row) => [
      extended('INSERT INTO setting VALUES ($1, $2)', ...row),
      BOUND + done('INSERT 0 1', 'I'),
    ];
    assert.deepEqual(
      converse(new PostgresFraming(), [...LOGIN, set('smtp_password', 'hunter2'), set('theme', 'dark')]),
      [
        'INSERT INTO setting VALUES ($1, $2) -- smtp_password, *** → INSERT 0 1 [commit]',
        'INSERT INTO setting VALUES ($1, $2) -- theme, dark → INSERT 0 1 [commit]',
      ],
    );
  });

  it('should give up on an encrypted connection', () => {
    assert.throws(() => converse(new PostgresFraming(), [[LOGIN[0][0], 'S']]), /encrypted/);
  });
});

describe("the framing of Redis's protocol", () => {
  const command = (...words) =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

  it('should find commands, transactions and commits in chunks of any size', async () => {
    const turns = [
      [command('auth', 'hunter2'), '+OK\r\n'],
      [command('set', 'a', '1') + command('get', 'b'), '+OK\r\n$-1\r\n'],
      [command('watch', 'a'), '+OK\r\n'],
      [command('get', 'big'), `$300\r\n${'\r\n'.repeat(150)}\r\n`],
      [command('multi') + command('incr', 'a'), '+OK\r\n+QUEUED\r\n'],
      [command('exec'), '*1\r\n:2\r\n'],
      [command('hgetall', 'h'), `>3\r\n+message\r\n+news\r\n+hi\r\n%1\r\n+k\r\n*0\r\n`],
      [command('incr', 'h'), '-WRONGTYPE no\r\n'],
    ];
    await assertAnyChunks(RedisFraming, turns, [
      'AUTH *** → OK',
      'SET a 1 → OK [commit]',
      'GET b → nil',
      'WATCH a → OK [inside]',
      'GET big → … [inside]',
      'MULTI → OK [inside]',
      'INCR a → QUEUED [inside]',
      'EXEC → 2 [commit]',
      'HGETALL h → …',
      'INCR h → error: WRONGTYPE no',
    ]);
  });

  it('should hide only the secret words of a command', () => {
    for (const text of [
      'HSET user:1 name ann password hunter2 city Rome',
      'SET user:1:password hunter2',
      'GET token:hunter2',
      'SET session {"token":"hunter2"} EX 10',
      'SET lock:token 17',
      'SET user:1 ann',
    ]) {
      const sent = new RedisFraming().sent(Buffer.from(command(...text.split(' '))));
      assert.deepEqual(
        sent.map((one) => one.text),
        [text.replace('hunter2', '***')],
      );
    }
  });

  it('should give up on another protocol', () => {
    assert.throws(() => new RedisFraming().sent(Buffer.from('\x16\x03\x01')), /RESP/);
  });
});

describe('the framing of HTTP', () => {
  const message = (firstLine, body = '', headers = `Content-Length: ${body.length}\r\n`) =>
    `${firstLine}\r\nAuthorization: Bearer hunter2\r\n${headers}\r\n${body}`;
  const chunked = (firstLine) =>
    message(
      firstLine,
      '4;x=y\r\n{"a"\r\n3\r\n:1}\r\n0\r\nTrailer: t\r\n\r\n',
      'transfer-encoding: chunked\r\n',
    );
  const OK = 'HTTP/1.1 200 OK';

  it('should show method, path and body without secrets, and take all but reads for commits', async () => {
    const turns = [
      [message('GET /rates?apiKey=hunter2 HTTP/1.1', '', ''), chunked(OK)],
      [
        message('POST /charges HTTP/1.1', '{\n "order": 7, "token": "hunter2" }'),
        message('HTTP/1.1 402 No', OK),
      ],
      [chunked('PUT /a HTTP/1.1'), `HTTP/1.1 100 Continue\r\n\r\n${message('HTTP/1.1 204 ', '', '')}`],
      [message('HEAD /a HTTP/1.1'), message(OK, '', 'Content-Length: 90\r\n')],
      [message('POST /b HTTP/1.1', '\0\x01') + message('DELETE /b HTTP/1.1'), message(OK) + message(OK)],
    ];
    await assertAnyChunks(HttpFraming, turns, [
      'GET /rates?apiKey=*** → 200',
      'POST /charges { "order": 7, "token": "***" } → 402 [commit]',
      'PUT /a {"a":1} → 204 [commit]',
      'HEAD /a → 200',
      'POST /b (binary) → 200 [commit]',
      'DELETE /b → 200 [commit]',
    ]);
  });

  it('should read a body without a length until the connection closes', async () => {
    const turns = [
      [message('POST /a HTTP/1.0', '1'), message('HTTP/1.0 200 OK', `{}\r\n${message(OK)}`, '')],
    ];
    await assertAnyChunks(HttpFraming, turns, ['POST /a 1 → 200 [commit]']);
  });

  it('should read chunks after another coding or an offer to upgrade, and the method QUERY', async () => {
    const chunks = '1\r\n7\r\n0\r\n\r\n';
    const upgrade = 'Connection: Upgrade\r\nUpgrade: h2c\r\nTransfer-Encoding: chunked\r\n';
    const turns = [
      [
        message('POST /a HTTP/1.1', chunks, upgrade),
        message(OK, chunks, 'Transfer-Encoding: gzip, chunked\r\n'),
      ],
      [message('QUERY /b HTTP/1.1', '8'), message(OK)],
    ];
    await assertAnyChunks(HttpFraming, turns, ['POST /a 7 → 200 [commit]', 'QUERY /b 8 → 200 [commit]']);
  });

  it('should show a compressed body as text', () => {
    const body = gzipSync('{"order":7}');
    const head = message(
      'POST /a HTTP/1.1',
      '',
      `Content-Encoding: gzip\r\nContent-Length: ${body.length}\r\n`,
    );
    const [{ text }] = new HttpFraming().sent(Buffer.concat([Buffer.from(head), body]));
    assert.equal(text, 'POST /a {"order":7}');
  });

  it('should keep only the start of a large body', () => {
    const turns = [[message('POST /files HTTP/1.1', 'x'.repeat(2 ** 20)), message(OK)]];
    for (const size of [65_536, Infinity])
      assert.match(converse(new HttpFraming(), turns, [size])[0], /^POST \/files x{488} → 200/);
  });

  it('should give up on another protocol', () => {
    for (const bytes of ['\x16\x03\x01', 'PRI * HTTP/2.0\r\n'])
      assert.throws(() => new HttpFraming().sent(Buffer.from(bytes)), /not HTTP/);
    assert.throws(() => new HttpFraming().received(Buffer.from('HTTP/1.1 101 \r\n\r\n')), /another protocol/);
  });
});

describe('the framing of an unknown protocol', () => {
  it('should take each turn for a write, and keep none of its content', () => {
    assert.deepEqual(converse(new ByteFraming(), [['login hunter2', 'ok']], [5]), [
      'a request of 5 bytes → 2 bytes [commit]',
    ]);
  });
});
