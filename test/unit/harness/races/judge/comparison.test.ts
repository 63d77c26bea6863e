import assert from 'node:assert/strict';
import { createProfile, insert, judgeRuns, name, remove, run, setKey, update } from '../runs.ts';

const cart = (version) => update('cart', { version: 0 }, { version });
const READ = 'SELECT * FROM cart';
const CHECK = 'UPDATE cart SET version = 1';

/**
 * Both requests succeed one after the other. At once, the first loses a version check.
 *
 * @param write returns the changes beside the cart that a given number of requests make
 */
function judgeLoser(texts, write) {
  const send = (by, outcome) => texts.map((text) => [by, text, text === CHECK ? outcome : 'ok']);
  const trial = run(
    'a:refused a:ok',
    [cart(1), ...write(2)],
    [...send(0, 'UPDATE 0'), ...send(1, 'UPDATE 1')],
  );
  const order = () => run('a:ok a:ok', [cart(2), ...write(2)]);
  return judgeRuns(trial, [order], () => run('a:ok', [cart(1), ...write(1)], send(0, 'UPDATE 1'))).map(name);
}

describe('the bookkeeping of a request', () => {
  const LOG = 'INSERT INTO log VALUES (1)';
  const lines = (count) => Array.from({ length: count }, () => insert('log'));

  it('should be what a loser adds before it reads or after it has lost, and not in between', () => {
    assert.deepEqual(judgeLoser([LOG, READ, CHECK], lines), ['warning: partial commit [log]']);
    assert.deepEqual(judgeLoser([READ, CHECK, LOG], lines), ['warning: partial commit [log]']);
    assert.deepEqual(judgeLoser([READ, LOG, CHECK], lines), ['failure: partial commit [cart]']);
  });

  it('should begin again after a lock that it has not got, whatever replies differ later', () => {
    const LOCK = 'SELECT pg_try_advisory_lock(1)';
    const judge = (...texts) => {
      const alone = () =>
        run(
          'a:ok',
          [cart(1), ...lines(1)],
          [...texts, READ, CHECK, LOG].map((text) => [0, text, '1']),
        );
      const trial = run(
        'a:refused a:ok',
        [cart(1), ...lines(2)],
        [...texts, LOG].map((text) => [0, text, text === READ ? '1' : '2']),
      );
      return judgeRuns(trial, [() => run('a:ok a:ok', [cart(2), ...lines(2)])], alone).map(
        ({ severity }) => severity,
      );
    };
    assert.deepEqual(judge(LOCK), ['warning']);
    assert.deepEqual(judge(READ, LOG, LOCK), ['failure']);
  });

  it('should be a count, but neither an amount nor a row that is used up', () => {
    const texts = ['SELECT * FROM tally', 'UPDATE tally SET n = 1', READ, CHECK];
    const judge = (write) => judgeLoser(texts, write).map((found) => found.split(':')[0]);
    assert.deepEqual(
      judge((count) => [update('tally', { n: 5 }, { n: 5 + count })]),
      ['warning'],
    );
    assert.deepEqual(
      judge((count) => [update('tally', { n: 50 }, { n: 50 - 10 * count })]),
      ['failure'],
    );
    assert.deepEqual(
      judge((count) => Array.from({ length: count }, (_, id) => remove('tally', { id }))),
      ['failure'],
    );
  });

  it('should be what a request also writes when a serial order refuses it', () => {
    const judge = (serialLines) => {
      const sent = [
        [0, READ],
        [0, LOG],
        [0, CHECK, 'UPDATE 0'],
      ];
      const order = () => run('a:ok a:refused:done', [cart(1), ...lines(serialLines)], [[1, LOG]]);
      const alone = () => run('a:ok', [cart(1), ...lines(1)]);
      return judgeRuns(run('a:refused:busy a:ok', [cart(1), ...lines(3)], sent), [order], alone).map(name);
    };
    assert.deepEqual(judge(2), []);
    assert.deepEqual(judge(1), ['failure: partial commit [cart]']);
  });

  it('should be free to come in another order than the data, unless a request reads it', () => {
    const write = (owner, last) => [
      update('cart', { owner: '' }, { owner }),
      update('seen', { last: '' }, { last }),
    ];
    const orders = ['a', 'b'].map((last) => () => run('a:ok b:ok', write(last, last)));
    const alone = ['a', 'b'].map((request) => () => run(`${request}:ok`, write(request, request)));
    const judge = (...texts) => {
      const sent = [0, 1].flatMap((by) => texts.map((text) => [by, text]));
      return judgeRuns(run('a:ok b:ok', write('a', 'b'), sent), orders, ...alone).map(
        ({ severity }) => severity,
      );
    };
    const touch = 'UPDATE seen SET last = 1';
    assert.deepEqual(judge(touch, READ, CHECK), ['warning']);
    assert.deepEqual(judge(READ, touch, CHECK), ['failure']);
    assert.deepEqual(judge('SELECT * FROM seen', touch, READ, CHECK), ['failure']);
  });

  it('should not excuse a count that is lost', () => {
    const rate = (count) => [setKey('rate', 'rate', count, true)];
    const judge = (count) =>
      judgeRuns(run('a:ok a:ok', rate(count)), [() => run('a:ok a:ok', rate(2))], () => run('a:ok', rate(1)));
    assert.deepEqual(judge(1).map(name), ['failure: lost update [rate]']);
    assert.deepEqual(judge(2), []);
  });

  it('should be no evidence that a request has done anything', () => {
    const { bookkeeping } = createProfile();
    const hasEffect = (value, expires) =>
      bookkeeping.hasEffect(run('a:ok', [setKey('key', 'key', value, expires)]));
    assert.deepEqual([hasEffect(1, true), hasEffect(1, false), hasEffect('tea', true)], [false, true, true]);
  });
});
