/** How long participants may be in doubt, and which transactions show that they decided without their coordinator. */
import assert from 'node:assert/strict';
import { nonBlocking } from '../../../../checkers/commit/non-blocking.ts';

const ROUND_MS = 1000;
const yes = { event: 'voted', time: 0, transaction: 7, vote: 'yes', participants: ['n2', 'n3'] };
const decided = (time) => ({ event: 'decided', time, transaction: 7, decision: 'abort' });
const waited = (ms) => [yes, { ...decided(ms), inDoubtMs: ms }];
const led = (ms) => [yes, { ...decided(ms), inDoubtMs: ms, why: 'n1 was silent' }];
const crashed = [yes, { event: 'started', time: 9000 }, decided(9000)];
const began = { event: 'began', time: 0, transaction: 7 };
const back = (time) => ({ event: 'started', time });

const check = (logs) => nonBlocking(() => ROUND_MS).check([], { logs, timeoutMs: 1000 });

describe('non-blocking', () => {
  it('should allow the first participant one round', () => {
    assert.equal(check({ n2: waited(1000), n3: waited(1001) }).valid, true);
    const { valid, problems } = check({ n2: waited(1002), n3: waited(1001) });
    assert.equal(valid, false);
    assert.match(problems[0].sentence, /^n3 waited for the outcome of transaction 7 for just over 1.0 s/);
  });

  it('should allow one more round for a participant that crashed or decided sooner', () => {
    for (const other of [crashed, waited(5)]) {
      assert.equal(check({ n2: other, n3: waited(2000) }).valid, true);
      assert.equal(check({ n2: other, n3: waited(2001) }).valid, false);
    }
  });

  it('should not allow a commit while a participant is uncertain', () => {
    const uncertain = { event: 'committed-while-uncertain', time: 5, transaction: 7 };
    assert.equal(check({ n2: waited(5), n3: waited(5) }).valid, true);
    const { valid, problems } = check({ n2: waited(5), n3: [...waited(5), uncertain] });
    assert.equal(valid, false);
    assert.match(problems[0].sentence, /^Transaction 7 was committed before n3 knew/);
  });

  it('should have no verdict if no participant tells how long it waited', () => {
    assert.equal(check({ n2: crashed, n3: [yes, decided(5)] }).valid, 'unknown');
  });

  it('should count only decisions after all votes, while the undecided coordinator was dead', () => {
    const alone = (n1, n3 = waited(900)) => check({ n1, n2: led(900), n3 }).details.decidedAlone;
    assert.equal(alone([began, back(950)]), 1);
    assert.equal(alone([began, back(850)]), 0);
    assert.equal(alone([began]), 0);
    assert.equal(alone([began, decided(1), back(950)]), 0);
    assert.equal(alone([began, back(950)], [decided(800)]), 0);
  });

  it('should not count participants that were only told, even if their clocks are behind', () => {
    const alone = (n2) => check({ n1: [began, back(950)], n2, n3: waited(900) }).details.decidedAlone;
    assert.deepEqual([alone(waited(900)), alone(led(900))], [0, 1]);
  });
});
