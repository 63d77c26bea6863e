import assert from 'node:assert/strict';
import { RouteNames } from '../../../../../../harness/races/planning/route-names.ts';
import { RequestReader } from '../../../../../../harness/races/sources/record/requests.ts';
import { StatePicker } from '../../../../../../harness/races/sources/record/states.ts';
import { createProfile, insert, toStatement, update } from '../../runs.ts';

const BOOK = 'POST /rooms/:id/bookings';
const INSERT = 'INSERT INTO booking (room_id) VALUES (7)';
const findRoom = (name) => `SELECT id FROM room WHERE short_name = '${name}'`;
const book = (name, path = `/rooms/${name}/bookings`) => [
  path,
  [findRoom(name), INSERT],
  [insert('booking', { room_id: 7 })],
];
const createRoutes = (ignore = [], only = []) => new RouteNames(createProfile(ignore).ignored, only);

/** Each request is `[path, statements, changes]`. */
function read(requests, options = {}) {
  const reader = new RequestReader({
    noise: createProfile().noise,
    routes: createRoutes(),
    ...options,
  });
  return requests.map(([path, texts, changes = []], at) => {
    const request = { method: 'POST', path, headers: {}, body: Buffer.alloc(0) };
    const readings = texts.map((text) => toStatement([0, text]).reading);
    return reader.read(
      { request, response: { status: 200, headers: {}, text: '' } },
      [at],
      changes,
      0,
      readings,
    );
  });
}
const listNames = (...args) => read(...args).map(({ name }) => name);

describe('the name of a row in a path', () => {
  it('should become a parameter if the request looks up the row and is about it', () => {
    const names = listNames([
      book('oak-elm-ash'),
      book('oak', '/r/oak'),
      ['/r/elm', [findRoom('elm'), 'SELECT * FROM booking']],
      ['/categories/tea/pin', ["SELECT * FROM shop_category WHERE title = 'tea'", 'SELECT * FROM login']],
      [
        '/go/home',
        ["UPDATE link SET hits = hits + 1 WHERE alias = 'home'"],
        [update('link', { hits: 0 }, { hits: 1 })],
      ],
    ]);
    assert.deepEqual(names, [BOOK, 'POST /r/:id', 'POST /r/:id', 'POST /categories/:id/pin', 'POST /go/:id']);
  });

  it('should not be seen in a word of a route that equals a value', () => {
    const order = [insert('orders', { status_id: 2 })];
    const requests = [
      [
        '/orders/7/paid',
        ["SELECT id FROM status WHERE name = 'paid'", 'UPDATE orders SET status_id = 2'],
        order,
      ],
      ['/orders/paid', ["DELETE FROM orders WHERE state = 'paid'"]],
      ['/users/admin', ["SELECT * FROM users WHERE role = 'admin'"]],
      ['/users/invite', ["INSERT INTO users (source) VALUES ('invite')"]],
      ['/api/checkout', ["SELECT * FROM permission WHERE name = 'checkout'", 'DELETE FROM orders'], order],
      ['/api/refund', ["SELECT * FROM permission WHERE name = 'refund'"]],
      ['/auth/login', ["UPDATE rate_limit SET n = n + 1 WHERE key = 'login'", 'SELECT * FROM users']],
    ];
    assert.deepEqual(
      listNames(requests),
      requests.map(([path]) => `POST ${path.replace('7', ':id')}`),
    );
  });

  it('should leave a pair to each of the first ten names, in case they are routes', () => {
    const countPairs = (names) => {
      const picker = new StatePicker({ isSingleTest: true });
      for (const request of read(names.map((name) => book(name)))) picker.add(request);
      return picker.finish().flatMap(({ pairs }) => pairs.filter(([a, b]) => a === b)).length;
    };
    assert.equal(countPairs(['oak', 'elm', 'ash', 'oak']), 3);
    assert.equal(countPairs([...'bcdfghjklmnpqrst'].map((letter) => `oa${letter}`)), 11);
  });

  it('should stay in the name that `ignore` or a regression has, and in no other', () => {
    const OAK = 'POST /rooms/oak/bookings';
    for (const routes of [createRoutes([OAK]), createRoutes([], [[OAK, `another ${OAK}`]])])
      assert.deepEqual(listNames([book('oak'), book('elm')], { routes }), [OAK, BOOK]);
    assert.deepEqual(listNames([book('oak')], { routes: createRoutes([BOOK], [[BOOK]]) }), [BOOK]);
  });
});

describe('a rerun of the tests', () => {
  const hashed = (name) => [`/rooms/${name}/bookings`, [findRoom('a digest'), INSERT]];
  function rerun(requests, isRerun = true) {
    const routes = createRoutes();
    read([hashed('oak'), hashed('elm')], { routes });
    return listNames(requests, { routes, isRerun }).map((name) => name.split('/')[2]);
  }

  it('should know a request by its place if no statement shows that its path has a random name', () => {
    assert.deepEqual(rerun([['/a/ping', []], hashed('ash'), hashed('fir'), hashed('yew')]), [
      'ping',
      'oak',
      'elm',
      'yew',
    ]);
  });

  it('should not rename a request that is known, that uses other tables, or that is to be raced anew', () => {
    assert.deepEqual(rerun([hashed('elm')]), ['elm']);
    assert.deepEqual(rerun([['/rooms/ash/bookings', [INSERT]]]), ['ash']);
    assert.deepEqual(rerun([hashed('ash')], false), ['ash']);
  });
});
