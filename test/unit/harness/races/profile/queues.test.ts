import assert from 'node:assert/strict';
import { hasDeadline } from '../../../../../harness/races/profile/deadlines.ts';
import { createProfile, insert, setKey, toStatement, update } from '../runs.ts';

const MAIL = toStatement(['job', 'INSERT INTO mail VALUES (1)']);

/** @param poll the statement that takes the job of the request `order` */
function learn(poll, sent, changed) {
  const profile = createProfile();
  const { data, idle, queues } = profile;
  idle.learn([poll], 1000);
  data.typicalRuns.set('order', { sent: [poll, ...sent], changed });
  queues.learn(idle.polls);
  return profile;
}

const listCompared = (poll, sent, changed) =>
  learn(poll, sent, changed)
    .queues.removeInternalData(changed, ['order'])
    .map(({ table }) => table);
// The schema of `toStatement` has no qualified names.
const claim = (table, rest = 'SET state = 1') => toStatement(['job', `UPDATE "${table}" ${rest}`]);

describe("a queue's own data", () => {
  it('should be left out, unless the job shows nowhere else', () => {
    assert.deepEqual(listCompared(claim('task'), [MAIL], [insert('task'), insert('mail')]), ['mail']);
    assert.deepEqual(listCompared(claim('task'), [], [insert('task')]), ['task']);
  });

  it('should not be a polled table that a request reads, whose old rows change, or that has a foreign key', () => {
    const compare = (row, ...sent) => listCompared(claim('task'), [MAIL, ...sent], [row, insert('mail')]);
    assert.deepEqual(compare(insert('task'), toStatement([0, 'SELECT * FROM task'])), ['task', 'mail']);
    assert.deepEqual(compare(update('task', { state: 'new' }, { state: 'done' })), ['task', 'mail']);
    assert.deepEqual(compare({ ...insert('task'), roles: { owner: 'reference' } }), ['task', 'mail']);
  });

  it('should have the rest of its schema, unless the application writes there', () => {
    const [job, mail, other] = ['boss.job', 'mail', 'boss.other'].map((table) => insert(table));
    assert.deepEqual(
      learn(claim('boss.job'), [MAIL], [job, mail]).queues.removeInternalData([other], ['order']),
      [],
    );
    assert.deepEqual(listCompared(claim('boss.job'), [MAIL], [job, mail, other]), ['mail', 'boss.other']);
  });

  it("should have the keys with its script's prefix, unless another command writes one", () => {
    const script = {
      ...toStatement(['job', 'redis EVALSHA 1 2 q:wait q:active']),
      traits: { verb: 'script' },
    };
    const changed = [setKey('q:total', 'q:total', 1), insert('mail')];
    const set = toStatement([0, 'redis SET q:total 1']);
    assert.deepEqual(listCompared(script, [MAIL], changed), ['mail']);
    assert.deepEqual(listCompared(script, [MAIL, set], changed), ['q:total', 'mail']);
  });
});

describe('the deadline of an unfinished job', () => {
  const time = Date.now();
  const entry = insert('task', { at: new Date(time).toISOString() });
  const findsDeadline = (sql, afterMs) => hasDeadline([entry], learn(claim('task', sql), [], []), afterMs);

  it('should be a time that the worker sets or compares, and not one by which it sorts', () => {
    assert.equal(findsDeadline('SET at = now()'), true);
    assert.equal(findsDeadline('SET state = 1 WHERE now() > at'), true);
    assert.equal(findsDeadline('SET state = 1 ORDER BY at LIMIT 1'), false);
  });

  it('should lie ahead, if the job has failed', () => {
    assert.equal(findsDeadline('SET state = 1 WHERE at < now()', time - 1), true);
    assert.equal(findsDeadline('SET state = 1 WHERE at < now()', time + 1), false);
  });
});
