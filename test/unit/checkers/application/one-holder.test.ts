import assert from 'node:assert/strict';
import { oneHolder } from '../../../../checkers/application/one-holder.ts';
import { history } from '../histories.ts';

/** The reports of one hold at these times. `resumedMs` is the end of the instance's latest pause. */
const holds = (node, times, more = {}) =>
  times.map((atMs) => [
    'nemesis',
    'info',
    'holding',
    { key: 'a', hold: 'first', atMs, resumedMs: 0, ...more },
    { node },
  ]);

const check = (entries, strict = false) =>
  oneHolder({ noticeMs: 100, strict }).check(history(...entries), {});

function judge(...entries) {
  const verdict = check(entries.flat());
  return verdict.valid === false ? verdict.problems[0].kind : verdict.valid;
}

describe('the checker one-holder', () => {
  const FIRST = holds('app-1', [1000, 2000]);

  it('should pass a handover, and fail an overlap', () => {
    assert.equal(judge(FIRST, holds('app-2', [2000, 3000])), true);
    assert.equal(judge(FIRST, holds('app-2', [1990, 3000])), 'two holders');
  });

  it('should tell locks apart', () => {
    assert.equal(
      judge(FIRST, holds('app-2', [2000, 3000]), holds('app-3', [1000, 3000], { key: 'b' })),
      true,
    );
  });

  it('should give a paused holder some time to notice its loss, and no more', () => {
    const resumed = (lastMs) => holds('app-1', [5000, lastMs], { resumedMs: 5000 });
    const second = holds('app-2', [3000, 6000]);
    assert.equal(judge(FIRST, second, resumed(5099)), true);
    assert.equal(judge(FIRST, second, resumed(5200)), 'two holders after a pause');
  });

  it('should fail a paused holder that goes on after another one has come and gone', () => {
    const resumed = (lastMs, more) => holds('app-1', [5000, lastMs], { resumedMs: 5000, ...more });
    const second = holds('app-2', [3000, 4000]);
    assert.equal(judge(FIRST, second, resumed(5200)), 'holder not told of its loss');
    assert.equal(judge(FIRST, second, resumed(5099)), true);
    assert.equal(judge(FIRST, second, resumed(5200, { hold: 'next' })), true);
    assert.equal(judge(holds('app-2', [0, 900]), FIRST, resumed(5200)), true);
  });

  describe('with a holder that a fault has cut off', () => {
    const SECOND = holds('app-2', [3000, 9000]);
    const DURING = holds('app-1', [3000, 4000], { cutOff: 'active' });
    const healed = (...times) => holds('app-1', times, { cutOff: 4e9 });
    const OTHER_LOCK = holds('app-1', [6000], { cutOff: 4e9, key: 'b', hold: 'second' });

    it('should excuse it during the fault, unless the check is strict', () => {
      assert.equal(judge(FIRST, DURING, SECOND), true);
      assert.equal(check([...FIRST, ...DURING, ...SECOND], true).valid, false);
    });

    it('should excuse it until shortly after its instance has got another lock', () => {
      assert.equal(judge(FIRST, SECOND, healed(5000, 5900), OTHER_LOCK, healed(6010, 6090)), true);
      assert.equal(judge(FIRST, SECOND, healed(5000, 5900), OTHER_LOCK, healed(6100, 6200)), 'two holders');
    });

    it('should not excuse a grant that is fresh, or that came after the fault', () => {
      assert.equal(judge(SECOND, holds('app-1', [4000, 4100], { cutOff: 'active' })), 'two holders');
      assert.equal(judge(SECOND, healed(5000, 7000)), 'two holders');
    });
  });

  describe('with locks that are lost', () => {
    /** A report that reaches the history `lateMs` after it was made. */
    const report = (hold, atMs, { lateMs = 0, ...more } = {}) => ({
      time: (atMs + lateMs) * 1e6,
      f: 'holding',
      node: 'app-1',
      value: { key: 'a', hold, atMs, resumedMs: 0, ...more },
    });
    const lost = (hold, atMs, more = {}) => [
      report(hold, atMs),
      report(hold, atMs + 50, { isLost: true, ...more }),
    ];
    const fault = (atMs) => ({ time: atMs * 1e6, f: 'start-pause', value: { id: 0 } });
    function listKinds(...parts) {
      const entries = parts.flat().map((one, index) => ({ index, process: 'nemesis', type: 'info', ...one }));
      return oneHolder({ noticeMs: 100, strict: false })
        .check(entries, {})
        .problems.map(({ kind }) => kind);
    }
    const LOST = ['lock lost early', 'lock lost early'];
    const EARLY = lost('early', 1000);

    it('should fail if that happens again before any fault', () => {
      assert.deepEqual(listKinds(EARLY, lost('late', 9000), fault(9500)), LOST);
      assert.deepEqual(listKinds(EARLY, fault(2000), lost('late', 9000)), []);
    });

    it('should excuse the losses that one stall of the database can cause', () => {
      assert.deepEqual(listKinds(EARLY, lost('waiting', 1100)), []);
    });

    it('should excuse a loss soon after a stall of the instance or the harness', () => {
      const withStall = (...stall) => listKinds(EARLY, stall, lost('late', 9000));
      assert.deepEqual(withStall(report('other', 7000), report('other', 7100, { lateMs: 50 })), LOST);
      assert.deepEqual(withStall(report('other', 7000), report('other', 7400)), []);
      assert.deepEqual(withStall(report('other', 7000, { lateMs: 400 })), []);
      assert.deepEqual(withStall(report('other', 7000, { resumedMs: 6900 })), []);
      assert.deepEqual(withStall(report('other', 4000, { resumedMs: 3900 })), LOST);
    });

    it('should not count the report of a loss as holding', () => {
      const second = holds('app-2', [2000, 3000]);
      assert.equal(judge(FIRST, second, holds('app-1', [2500], { isLost: true })), true);
      assert.equal(judge(FIRST, second, holds('app-1', [2500])), 'two holders');
    });
  });

  it('should have examined nothing if no lock changed hands', () => {
    assert.equal(check(FIRST).examined.judged, 0);
  });
});
