import assert from 'node:assert/strict';
import { Queues } from '../../../../../harness/races/jobs/queues.ts';
import { insert, setKey, update } from '../judge/runs.ts';

const statement = (template, { reads = [], writes = [], service = 'db', ...rest }) => ({
  name: template,
  template,
  service,
  isBlocking: false,
  footprint: { reads, writes },
  ...rest,
});
const MAIL = statement('insert into mail', { writes: ['mail'], isLate: true });

function learn(poll, sent, changed) {
  return new Queues([poll], [poll], new Map([['order', { sent: [poll, ...sent], changed }]]));
}

const listCompared = (poll, sent, changed) =>
  learn(poll, sent, changed)
    .filter(changed, ['order'])
    .map(({ table }) => table);
const claim = (table, rest = '') => statement(`update ${table} ${rest}`, { writes: [table], isLate: true });

describe("a queue's own data", () => {
  it('should be left out, unless the job shows nowhere else', () => {
    assert.deepEqual(listCompared(claim('task'), [MAIL], [insert('task'), insert('mail')]), ['mail']);
    assert.deepEqual(listCompared(claim('task'), [], [insert('task')]), ['task']);
  });

  it('should not be a polled table that a request reads, whose old rows change, or that has a foreign key', () => {
    const compare = (row, ...sent) => listCompared(claim('task'), [MAIL, ...sent], [row, insert('mail')]);
    assert.deepEqual(compare(insert('task'), statement('select', { reads: ['task'] })), ['task', 'mail']);
    assert.deepEqual(compare(update('task', { state: 'new' }, { state: 'done' })), ['task', 'mail']);
    assert.deepEqual(compare({ ...insert('task'), roles: { owner: 'reference' } }), ['task', 'mail']);
  });

  it('should have the rest of its schema, unless the application writes there', () => {
    const [job, mail, other] = ['boss.job', 'mail', 'boss.other'].map((table) => insert(table));
    assert.deepEqual(learn(claim('boss.job'), [MAIL], [job, mail]).filter([other], ['order']), []);
    assert.deepEqual(listCompared(claim('boss.job'), [MAIL], [job, mail, other]), ['mail', 'boss.other']);
  });

  it("should have the keys with its script's prefix, unless another command writes one", () => {
    const script = statement('EVALSHA 1', { service: 'cache', writes: ['q:wait', 'q:active'], isLate: true });
    const changed = [setKey('q:total', 'q:total', 1), insert('mail')];
    const set = statement('SET q:', { service: 'cache', writes: ['q:total'] });
    assert.deepEqual(listCompared(script, [MAIL], changed), ['mail']);
    assert.deepEqual(listCompared(script, [MAIL, set], changed), ['q:total', 'mail']);
  });
});

describe('the deadline of an unfinished job', () => {
  const time = Date.now();
  const hasDeadline = (sql, afterMs) =>
    learn(claim('task', sql), [], []).hasDeadline(
      [insert('task', { at: new Date(time).toISOString() })],
      afterMs,
    );

  it('should be a time that the worker sets or compares, and not one by which it sorts', () => {
    assert.equal(hasDeadline('set at = now ( )'), true);
    assert.equal(hasDeadline('where now ( ) > at'), true);
    assert.equal(hasDeadline('set state = ? order by at limit ?'), false);
  });

  it('should lie ahead, if the job has failed', () => {
    assert.equal(hasDeadline('where at < now ( )', time - 1), true);
    assert.equal(hasDeadline('where at < now ( )', time + 1), false);
  });
});
