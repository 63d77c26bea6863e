import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { isSameState } from '../../../../../harness/races/observation/state.ts';
import { compareEqualRuns } from '../../../../../harness/races/search/repeat.ts';
import { NOW, createProfile, insert, nextId, run, setKey, update } from '../runs.ts';

const alone = (...changes) => run('pay:ok', changes);
const write = (value) => alone(insert('note', { value }));
const edit = (before, value) => alone(update('note', { value: before }, { value }));
const compare = (profile, first, again, isCacheRuledOut) =>
  compareEqualRuns([first, again], profile, isCacheRuledOut);
const compareAnew = (runs, isCacheRuledOut = false) =>
  compareEqualRuns(runs, createProfile(), isCacheRuledOut);
const isAlike = (profile, ...runs) => isSameState(...profile.noise.mask(runs));
const at = (offsetMs) => new Date(NOW + offsetMs).toISOString();
const TOKENS = ['k3J9xQ2mZ8pL', 'Zq81LmN0a7Rt', 'p0Wd7Yh2Kc5V', 'B6nT4sX9eG1u'];

describe('a number that differs only in the run with other ids', () => {
  const ADD = ['job', 'UPDATE stats SET total = total + 10'];
  const ids = [{ service: 'db', sequence: 'job_id_seq', first: 1, last: 2 }];
  const leave = (total, ...sent) => run('a:ok', [update('stats', { total: 0 }, { total })], sent, { ids });

  it('should be noise, unless that run has missed a job', () => {
    const compare = (second) => compareAnew([leave(20, ADD, ADD), second, leave(20, ADD, ADD)]);
    assert.equal(compare(leave(10, ADD, ADD)), undefined);
    assert.match(compare(leave(10, ADD)), /`stats.total` at 20, and then 10/);
  });
});

describe('Noise', () => {
  it('should learn ids, tokens and times, and name their columns', () => {
    const profile = createProfile();
    const [first, again] = [0, 1].map((n) =>
      alone(insert('login', { token: TOKENS[n], at: at(n), name: 'ann' })),
    );
    assert.equal(compare(profile, first, again), undefined);
    assert.deepEqual([...profile.data.noiseColumns].sort(), ['login.at', 'login.id', 'login.token']);
  });

  it('should report a cached balance, and learn it only when told that any number may be noise', () => {
    const profile = createProfile();
    const said = 'it left `note.value` at 9000, and then 8000';
    assert.equal(compare(profile, edit(10_000, 9000), edit(10_000, 8000)), said);
    assert.equal(compare(profile, edit(10_000, 9000), edit(10_000, 8000)), said);
    assert.equal(compare(profile, edit(10_000, 9000), edit(10_000, 8000), true), undefined);
    assert.equal(compare(profile, edit(10_000, 9000), edit(10_000, 7000)), undefined);
    assert.ok(profile.noise.hasEffect(edit(10_000, 7000)));
  });

  it('should learn a short code only when told that a cache is ruled out', () => {
    assert.match(compare(createProfile(), edit('', 'bfed'), edit('', '1a02')), /"bfed", and then "1a02"/);
    assert.equal(compare(createProfile(), edit('', 'bfed'), edit('', '1a02'), true), undefined);
  });

  it('should never learn a status, an outcome or a number of rows', () => {
    const differ = (first, again) => compare(createProfile(), first, again, true);
    assert.equal(
      differ(write('active'), write('closed')),
      'it left `note.value` at "active", and then "closed"',
    );
    assert.equal(differ(alone(), run('pay:refused:paid')), 'pay succeeded, and then was refused (paid)');
    assert.equal(differ(alone(insert('payment')), alone()), 'it left 1 row in `payment`, and then none');
  });

  it('should keep nulls, booleans and amounts in a noisy place', () => {
    const profile = createProfile();
    assert.equal(compare(profile, write(TOKENS[0]), write(TOKENS[1])), undefined);
    assert.equal(compare(profile, write(TOKENS[2]), write(TOKENS[3])), undefined);
    for (const other of [null, true]) assert.ok(compare(profile, write(TOKENS[0]), write(other)));
    assert.ok(compare(profile, write(`${TOKENS[0]} left 90`), write(`${TOKENS[1]} left 80`)));
    assert.ok(compare(profile, edit(TOKENS[0], TOKENS[1]), alone()));
  });

  it('should keep an id that equal runs agree on, since it is from the starting state', () => {
    const [ann, bob] = [nextId(), nextId()];
    const logIn = (user) => alone(...[user, nextId()].map((each) => insert('login', { user: each })));
    const profile = createProfile();
    assert.equal(compare(profile, logIn(ann), logIn(ann)), undefined);
    assert.ok(isAlike(profile, logIn(ann), logIn(ann)));
    assert.ok(!isAlike(profile, logIn(ann), logIn(bob)));
  });

  it('should mask a small number only if it follows the ids of a sequence', () => {
    const order = (id, number, ids = [{}]) => ({ ...write(`order ${id} is number ${number}`), ids });
    const profile = createProfile();
    assert.equal(compareEqualRuns([order(3, 3), order(4, 3), order(3, 3)], profile), undefined);
    assert.ok(isAlike(profile, order(3, 3), order(5, 3)));
    assert.ok(!isAlike(profile, order(3, 3), order(3, 4)));
    assert.ok(compareAnew([order(3, 3), order(3, 3), order(4, 3)]));
    assert.ok(compareAnew([order(3, 3, []), order(4, 3, []), order(3, 3, [])]));
  });

  it('should take from the catalogue that a default is random, and that a long number is an amount', () => {
    const learn = (role, make, values) =>
      compareAnew(values.map((value) => alone({ ...make(value).changes[0], roles: { value: role } })));
    assert.equal(learn('generated', write, [17, 42]), undefined);
    assert.ok(learn(undefined, write, [17, 42]));
    const pay = (value) => edit(5e10, value);
    assert.ok(learn('amount', write, [4e10, 3e10]));
    assert.equal(learn(undefined, write, [4e10, 3e10]), undefined);
    assert.ok(learn(undefined, pay, [4e10, 3e10]));
    assert.equal(learn('reference', pay, [4e10, 3e10]), undefined);
  });

  it('should apply noise only to its request, row and column', () => {
    const set = (request, id, values) =>
      run(`${request}:ok`, [update('wallet', { id, balance: 0, points: 0 }, values)]);
    const profile = createProfile();
    assert.equal(
      compare(profile, set('rent', 2, { balance: 1 }), set('rent', 2, { balance: 2 }), true),
      undefined,
    );
    const isMasked = (request, id, column) =>
      isAlike(profile, set(request, id, { [column]: 7 }), set(request, id, { [column]: 8 }));
    assert.ok(isMasked('rent', 2, 'balance'));
    assert.deepEqual(
      [isMasked('pay', 2, 'balance'), isMasked('rent', 1, 'balance'), isMasked('rent', 2, 'points')],
      [false, false, false],
    );
  });

  it('should learn a name that is new each time, but not a status that changes once', () => {
    assert.equal(compareAnew(['calm owl', 'bold fox', 'shy elk'].map(write)), undefined);
    assert.ok(compareAnew(['open', 'closed', 'closed'].map(write), true));
    assert.ok(compareAnew(['a', 'a b', 'a b c'].map((list) => edit('', list))));
  });

  it('should look into JSON in a text, its random names, and keys of Redis', () => {
    const store = (n, items) =>
      alone(setKey('cart:*', `cart:${TOKENS[n]}`, JSON.stringify({ [TOKENS[n]]: { items, id: nextId() } })));
    assert.equal(compare(createProfile(), store(0, 1), store(1, 1)), undefined);
    assert.ok(compare(createProfile(), store(0, 1), store(1, 2)));
  });

  it('should mask the present without having learned it, and see no effect in a touch', () => {
    const seconds = Math.floor(NOW / 1000);
    for (const [before, first, second] of [
      [seconds - 9, seconds, seconds + 1],
      [(NOW - 9000) * 1000, NOW * 1000, (NOW + 1) * 1000],
      [`${NOW - 9000}000000`, `${NOW}000000`, `${NOW + 1}000000`],
      [at(-9000), at(1), at(7)],
      [`{"seen":"${at(-9000)}"}`, `{"seen":"${at(1)}"}`, `{"seen":"${at(7)}"}`],
    ]) {
      const profile = createProfile();
      assert.ok(isAlike(profile, edit(null, first), edit(null, second)));
      assert.equal(profile.noise.hasEffect(edit(before, first)), false);
      assert.equal(profile.noise.hasEffect(edit(null, first)), true);
    }
  });

  it('should compare the items of a list, but not their order', () => {
    assert.ok(isAlike(createProfile(), edit([], ['a', 'b']), edit([], ['b', 'a'])));
    assert.ok(!isAlike(createProfile(), edit([], ['a', 'b']), edit([], ['b', 'b'])));
  });

  it('should compare any other time', () => {
    assert.ok(!isAlike(createProfile(), write('2031-05-05T09:30:00'), write('2031-05-05T10:00:00')));
    assert.ok(createProfile().noise.hasEffect(edit('2020-03-01T10:00:00Z', '2020-01-01T10:00:07Z')));
    assert.ok(createProfile().noise.hasEffect(edit('10:00:00', '10:30:00')));
  });

  it('should compare how far ahead an expiry lies, unless that is random', () => {
    const expire = (days, lateMs) => write(at(days * 86_400_000 + lateMs));
    const profile = createProfile();
    assert.equal(compare(profile, expire(30, 1), expire(30, 2)), undefined);
    assert.ok(isAlike(profile, expire(30, 3), expire(30, 4)));
    assert.ok(!isAlike(profile, expire(30, 3), expire(60, 4)));
    assert.equal(compare(profile, expire(30, 1), expire(31, 2)), undefined);
    assert.ok(isAlike(profile, expire(30, 3), expire(60, 4)));
  });

  it('should leave out the rows and columns of a timer, and no others of their tables', () => {
    const profile = createProfile();
    const beat = (id, values) => update('node', { id, beats: 1, owner: 'ann' }, values);
    profile.noise.learnTimers([insert('event', { kind: 'tick 1' }), beat(1, { beats: 2 })]);
    const listEffects = (...changes) => changes.map((change) => profile.noise.hasEffect(alone(change)));
    assert.deepEqual(listEffects(insert('event', { kind: 'tick 2' }), beat(1, { beats: 3 })), [false, false]);
    const others = [insert('event', { kind: 'sale' }), beat(1, { owner: 'bob' }), beat(2, { beats: 3 })];
    assert.deepEqual(listEffects(...others), [true, true, true]);
    assert.deepEqual([...profile.data.noiseColumns].sort(), ['node.beats', 'some rows of event']);
  });

  it('should leave out what the target ignores, and know the entries that match nothing', () => {
    const profile = createProfile(['rate:ann', 'log', 'users.seen', 'a(b']);
    const user = (values) => update('users', { seen: 'a', name: 'a' }, values);
    const listEffects = (...changes) => changes.map((change) => profile.noise.hasEffect(alone(change)));
    assert.deepEqual(listEffects(setKey('rate:*', 'rate:ann', 1), insert('log'), user({ seen: 'b' })), [
      false,
      false,
      false,
    ]);
    assert.deepEqual(listEffects(setKey('rate:*', 'rate:bob', 1), insert('login'), user({ name: 'b' })), [
      true,
      true,
      true,
    ]);
    assert.deepEqual(profile.ignored.unusedEntries, ['a(b']);
  });

  it('should mask random tokens of common alphabets and lengths', () => {
    const random = createRandom('tokens');
    const letters = 'abcdefghijklmnopqrstuvwxyz';
    const base62 = `${letters}${letters.toUpperCase()}0123456789`;
    for (const alphabet of ['0123456789abcdef', `${letters}0123456789`, base62, `${base62}+/`, `${base62}-_`])
      for (const length of [12, 21, 32, 64]) {
        const token = () => Array.from({ length }, () => alphabet[random.int(alphabet.length)]).join('');
        const profile = createProfile();
        for (let round = 0; round < 50; round++) {
          const [first, again] = [token(), token()];
          assert.equal(
            compare(profile, write(`see ${first}`), write(`see ${again}`)),
            undefined,
            `${first} ${again}`,
          );
        }
      }
  });
});
