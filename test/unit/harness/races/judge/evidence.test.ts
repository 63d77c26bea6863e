import assert from 'node:assert/strict';
import { NOW, insert, judgeRuns, name, remove, run, update } from '../runs.ts';

const TIME = new Date(NOW).toISOString();

/**
 * Two equal requests. At once, both send what the first request of a serial order sends.
 *
 * @param send gets the number of requests that came before, and returns `[text, reply]` for each statement
 * @param makeChanges gets the number of requests, and whether they ran at once
 */
function judgeTwice(send, makeChanges, serialOutcomes = 'a:ok a:ok') {
  const list = (by, earlier) => send(earlier).map((statement) => [by, ...statement]);
  const trial = run('a:ok a:ok', makeChanges(2, true), [...list(0, 0), ...list(1, 0)]);
  const order = () => run(serialOutcomes, makeChanges(2, false), [...list(0, 0), ...list(1, 1)]);
  return judgeRuns(trial, [order], () => run('a:ok', makeChanges(1, false), list(0, 0)))[0];
}

describe('the statement that a finding blames', () => {
  const COUNT = 'SELECT count(*) FROM book';
  const RECOUNT = `UPDATE shelf SET books = (${COUNT})`;
  const SHELF = 'SELECT * FROM shelf';
  const SHELVE = ['INSERT INTO book VALUES (1)'];
  const read = (text, earlier) => [text, `SELECT 1: ${earlier}`];
  const store = (earlier) => [`UPDATE shelf SET books = ${earlier + 1}`];
  const judgeShelving = (send, more = []) =>
    judgeTwice(send, (count, isRace) => [
      update('shelf', { books: 0 }, { books: isRace ? 1 : count }),
      ...Array.from({ length: count }, () => insert('book')),
      ...more,
    ]);

  it('should be a write with a subquery, and not an unused read before or after it', () => {
    for (const send of [
      (earlier) => [SHELVE, [RECOUNT], read(SHELF, earlier), ['COMMIT']],
      (earlier) => [read(SHELF, earlier), SHELVE, [RECOUNT]],
    ]) {
      const anomaly = judgeShelving(send);
      assert.equal(name(anomaly), 'failure: lost update [shelf.books]');
      assert.equal(anomaly.decidedBy.text, RECOUNT);
      assert.match(anomaly.remedy, /^A subquery does not see .* in an earlier statement/);
    }
  });

  it('should be the read if its reply goes into the write, even if that has a subquery too', () => {
    const write = (earlier) => [`UPDATE shelf SET books = ${earlier + 1}, top = (SELECT max(id) FROM book)`];
    const { decidedBy, remedy } = judgeShelving((earlier) => [read(SHELF, earlier), SHELVE, write(earlier)]);
    assert.equal(decidedBy.text, SHELF);
    assert.match(remedy, /^Lock the row of `shelf` when reading it/);
  });

  it('should not be a read that follows the wrong write, even if other writes follow it', () => {
    for (const rest of [[], [SHELVE]]) {
      const send = (earlier) => [read(COUNT, earlier), store(earlier), read(SHELF, earlier), ...rest];
      assert.equal(judgeShelving(send).decidedBy.text, COUNT);
    }
    assert.equal(judgeShelving((earlier) => [store(earlier), read(SHELF, earlier)]).decidedBy, undefined);
  });

  it('should be a read after the last write if it decides whether to commit', () => {
    const send = (earlier) => [SHELVE, read(COUNT, earlier), [earlier === 0 ? 'COMMIT' : 'ROLLBACK']];
    const makeChanges = (_, isRace) => (isRace ? [insert('book'), insert('book')] : [insert('book')]);
    assert.equal(judgeTwice(send, makeChanges, 'a:ok a:refused').decidedBy.text, COUNT);
  });

  it('should not be a read whose reply differs only in noise', () => {
    const LOGIN = 'SELECT * FROM login';
    const send = (earlier) => [read(COUNT, earlier), read(LOGIN, earlier), store(earlier)];
    const blame = (seen) => judgeShelving(send, [update('login', { seen: null }, { seen })]).decidedBy.text;
    assert.equal(blame(TIME), COUNT);
    assert.equal(blame('the shelf'), LOGIN);
  });

  it('should not get the advice to take a lock that it has, if that lock ends too early', () => {
    const send = (earlier) => [read(`${SHELF} FOR UPDATE`, earlier), store(earlier)];
    assert.match(judgeShelving(send).remedy, /^The read's lock ends before `shelf` is written/);
  });
});

describe('a column with noise', () => {
  /** A serial order refuses the second request after its check. */
  function judgeChecked(check, change) {
    const send = (earlier) => [
      [check, `SELECT 1: ${earlier}`],
      ...(earlier === 0 ? [['INSERT INTO gift VALUES (1)']] : []),
    ];
    const makeChanges = (_, isRace) => [change, insert('gift'), ...(isRace ? [insert('gift')] : [])];
    return judgeTwice(send, makeChanges, 'a:ok a:refused');
  }
  const stamp = (...columns) =>
    update(
      'voucher',
      ...[null, TIME].map((value) => Object.fromEntries(columns.map((column) => [column, value]))),
    );

  it('should give way to a column of its row that is compared', () => {
    const change = update(
      'voucher',
      { state: 'open', updated_at: null },
      { state: 'used', updated_at: TIME },
    );
    const anomaly = judgeChecked('SELECT * FROM voucher', change);
    assert.equal(name(anomaly), 'failure: stale check [voucher.state]');
  });

  it('should give way to the table that the stale read has read', () => {
    const send = (earlier) => [
      ['SELECT * FROM gift', `SELECT ${earlier}`],
      ...(earlier === 0 ? [['INSERT INTO gift VALUES (1)']] : []),
    ];
    const anomaly = judgeTwice(send, (_, isRace) => [
      stamp('updated_at'),
      insert('gift'),
      ...(isRace ? [insert('gift')] : []),
    ]);
    assert.equal(name(anomaly), 'failure: duplicate row [gift]');
  });

  it('should name the finding if the requests check it, or nothing else', () => {
    const expected = 'failure: used twice [voucher.used_at]';
    assert.equal(name(judgeChecked('SELECT * FROM voucher', stamp('used_at'))), expected);
    const check = 'SELECT * FROM voucher WHERE used_at IS NULL';
    assert.equal(name(judgeChecked(check, stamp('updated_at', 'used_at'))), expected);
  });

  it('should not be guessed among several', () => {
    const anomaly = judgeChecked('SELECT * FROM voucher', stamp('updated_at', 'used_at'));
    assert.equal(name(anomaly), 'failure: used twice [voucher]');
  });
});

describe('a remedy and the schema', () => {
  /** The post 1 is deleted while a comment is added. */
  function judgeComment(values, parents) {
    const comment = () => ({ ...insert('comment', values), constraints: { parents, uniqueKeys: [] } });
    const orders = ['a:ok b:ok', 'a:refused b:ok'].map((outcomes) => () => run(outcomes, [remove('post')]));
    const alone = [() => run('a:ok', [comment()]), () => run('b:ok', [remove('post')])];
    return judgeRuns(run('a:ok b:ok', [comment(), remove('post')]), orders, ...alone)[0];
  }

  it('should advise a foreign key for the column that lacks it', () => {
    const { remedy } = judgeComment({ user_id: 1, votes: 1, post_id: 1 }, { user_id: 'users' });
    assert.match(remedy, /^Give `comment.post_id` a foreign key/);
    assert.match(judgeComment({ post_id: 2, reply_id: 1 }, { post_id: 'post' }).remedy, /`comment.reply_id`/);
  });

  it('should not take an equal number for an orphan if the foreign keys rule that out', () => {
    const anomaly = judgeComment({ user_id: 1, votes: 1, post_id: 2 }, { user_id: 'users', post_id: 'post' });
    assert.equal(name(anomaly), 'failure: inconsistent data [comment]');
  });

  it('should say so if a foreign key exists and was not enforced', () => {
    const { remedy } = judgeComment({ post_id: 1 }, { post_id: 'post' });
    assert.match(remedy, /^The foreign key of `comment.post_id` was not enforced/);
  });

  it('should advise a unique constraint only if the table has none but for generated values', () => {
    const suggest = (team, ...keys) => {
      const constraints = { parents: {}, uniqueKeys: [['id'], ...keys] };
      const join = () => ({ ...insert('member', { email: 'ann', team }), constraints });
      return judgeTwice(
        () => [],
        (_, isRace) => (isRace ? [join(), join()] : [join()]),
      ).remedy;
    };
    assert.match(suggest(null), /^Add a unique constraint to `member`/);
    assert.match(
      suggest(null, ['email', 'team']),
      /^`member` is already unique on \(email, team\), .* `team` is NULL/,
    );
    assert.match(
      suggest(1, ['id', 'email']),
      /^`member` is already unique on \(id, email\), but that allows these rows/,
    );
  });
});
