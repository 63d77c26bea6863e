import assert from 'node:assert/strict';
import { findFootprint } from '../../../../../harness/databases/footprint.ts';
import { PROTOCOLS } from '../../../../../harness/databases/wire.ts';
import { findReading, findReply } from '../../../../../harness/databases/statements/decode.ts';
import { Steering } from '../../../../../harness/databases/statements/steering.ts';
import { listBreaks } from '../../../../../harness/races/planning/breakpoints.ts';
import { HoldPlanner } from '../../../../../harness/races/planning/holds.ts';
import { NOW, createProfile, run as observe } from '../runs.ts';

const schema = {
  tables: { post: [], comment: ['post'], wallet: [], token: [], Ledger: [], audited: [] },
  views: ['summary'],
  functions: ['transfer'],
  triggered: ['audited'],
};

/** A serial run. A statement is SQL, or a command of Redis after `redis `, and may end with ` => outcome`. */
function runSerially(requests, changes = []) {
  const steerings = { db: new Steering('postgres'), cache: new Steering('redis') };
  const connection = { isInTransaction: false };
  let continues = false;
  let count = 0;
  const sent = requests.flatMap((texts, by) =>
    texts.map((line) => {
      const [source, outcome = 'ok'] = line.split(' => ');
      const [service, wire] = source.startsWith('redis ') ? ['cache', 'redis'] : ['db', 'postgres'];
      const text = source.replace(/^redis /, '');
      const statement = {
        text,
        outcome,
        reply: findReply({ text, outcome }, wire),
        connection: 1,
        continues,
      };
      const reading = { ...findReading(statement, wire), ...(source.endsWith('…') && { isPartial: true }) };
      steerings[service].begin(
        statement,
        {
          reading,
          source: wire === 'redis' ? undefined : source,
          backend: wire === 'redis' ? undefined : 1,
          bytes: [count, ++count],
        },
        connection,
      );
      steerings[service].end(statement);
      continues = source === 'BEGIN' || (continues && source !== 'COMMIT');
      const [traced] = steerings[service].take().statements;
      const footprint = findFootprint(traced, PROTOCOLS[wire], service === 'db' ? schema : undefined);
      const { dataKind } = PROTOCOLS[wire];
      return {
        ...traced,
        service,
        name: `${service} ${traced.template}`,
        dataKind,
        footprint,
        by,
        isJob: false,
      };
    }),
  );
  return { ...observe('a:ok b:ok', changes), sent };
}

const planner = new HoldPlanner(createProfile());
const show = ({ template, occurrence, isInside }) =>
  `${isInside ? 'inside ' : ''}${template.split(' ', 1)[0]} ${occurrence}`;
function listHolds(held, other, changes) {
  const run = runSerially([held, other], changes);
  return planner.listHolds([run, run], 0).map(show);
}

describe('the points at which a request is held', () => {
  const read = 'SELECT balance FROM wallet WHERE id = 7';
  const write = 'UPDATE wallet SET balance = 110 WHERE id = 7';
  const changed = (table, before, after) => [
    { kind: 'row', service: 'db', table, key: ['id'], before, after },
  ];
  const deposited = changed('wallet', { id: 7, balance: 100 }, { id: 7, balance: 110 });

  it('should lie before a write that follows a conflicting read, and before its commit', () => {
    assert.deepEqual(listHolds([read, write], [read, write], deposited), ['update 1']);
    assert.deepEqual(listHolds(['BEGIN', read, write, 'COMMIT'], [write], deposited), [
      'update 1',
      'commit 1',
    ]);
  });

  it('should lie before the lock of a whole table, unless the request begins with it', () => {
    const list = (...steps) => listHolds(['BEGIN', ...steps, write, 'COMMIT'], [read, write], deposited);
    assert.ok(list(read, 'LOCK TABLE wallet').includes('lock 1'));
    assert.deepEqual(list('LOCK TABLE wallet', read), ['update 1', 'commit 1']);
  });

  it('should lie before the write of a request whose repetition is refused before it writes', () => {
    assert.deepEqual(planner.listHolds([runSerially([[read, write], [read]], deposited)], 0).map(show), [
      'update 1',
    ]);
  });

  it('should lie before a later read whose result the other request changes, and before no other read', () => {
    const view = (post, wallet) => [`SELECT * FROM post => SELECT ${post}`, `${read} => SELECT ${wallet}`];
    const drop = ['WITH gone AS (DELETE FROM post) DELETE FROM wallet'];
    const changes = [...changed('post', { id: 1 }, null), ...changed('wallet', { id: 7 }, null)];
    const list = (later) =>
      planner.listHolds([runSerially([view(1, 1), drop], changes), runSerially([later, drop], changes)], 0);
    assert.deepEqual(list(view(0, 0)).map(show), ['select 1']);
    assert.deepEqual(list(view(0, 0).slice(0, 1)).map(show), ['select 1']);
    assert.deepEqual([list(view(0, 1)), list(view(1, 0))], [[], []]);
  });

  it('should be none in a table that the target ignores', () => {
    const both = runSerially(
      [
        [read, write],
        [read, write],
      ],
      deposited,
    );
    assert.deepEqual(new HoldPlanner(createProfile(['wallet'])).listHolds([both], 0), []);
    assert.equal(new HoldPlanner(createProfile(['wallet.seen'])).listHolds([both], 0).length, 1);
  });

  it('should not depend on the names of savepoints', () => {
    const list = (name) => {
      const run = runSerially(
        [['BEGIN', `SAVEPOINT ${name}`, write, `RELEASE SAVEPOINT ${name}`, 'COMMIT'], [write]],
        deposited,
      );
      return planner.listHolds([run, run], 0);
    };
    assert.equal(list('s1_x4').length, 1);
    assert.deepEqual(list('s1_x4'), list('s1_x9'));
  });

  it('should be none if the requests touch other tables, or only read', () => {
    assert.deepEqual(listHolds([read, write], ['INSERT INTO post VALUES (1)']), []);
    assert.deepEqual(listHolds([read, `${read} FOR UPDATE`], [read]), []);
  });

  it('should lie inside a single write, and inside one that decides by what it reads', () => {
    const insert = 'INSERT INTO post SELECT 1 WHERE NOT EXISTS (SELECT FROM post)';
    assert.deepEqual(listHolds([write], [read]), ['inside update 1']);
    assert.deepEqual(listHolds(['SELECT * FROM post', insert], [insert]), ['insert 1', 'inside insert 1']);
  });

  for (const [what, other] of Object.entries({
    'a view': 'SELECT * FROM summary',
    'a function': 'SELECT transfer(1)',
    'a procedure': 'CALL anything()',
    'a trigger': 'INSERT INTO audited VALUES (1)',
    'a statement that was cut': 'SELECT a, b, c…',
    'a quoted name with a schema': 'SELECT * FROM "billing"."wallet"',
    'a write in a WITH': 'WITH gone AS (DELETE FROM wallet RETURNING id) SELECT 1',
  }))
    it(`should see a conflict through ${what}`, () => {
      assert.deepEqual(listHolds(['BEGIN', write, 'COMMIT'], [other]), ['commit 1']);
    });

  it('should see a conflict between a child and the deletion of its parent, and not with another table', () => {
    const comment = ['SELECT id FROM post', 'INSERT INTO comment VALUES (1)'];
    assert.deepEqual(listHolds(comment, ['DELETE FROM post']), ['insert 1']);
    assert.deepEqual(listHolds(comment, ['DELETE FROM "Ledger"']), []);
  });

  it('should see a conflict in a table that changes although no statement names it', () => {
    const held = ['BEGIN', 'DELETE FROM "Ledger"', 'COMMIT'];
    assert.deepEqual(listHolds(held, [read], deposited), ['commit 1']);
    assert.deepEqual(listHolds(held, [read]), []);
  });

  it('should leave out a table that every request only touches, but not a guard or a change', () => {
    const touch = ['SELECT * FROM token', 'UPDATE token SET used = $1'];
    const use = (before, after) => changed('token', { id: 1, used: before }, { id: 1, used: after });
    const times = use('2026-01-01T10:00:00Z', new Date(NOW).toISOString());
    const list = (changes, last) => {
      const alone = [...Array(9).fill(touch), last].map((texts) => runSerially([texts]));
      return new HoldPlanner(createProfile(), alone)
        .listHolds([runSerially([touch, touch], changes)], 0)
        .map(show);
    };
    assert.deepEqual(list(times, touch), []);
    assert.deepEqual(list(times, [write]), ['update 1']);
    assert.deepEqual(list(use(false, true), touch), ['update 1']);
  });

  it('should be the first two and the last of a loop', () => {
    const loop = [read, ...Array.from({ length: 50 }, (_, at) => `INSERT INTO wallet VALUES (${at}, 'x')`)];
    assert.deepEqual(listHolds(loop, [write]), ['insert 1', 'insert 2', 'insert 50']);
  });

  it('should lie before a write to Redis that follows a read', () => {
    const cart = ['redis GET cart:7', 'redis SET cart:7 tea'];
    assert.deepEqual(listHolds(cart, cart), ['SET 1']);
    assert.deepEqual(listHolds(cart.slice(1), cart), ['SET 1']);
    assert.deepEqual(listHolds(cart, [write]), []);
  });
});

describe('the points at which a connection is broken', () => {
  it('should be the writes, and the commits of transactions that have written', () => {
    const alone = [
      'BEGIN',
      'SELECT * FROM post',
      'COMMIT',
      'BEGIN',
      'DELETE FROM token',
      'COMMIT',
      'redis DEL k',
    ];
    assert.deepEqual(listBreaks(runSerially([alone]), createProfile()).map(show), [
      'delete 1',
      'commit 1',
      'DEL 1',
    ]);
  });
});
