/** The state machine of the members: wishes of the operator, and views that are replaced. */
import assert from 'node:assert/strict';
import { Views } from '../../../../targets/hash-ring/views.ts';

describe('views of the hash ring', () => {
  let views;
  const membership = () => views.read().value;
  beforeEach(() => (views = new Views(['n1', 'n2'])));

  it('should record which members are wanted, and leave the view as it is', () => {
    views.apply(1, { f: 'want', change: 'add', node: 'n3' });
    views.apply(2, { f: 'want', change: 'add', node: 'n3' });
    views.apply(3, { f: 'want', change: 'remove', node: 'n1' });
    assert.deepEqual(membership(), {
      view: { epoch: 0, members: ['n1', 'n2'], next: null },
      wanted: ['n2', 'n3'],
    });
  });

  it('should replace a view once, and number the next one by its log entry', () => {
    const change = { f: 'replace', epoch: 0, members: ['n1', 'n2'], next: ['n2'] };
    assert.equal(views.apply(4, change).ok, true);
    const after = { epoch: 4, members: ['n1', 'n2'], next: ['n2'] };
    assert.deepEqual(membership().view, after);
    assert.equal(views.apply(5, change).ok, false);
    assert.deepEqual(membership().view, after);
  });

  it('should not let the last member leave', () => {
    assert.equal(views.apply(1, { f: 'want', change: 'remove', node: 'n1' }).ok, true);
    assert.equal(views.apply(2, { f: 'want', change: 'remove', node: 'n2' }).ok, false);
    assert.deepEqual(membership().wanted, ['n2']);
  });

  it('should be the same after it was saved and restored', () => {
    views.apply(1, { f: 'want', change: 'add', node: 'n3' });
    views.apply(2, { f: 'replace', epoch: 0, members: ['n1', 'n2'], next: ['n1'] });
    const copy = new Views(['other']);
    copy.restore(views.save());
    assert.deepEqual(copy.read(), views.read());
  });
});
