import assert from 'node:assert/strict';
import { TermWatch } from '../../../../../harness/run/faults/term-watch.ts';

/** Each call of the returned functions takes one nanosecond. */
function createWatch({ reroutes = false } = {}) {
  let nowNs = 0;
  const entries = [];
  const rivalled = [];
  const watch = new TermWatch({
    time: { now: () => nowNs },
    recordTerm(node, { term, write, hasRival }) {
      entries.push(`${node} ${term}${write ? ' wrote' : ''}`);
      if (hasRival) rivalled.push(node);
    },
    wasRerouted: () => reroutes,
  });
  const add = (entry) => watch.add({ process: 0, f: 'write', value: 1, time: ++nowNs, ...entry });
  return {
    entries,
    rivalled,
    add,
    /** `false` is the response of a follower. */
    respond(node, terms, tookNs = 0) {
      for (const term of terms) {
        const role = term === false ? { leads: false, epoch: 0 } : { leads: true, epoch: term, group: '' };
        watch.addResponse(node, role, ++nowNs - tookNs);
      }
    },
    write(node, completion = {}) {
      add({ type: 'invoke', f: completion.f ?? 'write' });
      return add({ type: 'ok', node, ...completion });
    },
  };
}

describe('TermWatch', () => {
  it('should record a term once, after two responses in a row', () => {
    const { respond, entries } = createWatch();
    respond('n1', [false, 4, false, 0, 0, 0]);
    assert.deepEqual(entries, ['n1 0']);
  });

  it('should note a rival only while that node says that it leads', () => {
    const { respond, rivalled } = createWatch();
    respond('n1', [1, 1, false]);
    respond('n2', [2, 2]);
    respond('n3', [2, 2]);
    assert.deepEqual(rivalled, ['n3']);
  });

  it('should not count a write that the client has sent to another node', () => {
    for (const reroutes of [true, false]) {
      const { respond, write } = createWatch({ reroutes });
      respond('n1', [4, 4]);
      assert.equal(write('n1'), !reroutes);
    }
  });

  it('should not count two requests that overlap', () => {
    const { respond, entries } = createWatch();
    respond('n1', [4, 4], 2);
    assert.deepEqual(entries, []);
  });

  it("should not believe a leader that shows its successor's term, until it has served a write", () => {
    const { respond, write, entries } = createWatch();
    respond('n1', [4, 4, 5, 5, 5]);
    assert.deepEqual(entries, ['n1 4']);
    write('n1');
    respond('n1', [5]);
    assert.deepEqual(entries, ['n1 4', 'n1 5 wrote']);
  });

  it("should not pair a write with the predecessor's term, which a new leader of etcd shows at first", () => {
    const { respond, write, entries } = createWatch();
    respond('n2', [4, 4]);
    write('n2');
    respond('n2', [5, 5]);
    assert.deepEqual(entries, ['n2 4']);
  });

  it('should count only a write that the leader has acknowledged between two responses', () => {
    const { respond, write, add, entries } = createWatch();
    respond('n2', [3]);
    add({ type: 'invoke' });
    respond('n1', [4]);
    assert.equal(add({ type: 'ok', node: 'n1' }), false);
    for (const other of [{ node: 'n3' }, { type: 'info' }, { f: 'poll' }, { f: 'cas', value: false }])
      assert.equal(write('n1', other), false);
    assert.equal(write('n1'), true);
    respond('n1', [4], 2);
    assert.deepEqual(entries, ['n1 4']);
    respond('n1', [4]);
    assert.deepEqual(entries, ['n1 4', 'n1 4 wrote']);
  });

  it('should want one more write when another node leads the same term', () => {
    const { respond, write, entries } = createWatch();
    respond('n1', [4]);
    write('n1');
    respond('n1', [4]);
    assert.equal(write('n1'), false);
    respond('n2', [4, 4]);
    write('n1');
    respond('n1', [4]);
    assert.deepEqual(entries, ['n1 4 wrote', 'n2 4', 'n1 4 wrote']);
  });
});
