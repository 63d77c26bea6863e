import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { Noise } from '../../../../../harness/races/judge/noise.ts';
import { insert, nextId, run, setKey, update } from './runs.ts';

const alone = (...changes) => run('pay:ok', changes);
const write = (value) => alone(insert('note', { value }));
const edit = (before, value) => alone(update('note', { value: before }, { value }));
const TOKENS = ['k3J9xQ2mZ8pL', 'Zq81LmN0a7Rt', 'p0Wd7Yh2Kc5V', 'B6nT4sX9eG1u'];

describe('Noise', () => {
  it('should learn ids, tokens and times, and name their columns', () => {
    const noise = new Noise();
    const [first, again] = [0, 1].map((at) =>
      alone(insert('login', { token: TOKENS[at], at: `2020-01-01T10:00:0${at}Z`, name: 'ann' })),
    );
    assert.equal(noise.compare(first, again), undefined);
    assert.deepEqual(noise.columns, ['login.at', 'login.id', 'login.token']);
  });

  it('should report a cached balance, and learn it only when told that any number may be noise', () => {
    const noise = new Noise();
    const said = 'it left `note.value` at 9000, and then 8000';
    assert.equal(noise.compare(edit(10_000, 9000), edit(10_000, 8000)), said);
    assert.equal(noise.compare(edit(10_000, 9000), edit(10_000, 8000)), said);
    assert.equal(noise.compare(edit(10_000, 9000), edit(10_000, 8000), true), undefined);
    assert.equal(noise.compare(edit(10_000, 9000), edit(10_000, 7000)), undefined);
    assert.ok(noise.hasEffect(edit(10_000, 7000)));
  });

  it('should learn a short code only when told that a cache is ruled out', () => {
    assert.match(new Noise().compare(edit('', 'bfed'), edit('', '1a02')), /"bfed", and then "1a02"/);
    assert.equal(new Noise().compare(edit('', 'bfed'), edit('', '1a02'), true), undefined);
  });

  it('should never learn a status, an outcome or a number of rows', () => {
    const compare = (first, again) => new Noise().compare(first, again, true);
    assert.equal(
      compare(write('active'), write('closed')),
      'it left `note.value` at "active", and then "closed"',
    );
    assert.equal(compare(alone(), run('pay:refused:paid')), 'pay succeeded, and then was refused (paid)');
    assert.equal(compare(alone(insert('payment')), alone()), 'it left 1 row in `payment`, and then none');
  });

  it('should keep nulls, booleans, amounts and old values in a noisy place', () => {
    const noise = new Noise();
    assert.equal(noise.compare(write(TOKENS[0]), write(TOKENS[1])), undefined);
    assert.equal(noise.compare(write(TOKENS[2]), write(TOKENS[3])), undefined);
    for (const other of [null, true, 'none']) assert.ok(noise.compare(write(TOKENS[0]), write(other)));
    assert.ok(noise.compare(write(`${TOKENS[0]} left 90`), write(`${TOKENS[1]} left 80`)));
    const moved = (value) =>
      alone(insert('note', { value }), update('user', { token: TOKENS[0] }, { token: null }));
    assert.ok(noise.compare(moved(TOKENS[0]), moved(TOKENS[1])));
    assert.ok(noise.compare(edit(TOKENS[0], TOKENS[1]), alone()));
  });

  it('should keep an id that both runs have, since it is from the starting state', () => {
    const [ann, bob] = [nextId(), nextId()];
    const logIn = (...users) => alone(...[...users, nextId()].map((user) => insert('login', { user })));
    assert.equal(new Noise().compare(logIn(ann, ann, bob), logIn(ann, bob, ann)), undefined);
    assert.ok(new Noise().compare(logIn(ann, ann, bob), logIn(ann, bob, bob)));
  });

  it('should look into JSON in a text, its random names, and keys of Redis', () => {
    const store = (at, items) =>
      alone(
        setKey('cart:*', `cart:${TOKENS[at]}`, JSON.stringify({ [TOKENS[at]]: { items, id: nextId() } })),
      );
    assert.equal(new Noise().compare(store(0, 1), store(1, 1)), undefined);
    assert.ok(new Noise().compare(store(0, 1), store(1, 2)));
  });

  it('should mask times that were equal by chance, and see no effect in a touch', () => {
    const seconds = Math.floor(Date.now() / 1000);
    for (const [before, after] of [
      [seconds, seconds + 2],
      ['2020-01-01', '2020-01-02'],
      ['2020-01-01T10:00:00+00:00', '2020-01-01T10:00:07+00:00'],
      ['{"seen":"2020-01-01 10:00:00"}', '{"seen":"2020-01-01 10:00:01"}'],
    ]) {
      const noise = new Noise();
      noise.compare(write(before), write(before));
      const [found, expected] = noise.mask([write(before), write(after)]);
      assert.equal(found[0].text, expected[0].text);
      assert.equal(noise.hasEffect(edit(before, after)), false);
      assert.equal(noise.hasEffect(edit(null, after)), true);
    }
  });

  it('should keep a time that was extended or moved back', () => {
    const extend = (month) => edit('2020-03-01T10:00:00Z', `2020-0${month}-01T10:00:00Z`);
    assert.equal(new Noise().compare(extend(4), extend(4)), undefined);
    assert.ok(new Noise().compare(extend(4), extend(5)));
    assert.ok(new Noise().hasEffect(edit('2020-03-01T10:00:00Z', '2020-01-01T10:00:07Z')));
    assert.ok(new Noise().hasEffect(edit('10:00:00', '10:30:00')));
  });

  it('should leave out an ignored table of one service', () => {
    const noise = new Noise();
    noise.ignore('db', 'heartbeat');
    assert.equal(noise.hasEffect(alone(insert('heartbeat'))), false);
    assert.equal(noise.hasEffect(alone({ ...insert('heartbeat'), service: 'other' })), true);
    assert.deepEqual(noise.columns, ['heartbeat.*']);
  });

  it('should mask random tokens of the usual alphabets and lengths', () => {
    const random = createRandom('tokens');
    const letters = 'abcdefghijklmnopqrstuvwxyz';
    const base62 = `${letters}${letters.toUpperCase()}0123456789`;
    for (const alphabet of ['0123456789abcdef', `${letters}0123456789`, base62, `${base62}+/`, `${base62}-_`])
      for (const length of [12, 21, 32, 64]) {
        const token = () => Array.from({ length }, () => alphabet[random.int(alphabet.length)]).join('');
        const noise = new Noise();
        for (let round = 0; round < 50; round++) {
          const [first, again] = [token(), token()];
          assert.equal(
            noise.compare(write(`see ${first}`), write(`see ${again}`)),
            undefined,
            `${first} ${again}`,
          );
        }
      }
  });
});
