import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { sized } from '../../../../support/size.ts';
import { NOW, call, createProfile, insert, judgeRuns, name, remove, run, setKey, update } from '../runs.ts';

const judgeFirst = (...runs) => judgeRuns(...runs).at(0);
const balance = (value) => update('account', { balance: 100 }, { balance: value });
const BOTH = 'a:ok a:ok';
const ONE = 'a:ok a:refused';

/** A request with itself, of which a serial order refuses the second after the statement `check`. */
function judgeOnce(trial, write, check = 'SELECT 1') {
  return judgeFirst(trial, [() => run(ONE, write(), [[1, check]])], () => run('a:ok', write()));
}

describe('two requests at once', () => {
  const pay = (trial) =>
    judgeFirst(
      trial,
      [
        () =>
          run('pay:ok pay:ok', [balance(80), insert('audit', { left: 90 }), insert('audit', { left: 80 })]),
      ],
      () => run('pay:ok', [balance(90), insert('audit', { left: 90 })]),
    );
  const audit = (...amounts) => amounts.map((left) => insert('audit', { left }));

  it('should fail a lost update, and name its column and not the audit', () => {
    const anomaly = pay(run('pay:ok pay:ok', [...audit(90, 90), balance(90)]));
    assert.equal(name(anomaly), 'failure: lost update [account.balance]');
    assert.equal(
      anomaly.sentence,
      'pay and pay at once left `account.balance` at 90; one after the other, they leave 80',
    );
    assert.match(anomaly.remedy, /`account`.*FOR UPDATE/);
    assert.deepEqual(anomaly.rows[0], {
      service: 'db',
      table: 'account',
      found: [{ id: 1, balance: 90 }],
      expected: [{ id: 1, balance: 80 }],
      columns: ['balance'],
    });
    assert.equal(pay(run('pay:ok pay:ok', [...audit(80, 90), balance(80)])), undefined);
  });

  it('should call two new rows duplicates if they have one number, and not if they copy one old text', () => {
    const save = (trial, first, second) =>
      judgeFirst(
        run(
          'save:ok save:ok',
          [trial, trial].map((content) => insert('revision', { content })),
        ),
        [
          () =>
            run(
              'save:ok save:ok',
              [first, second].map((content) => insert('revision', { content })),
            ),
        ],
        () => run('save:ok', [insert('revision', { content: first })]),
      );
    assert.equal(name(save('INV-7', 'INV-7', 'INV-8')), 'failure: duplicate row [revision]');
    const [old, draft] = ['old', 'draft'].map((title) => ({ body: 'a long text '.repeat(20), title }));
    const anomaly = save(old, old, draft);
    assert.equal(name(anomaly), 'failure: inconsistent data [revision]');
    assert.match(anomaly.sentence, /left 2 rows with `revision.content.title` at "old"/);
  });

  it('should compare an amount that looks like a time in seconds', () => {
    const used = Math.round(Date.now() / 1000) + 1_000_000;
    const add = (bytes) => [update('quota', { used }, { used: used + bytes })];
    const upload = (bytes) =>
      judgeFirst(run(BOTH, add(bytes)), [() => run(BOTH, add(10_000))], () => run('a:ok', add(5000)));
    assert.equal(name(upload(5000)), 'failure: lost update [quota.used]');
    assert.equal(upload(10_000), undefined);
  });

  it('should accept clean refusals, but not one that has committed a part', () => {
    assert.equal(pay(run('pay:refused pay:ok', [balance(90), ...audit(90)])), undefined);
    assert.equal(pay(run('pay:refused pay:refused')), undefined);
    assert.equal(pay(run('pay:refused pay:ok', [balance(80), ...audit(90)])).severity, 'failure');
  });

  it('should blame a request that only the race has stopped for the part that it has committed', () => {
    const statements = [[0, 'INSERT INTO audit VALUES (80)', 'error: duplicate']];
    const anomaly = pay(run('pay:failed:500 pay:ok', [balance(80), ...audit(90)], statements));
    assert.equal(name(anomaly), 'failure: partial commit [audit]');
    assert.equal(
      anomaly.sentence,
      'pay and pay at once left `account.balance` at 80, although pay failed (500); pay alone leaves 90',
    );
  });

  it('should demand that a refusal that serial orders have too counts its attempt', () => {
    const attempts = (count) => [update('user', { attempts: 0 }, { attempts: count })];
    const guess = (trial) =>
      judgeFirst(trial, [() => run('a:refused:wrong a:refused:wrong', attempts(2))], () =>
        run('a:refused:wrong', attempts(1)),
      );
    assert.equal(
      name(guess(run('a:refused:wrong a:refused:wrong', attempts(1)))),
      'failure: lost update [user.attempts]',
    );
    assert.equal(guess(run('a:refused:busy a:refused:wrong', attempts(1))), undefined);
  });

  it('should name a warning by the code of the last error', () => {
    const write = () => [insert('member')];
    const insertion = [0, 'INSERT INTO "member" VALUES (1)', 'error: refused'];
    const failed = run('a:failed:500 a:ok', write(), [insertion, insertion, insertion]);
    failed.sent[0].reply = { status: 'error', errorCode: 'SQLSTATE 40001' };
    failed.sent[1].reply = { status: 'error', errorCode: 'SQLSTATE 23505' };
    const warning = judgeOnce(failed, write);
    assert.equal(name(warning), 'warning: concurrent error [member, SQLSTATE 23505]');
  });

  it('should warn about an error that no serial order has', () => {
    const write = () => [insert('member')];
    const failed = run('a:failed:500 a:ok', write(), [
      [0, 'INSERT INTO "member" VALUES (1)', 'error: duplicate'],
    ]);
    assert.equal(name(judgeOnce(failed, write)), 'warning: concurrent error [member]');
    assert.equal(
      judgeFirst(failed, [() => run('a:ok a:failed', write())], () => run('a:ok', write())),
      undefined,
    );
  });

  it('should fail a success that the data does not explain, whichever request won', () => {
    const write = () => [update('voucher', { used: false }, { used: true })];
    const trial = run(BOTH, write(), [], { results: ['"code 1"', '"code 2"'] });
    assert.equal(name(judgeOnce(trial, write)), 'failure: unexplained success [voucher.used]');
    assert.equal(judgeOnce(run('a:refused a:ok', write()), write), undefined);
  });

  it('should accept two successes that have done and returned the same, unless they take an amount', () => {
    const judgeBoth = (write) => name(judgeOnce(run(BOTH, write()), write));
    assert.equal(
      judgeBoth(() => [remove('login')]),
      undefined,
    );
    assert.equal(
      judgeBoth(() => [update('user', { state: 'new' }, { state: 'verified' })]),
      undefined,
    );
    assert.equal(
      judgeBoth(() => [balance(40)]),
      'failure: unexplained success [account.balance]',
    );
    assert.equal(
      judgeBoth(() => [remove('comment'), update('post', { comments: 1 }, { comments: 0 })]),
      undefined,
    );
    const reset = () => [update('user', { hash: 'old' }, { hash: `h${insert('').after.id}` })];
    assert.equal(judgeBoth(reset), 'failure: unexplained success [user.hash]');
  });

  it('should fail two users who have both got the one seat, and name its value', () => {
    const book = (owner) => [update('seat', { owner: null }, { owner })];
    const orders = [() => run('a:ok b:refused', book('ann')), () => run('a:refused b:ok', book('bob'))];
    const alone = [() => run('a:ok', book('ann')), () => run('b:ok', book('bob'))];
    const anomaly = judgeFirst(run('a:ok b:ok', book('ann')), orders, ...alone);
    assert.match(
      anomaly.sentence,
      /both succeeded, but left `seat.owner` at "ann", as if b had been turned away$/,
    );
    assert.equal(judgeFirst(run('a:ok b:refused', book('ann')), orders, ...alone), undefined);
  });

  it('should warn about an error of the database that only a race turns into a refusal', () => {
    const write = () => [insert('pref')];
    const trial = run('a:refused a:ok', write(), [[0, 'INSERT INTO pref VALUES (1)', 'error: duplicate']]);
    const anomaly = judgeFirst(trial, [() => run(BOTH, write())], () => run('a:ok', write()));
    assert.equal(name(anomaly), 'warning: concurrent refusal [pref]');
    assert.equal(judgeOnce(trial, write), undefined);
  });

  it('should give each wrong table a finding, and none to a table that is right or ignored', () => {
    const clicks = (count) => update('stats', { clicks: 0 }, { clicks: count });
    const list = (changes, ignore) => {
      const alone = () => run('a:ok', [clicks(1), balance(90)]);
      const orders = [() => run(BOTH, [clicks(2), balance(80)])];
      return judgeRuns(run(BOTH, changes), orders, alone, alone, createProfile(ignore)).map(
        ({ origin }) => origin,
      );
    };
    assert.deepEqual(list([clicks(1), balance(90)]), ['account.balance', 'stats.clicks']);
    assert.deepEqual(list([clicks(1), balance(80)]), ['stats.clicks']);
    for (const entry of ['stats', 'stats.clicks', 'st*'])
      assert.deepEqual(list([clicks(1), balance(90)], [entry]), ['account.balance']);
  });

  it('should not let a claim of one column cover a lost update of another', () => {
    const write = (total) => [update('order', { status: 'open', total: 0 }, { status: 'paid', total })];
    const list = (total) =>
      judgeRuns(run(BOTH, write(total)), [() => run(ONE, write(20))], () => run('a:ok', write(10)));
    assert.deepEqual(list(10).map(name), [
      'failure: stale check [order.status]',
      'failure: lost update [order.total]',
    ]);
    assert.deepEqual(list(20).map(name), ['failure: unexplained success [order.status]']);
  });

  it('should not let a wrong table hide that two others fit different orders', () => {
    const write = (x, y, clicks) => [
      update('x', { by: '' }, { by: x }),
      update('y', { by: '' }, { by: y }),
      update('stats', { clicks: 0 }, { clicks }),
    ];
    const orders = ['a', 'b'].map((last) => () => run('a:ok b:ok', write(last, last, 2)));
    const alone = ['a', 'b'].map((request) => () => run(`${request}:ok`, write(request, request, 1)));
    const list = (...values) => judgeRuns(run('a:ok b:ok', write(...values)), orders, ...alone).map(name);
    assert.deepEqual(list('a', 'b', 1), [
      'failure: lost update [stats.clicks]',
      'failure: lost update [y.by]',
    ]);
    assert.deepEqual(list('b', 'b', 1), ['failure: lost update [stats.clicks]']);
  });

  it('should name a duplicate with a rank, and a stale check', () => {
    const shelf = (place) => update('shelf', { place: 1 }, { place });
    const milk = () => insert('shelf', { place: 1 });
    const duplicate = judgeOnce(run(BOTH, [shelf(3), milk(), milk()]), () => [shelf(2), milk()]);
    assert.equal(name(duplicate), 'failure: duplicate row [shelf]');

    const list = (after) => [update('list', { closed: null, state: 'open', size: 0 }, after)];
    const [added, closed] = [{ size: 1 }, { closed: new Date(NOW).toISOString(), state: 'closed' }];
    const orders = [() => run('a:ok b:ok', list(added))];
    const alone = [() => run('a:ok', list(added)), () => run('b:ok', list(closed))];
    const stale = judgeFirst(run('a:ok b:ok', list({ ...added, ...closed })), orders, ...alone);
    assert.equal(name(stale), 'failure: stale check [list]');
    assert.match(stale.sentence, /`list.state` at "closed"/);
  });

  it('should tell a duplicate from an exceeded limit', () => {
    const write = () => [insert('booking')];
    const trial = run(BOTH, [...write(), ...write()]);
    const duplicate = judgeOnce(trial, write, 'SELECT id FROM booking');
    assert.equal(name(duplicate), 'failure: duplicate row [booking]');
    assert.equal(
      duplicate.sentence,
      'a and a at once left 2 rows in `booking`; one after the other, they leave 1',
    );
    assert.deepEqual([duplicate.rows[0].found.length, duplicate.rows[0].expected.length], [2, 1]);
    assert.equal(
      name(judgeOnce(trial, write, 'SELECT count(*) FROM booking')),
      'failure: limit exceeded [booking]',
    );
  });

  it('should tell a counter that passes its limit from one that is overwritten', () => {
    const write = () => [balance(40)];
    assert.equal(
      name(judgeOnce(run(BOTH, [balance(-20)]), write)),
      'failure: limit exceeded [account.balance]',
    );
    const paid = () => [balance(40), insert('audit')];
    const overwritten = judgeOnce(run(BOTH, [...paid(), insert('audit')]), paid, 'SELECT * FROM account');
    assert.equal(name(overwritten), 'failure: lost update [account.balance]');
  });

  it('should blame the row that was used twice, although it looks right', () => {
    const write = () => [remove('voucher'), insert('gift')];
    const anomaly = judgeOnce(run(BOTH, [...write(), insert('gift')]), write, 'SELECT * FROM voucher');
    assert.equal(name(anomaly), 'failure: used twice [voucher]');
  });

  it('should blame that row also if the second request does nothing instead of being refused', () => {
    const write = () => [remove('voucher'), insert('gift')];
    const list = (changes) =>
      judgeRuns(run(BOTH, changes), [() => run(BOTH, write())], () => run('a:ok', write())).map(name);
    assert.deepEqual(list([...write(), insert('gift')]), [
      'failure: used twice [voucher]',
      'failure: duplicate row [gift]',
    ]);
    assert.deepEqual(list(write()), []);
  });

  it('should let either copy of a request be the one that is refused', () => {
    const write = (attempts) => [balance(40), update('user', { attempts: 0 }, { attempts })];
    const judgeWith = (outcomes) =>
      judgeFirst(run(outcomes, write(2)), [() => run(ONE, write(2))], () => run('a:ok', write(1)));
    assert.equal(judgeWith('a:refused a:ok'), undefined);
    assert.equal(judgeWith(BOTH).severity, 'failure');
  });

  it('should name a repeated call', () => {
    const write = () => [call('POST /charges', { amount: 30 })];
    const anomaly = judgeOnce(run(BOTH, [...write(), ...write()]), write);
    assert.equal(name(anomaly), 'failure: repeated call [POST /charges]');
    assert.match(anomaly.sentence, /made 2 calls to `POST \/charges`; one after the other, they make 1$/);
  });

  it('should accept an empty cache, but not a stale one', () => {
    for (const expires of [true, false]) {
      const cached = (price) =>
        price === undefined ? [] : [setKey('price:*', 'price:1', `${price} euros`, expires)];
      const write = (sold, price) => [insert('sale', { sold }), ...cached(price)];
      const orders = [() => run('a:ok b:ok', write(10)), () => run('a:ok b:ok', write(12, 12))];
      const alone = [() => run('a:ok', write(10, 10)), () => run('b:ok')];
      assert.equal(judgeFirst(run('a:ok b:ok', write(12)), orders, ...alone), undefined);
      assert.equal(judgeFirst(run('a:ok b:ok', write(10, 10)), orders, ...alone).table, 'price:*');
    }
  });

  it('should give a lost update in Redis a remedy of Redis', () => {
    const cart = (...items) => [setKey('cart:*', 'cart:7', JSON.stringify(items))];
    const anomaly = judgeFirst(run(BOTH, cart('tea')), [() => run(BOTH, cart('tea', 'tea'))], () =>
      run('a:ok', cart('tea')),
    );
    assert.equal(name(anomaly), 'failure: lost update [cart:*]');
    assert.match(anomaly.remedy, /INCR/);
  });

  it('should show no secrets, and keep a sentence on one line', () => {
    const token = 'k3J9xQ2mZ8pLZq81LmN0a7Rt';
    const write = (n) => [
      update(
        'a\nb',
        { password: 'old', note: '' },
        { password: `hunter${n}`, note: `\u001B${'x '.repeat(999)}${n}` },
      ),
      setKey('session:*', `session:${token}`, JSON.stringify({ apiKey: `hunter${n}`, n })),
      setKey('token:*', 'token:hunter', `hunter${n}`),
    ];
    const anomaly = judgeFirst(run(BOTH, write(1)), [() => run(BOTH, write(2))], () => run('a:ok', write(1)));
    assert.equal(anomaly.rows.length, 3);
    assert.doesNotMatch(JSON.stringify(anomaly), new RegExp(`hunter|${token}|(x ){200}`));
    assert.doesNotMatch(anomaly.sentence + anomaly.origin + anomaly.remedy, /\p{Cc}/u);
  });

  it('should pass each shuffled serial order with fresh noise, and fail it after any damage', () => {
    for (let seed = 0; seed < sized({ quick: 20, full: 100 }); seed++) {
      const random = createRandom(seed);
      const token = () => `7f${Array.from({ length: 30 }, () => random.int(16).toString(16)).join('')}`;
      const time = () => new Date(NOW + random.int(1000)).toISOString();
      const plan = Array.from({ length: 1 + random.int(6) }, (_, id) => ({
        id,
        shape: random.int(4),
        n: random.int(3),
      }));
      const write = ({ id, shape, n }) =>
        [
          insert('row', { n, token: token(), at: time() }),
          update('row', { id, n: 9, at: '2001-09-09T01:46:40.000Z' }, { n, at: time() }),
          setKey('job:*', `job:${token()}`, JSON.stringify({ n, [token()]: [time()] })),
          call('POST /mail', { text: `${n} cups, see /orders/${token()}` }),
        ][shape];
      const make = (steps) => run(BOTH, random.shuffle(steps).map(write));
      const verdict = (steps) => judgeFirst(make(steps), [() => make(plan)], () => run('a:ok'))?.severity;
      const [first, ...rest] = plan;
      assert.equal(verdict(plan), undefined, `seed ${seed}`);
      for (const damaged of [rest, [{ ...first, n: 5 }, ...rest], [{ ...first, id: 99 }, ...plan]])
        assert.equal(verdict(damaged), 'failure', `seed ${seed}`);
    }
  });
});
