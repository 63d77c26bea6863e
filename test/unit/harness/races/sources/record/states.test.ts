import assert from 'node:assert/strict';
import { Refusal } from '../../../../../../harness/node/program.ts';
import { RouteNames } from '../../../../../../harness/races/planning/route-names.ts';
import { AppProfile } from '../../../../../../harness/races/profile/profile.ts';
import { PAIRS_MAX, StatePicker } from '../../../../../../harness/races/sources/record/states.ts';
import { RequestReader } from '../../../../../../harness/races/sources/record/requests.ts';

const insert = (table, after) => ({ kind: 'row', service: 'db', table, key: ['id'], before: null, after });
const update = (table, before, after) => ({ ...insert(table, { ...before, ...after }), before });
const toText = (body) => (typeof body === 'string' ? body : JSON.stringify(body));

/** Each exchange is `[line, details]`, and its position is its index. */
function record(exchanges, noise = new AppProfile().noise) {
  const secrets = new Set<string>();
  const reader = new RequestReader({ noise, routes: new RouteNames(new AppProfile().ignored) }, secrets);
  const picker = new StatePicker();
  const names = exchanges.map(([line, details = {}], index) => {
    const { body = '', headers = {}, status = 200, reply = '', replyHeaders = {}, writes = [] } = details;
    const [method, path] = line.split(' ');
    const request = { method, path, headers, body: Buffer.from(toText(body)) };
    const response = { status, headers: replyHeaders, text: toText(reply) };
    const recorded = reader.read({ request, response }, [index], writes, Date.now(), details.readings);
    picker.add(recorded);
    return recorded.name;
  });
  const states = picker.finish();
  const pairs = states.flatMap(({ start, pairs: each }) =>
    each.map((pair) => `${start}: ${pair.join(' + ')}`),
  );
  return { names, states, pairs, secrets: [...secrets], isFull: picker.isFull };
}

describe('the names in a recording', () => {
  it('have no ids that rows or responses have shown, and no secrets', () => {
    const { names } = record([
      ['POST /shops/corner/open?page=2'],
      ['GET /shops', { reply: [{ slug: 'corner', state: 'open' }] }],
      ['POST /shops/corner/open'],
      ['PUT /items/green%20tea', { writes: [insert('item', { id: 'green tea' })] }],
      ['POST /invitations', { reply: { token: 'opensesame' } }],
      ['POST /join/opensesame/12'],
    ]);
    assert.deepEqual(names, [
      'POST /shops/corner/open',
      'GET /shops',
      'POST /shops/:id/open',
      'PUT /items/:id',
      'POST /invitations',
      'POST /join/:id/:id',
    ]);
  });

  it('keep the parts that people write, unless the data has them as ids', () => {
    const written = [
      'sendOTP',
      'verifyOTP',
      'user.getURLById',
      'voteOnPost',
      'markAsRead',
      'enable2FA',
      'sha256',
      '3ds',
      'v1beta2',
      'jobs:batchV2',
    ];
    const made = [
      '17',
      'abc123',
      'V1StGXR8_Z5jdHi6B-myT',
      'clx3k9a0b0000',
      'ann%40a.test',
      crypto.randomUUID(),
    ];
    const { names } = record([...written, ...made].map((part) => [`POST /api/${part}`]));
    assert.deepEqual(
      names,
      [...written, ...made.map(() => ':id')].map((part) => `POST /api/${part}`),
    );
    const use = (action) => [
      'POST /coupons/SAVE20',
      { readings: [{ tables: [[action, 't']], picks: { code: ['SAVE20'] } }] },
    ];
    assert.deepEqual(record([use('insert'), use('read')]).names, [
      'POST /coupons/SAVE20',
      'POST /coupons/:id',
    ]);
  });

  it('have the operation of GraphQL', () => {
    const { names } = record([
      ['POST /graphql', { body: { operationName: 'Pay', query: 'query A { a } mutation Pay { pay }' } }],
      ['POST /graphql', { body: { operationName: null, query: '# why\nmutation Ship($id: ID) { ship }' } }],
      ['POST /graphql', { body: { query: 'mutation { cancel(id: 1) }' } }],
      ['POST /search', { body: { query: 'green tea' } }],
    ]);
    assert.deepEqual(names, [
      'POST /graphql Pay',
      'POST /graphql Ship',
      'POST /graphql cancel',
      'POST /search',
    ]);
  });
});

describe('the secrets of a recording', () => {
  it('come from headers, queries, forms, responses and rows', () => {
    const form = { 'content-type': 'application/x-www-form-urlencoded' };
    const part = (name, value) => `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`;
    const { secrets } = record([
      [
        'GET /?api_key=in-query&q=visible',
        { headers: { authorization: 'Bearer in-header', accept: 'text/plain' } },
      ],
      ['POST /', { headers: form, body: 'name=visible&password=in+form' }],
      ['POST /', { body: part('name', 'visible') + part('password', 'in-part') }],
      ['POST /', { replyHeaders: { 'set-cookie': ['sid=in-cookie; Path=/visible-path'] } }],
      ['POST /', { replyHeaders: { location: '/back#access_token=in-redirect' } }],
      ['POST /', { reply: { user: { name: 'visible', token: 'in-response' } } }],
      ['POST /', { writes: [insert('reset', { id: 'visible', token: 'in-row' })] }],
    ]);
    const expected = 'in-header,in-query,in form,in-part,in-cookie,in-redirect,in-response,in-row';
    assert.deepEqual(secrets, expected.split(','));
  });
});

describe('the starting states of a recording', () => {
  const create = (id) => ['POST /orders', { writes: [insert('orders', { id })] }];
  const move = (id, verb) => [
    `POST /orders/${id}/${verb}`,
    { writes: [update('orders', { id, state: 'open' }, { state: verb })] },
  ];

  it('pair a request with a refused neighbour, but not with one that needs an id from later', () => {
    const { pairs } = record([create(7), move(7, 'pay'), ['POST /orders/7/cancel', { status: 409 }]]);
    assert.deepEqual(pairs, [
      '1: POST /orders/:id/pay + POST /orders/:id/pay',
      '1: POST /orders/:id/cancel + POST /orders/:id/pay',
      '1: POST /orders + POST /orders/:id/pay',
      '0: POST /orders + POST /orders',
    ]);
  });

  it('pair requests of one user, and none that have nothing in common', () => {
    const write = (table, user) => [
      `POST /${table}`,
      { headers: { cookie: `sid=session-of-${user}` }, writes: [insert(table, {})] },
    ];
    assert.ok(record([write('a', 'ann'), write('b', 'ann')]).pairs.includes('0: POST /a + POST /b'));
    assert.deepEqual(record([write('a', 'ann'), write('b', 'bob')]).pairs, [
      '1: POST /b + POST /b',
      '0: POST /a + POST /a',
    ]);
  });

  it('pair equal requests only if their idempotency keys differ', () => {
    const pay = (key) => [
      'POST /pay',
      { headers: { 'idempotency-key': key }, writes: [insert('payment', {})] },
    ];
    assert.equal(record([pay('a'), pay('a')]).pairs.length, 1);
    assert.equal(record([pay('a'), pay('b')]).pairs[1], '0: POST /pay + another POST /pay');
  });

  it('prefer the neighbour with the same resource', async () => {
    const { states } = record([create(7), create(8), move(7, 'pay'), move(8, 'ship'), move(7, 'ship')]);
    const { requests } = states.find(({ recorded }) => recorded.endsWith('pay'));
    const path = await requests['POST /orders/:id/ship']({ request: (_port, sent) => sent });
    assert.equal(path, '/orders/7/ship');
  });

  it("prefer another user's refusal to the other requests of the same user", () => {
    const as = (user) => ({ cookie: `sid=session-of-${user}` });
    const write = (table) => [
      `POST /${table}`,
      { headers: as('ann'), writes: [insert(table, { user_id: 1 })] },
    ];
    const { pairs } = record([
      ['POST /login', { writes: [insert('session', { id: 'session-of-ann' })] }],
      write('leave'),
      ...['a', 'b', 'c', 'd'].map(write),
      ['POST /leave', { headers: as('bob'), status: 409 }],
    ]);
    assert.deepEqual(
      pairs.filter((pair) => pair.startsWith('1:')),
      ['1: POST /leave + POST /leave', '1: POST /leave + another POST /leave', '1: POST /a + POST /leave'],
    );
  });

  it('begin before the last request that a limit allows', () => {
    const book = (user, details) => ['POST /bookings', { body: { user }, ...details }];
    const writes = [insert('booking', {})];
    const { pairs } = record([book('a', { writes }), book('b', { writes }), book('c', { status: 409 })]);
    assert.deepEqual(pairs.sort(), [
      '1: POST /bookings + POST /bookings',
      '1: POST /bookings + another POST /bookings',
    ]);
  });

  it('are few for 5,000 requests, with a second occurrence only if it wrote something else', () => {
    const exchanges = Array.from({ length: 2500 }, (_, id) => [create(id), move(id, 'pay')]).flat();
    const payWith = (table) => ['POST /orders/1/pay', { writes: [insert(table, {})] }];
    const { states, pairs } = record([...exchanges, payWith('refund'), payWith('fee')]);
    assert.ok(states.length <= 6, `${states.length} states`);
    const twice = (name) =>
      pairs.filter((pair) => pair.endsWith(`: ${name} + ${name}`)).map((pair) => parseInt(pair));
    assert.deepEqual(twice('POST /orders'), [0]);
    assert.deepEqual(twice('POST /orders/:id/pay'), [5000, 1]);
  });

  it('tell when there are too many pairs', () => {
    const toWord = (number) => String(number).replaceAll(/\d/g, (digit) => 'klmnopqrst'[digit]);
    const distinct = (length) =>
      Array.from({ length }, (_, at) => [`POST /${toWord(at)}`, { writes: [insert(toWord(at), {})] }]);
    assert.equal(record(distinct(PAIRS_MAX)).isFull, false);
    assert.equal(record(distinct(PAIRS_MAX + 1)).isFull, true);
  });

  it('leave out requests that only touch a session, or that ran beside a heartbeat', () => {
    const shift = (table, from, to) => update(table, { id: 1, at: from }, { at: to });
    const [then, now, nextWeek] = [-7000, 0, 7 * 86_400_000].map((ms) =>
      new Date(Date.now() + ms).toISOString(),
    );
    const touch = shift('session', then, now);
    const noise = new AppProfile().noise;
    noise.learnTimers([insert('heartbeat', {})]);
    const exchanges = [
      ['GET /page', { writes: [touch, insert('heartbeat', {})] }],
      ['POST /search', { writes: [touch] }],
      ['POST /postpone', { writes: [touch, shift('meeting', then, nextWeek)] }],
      ['GET /confirm', { writes: [shift('user', null, now)] }],
    ];
    assert.deepEqual(
      record(exchanges, noise).states.map(({ recorded }) => recorded),
      ['GET /confirm', 'POST /postpone'],
    );
  });

  it('take errors of GraphQL for a refusal, in the recording and in a trial', async () => {
    const errors = { errors: [{ message: 'paid already' }] };
    const mutate = (field, reply) => [
      'POST /graphql',
      { body: { query: `mutation { ${field} }` }, reply, writes: [insert(field, {})] },
    ];
    const { states, pairs } = record([mutate('pay', { data: 1 }), mutate('ship', errors)]);
    assert.deepEqual(pairs, ['0: POST /graphql pay + POST /graphql pay']);
    const send = (reply) =>
      states[0].requests['POST /graphql pay']({ request: () => ({ status: 200, text: toText(reply) }) });
    assert.equal((await send({ data: 1 })).status, 200);
    await assert.rejects(send(errors), Refusal);
  });
});
