/** Needs tell their event from what only resembles it. test/integration/sim/claims.test.ts has whole runs. */
import assert from 'node:assert/strict';
import mapreduce from '../../../targets/mapreduce/target.ts';
import cache from '../../../targets/cache/target.ts';
import { dataMoved, membersChanged } from '../../../targets/lib/claims.ts';
import dfs from '../../../targets/dfs/target.ts';
import dynamo from '../../../targets/dynamo-kv/target.ts';
import {
  holderDied,
  lockClaims,
  lockContended,
  writerWaited,
} from '../../../targets/lib/guarded-resource/claims.ts';
import balancer from '../../../targets/load-balancer/target.ts';
import saga from '../../../targets/saga/target.ts';
import { alone, history, TICK } from '../checkers/histories.ts';

const meets = (need, run): boolean => need.isMet({ history: [], logs: {}, faults: [], checks: [], ...run });
const inLog = (need, ...entries): boolean => meets(need, { logs: { n1: entries } });
const inHistory = (need, ...calls): boolean => meets(need, { history: history(...calls.flat()) });
const needOf = ({ claims }, words: string) =>
  claims.find(({ property }) => property.includes(words)).needs[0];

const granted = (process, mode = 'write', untilMs = 1000) =>
  alone(process, 'acquire', { mode }, { mode, untilMs });
const refused = (process, mode = 'write') => [
  [process, 'invoke', 'acquire', { mode }],
  [process, 'fail', 'acquire', { mode }],
];
const released = (process, dies = false) => alone(process, 'release', { dies });

describe('the needs of claims', () => {
  it('should see contention only while another client holds the lock', () => {
    assert.equal(inHistory(lockContended, granted(0), refused(1)), true);
    assert.equal(inHistory(lockContended, granted(0), refused(0)), false);
    assert.equal(inHistory(lockContended, granted(0), released(0), granted(1)), false);
    assert.equal(inHistory(lockContended, granted(0, 'write', 0), granted(1)), false);
    assert.equal(inHistory(lockContended, granted(0, 'read'), granted(1, 'read')), false);
    assert.equal(inHistory(writerWaited, granted(0, 'read'), refused(1)), true);
    assert.equal(inHistory(writerWaited, granted(0), refused(1)), false);
  });

  it('should see a dead holder only if its lock went to another client without a release', () => {
    assert.equal(inHistory(holderDied, granted(0), granted(1)), true);
    assert.equal(inHistory(holderDied, granted(0), released(0, true), granted(1)), true);
    assert.equal(inHistory(holderDied, granted(0), released(0), granted(1)), false);
    assert.equal(inHistory(holderDied, granted(0), refused(1)), false);
    assert.equal(inHistory(holderDied, granted(0, 'read'), granted(1, 'read')), false);
  });

  it('should see an old token also if the resource accepted it', () => {
    const need = needOf({ claims: lockClaims }, 'obeyed');
    const fenced = (effectsOutOfOrder) => ({
      checks: [{ checker: 'fencing', details: { effectsOutOfOrder } }],
    });
    assert.deepEqual([meets(need, fenced(1)), meets(need, fenced(0))], [true, false]);
  });

  it('should see a move only if it had data, and a client met it', () => {
    const met = { event: 'move-met', epoch: 3 };
    assert.equal(inLog(dataMoved(''), met, { event: 'moved', epoch: 3, keys: 1 }), true);
    assert.equal(inLog(dataMoved(''), met, { event: 'moved', epoch: 3, keys: 0 }), false);
    assert.equal(inLog(dataMoved(''), met, { event: 'moved', epoch: 5, keys: 1 }), false);
  });

  it('should not take a new epoch for new members', () => {
    const placed = (epoch, members) => ({ event: 'placement', epoch, members });
    assert.equal(inLog(membersChanged, placed(1, { n1: 9 }), placed(2, { n2: 9 })), true);
    assert.equal(inLog(membersChanged, placed(1, { n1: 9 }), placed(2, { n1: 9 })), false);
  });

  it('should see a busy backend leave, drained or not, unless it was added again', () => {
    const need = needOf(balancer, 'before it leaves');
    const draining = { event: 'draining', epoch: 2, backend: 'n4' };
    const list = (epoch, ...members) => ({ event: 'backends', epoch, members });
    assert.equal(inLog(need, draining, list(2, 'n3', 'n4'), list(3, 'n3')), true);
    assert.equal(inLog(need, draining, list(2, 'n3')), true);
    assert.equal(inLog(need, draining, list(2, 'n3', 'n4'), list(3, 'n3', 'n4')), false);
    assert.equal(inLog(need, list(2, 'n3', 'n4'), list(3, 'n3')), false);
  });

  it('should see a repeated saga only if a node answered the copy', () => {
    const request = { id: 'a', plan: { step: 'seat', at: 'flights', item: 'seat/1', add: -1 } };
    const copyEnds = (...ending) =>
      inHistory(needOf(saga, 'repeated'), alone(0, 'saga', request), [
        [1, 'invoke', 'repeat', request],
        ...ending,
      ]);
    assert.equal(copyEnds([1, 'ok', 'repeat']), true);
    assert.equal(copyEnds([1, 'fail', 'repeat', request, { error: { notAdmitted: 'n1 is down' } }]), false);
    assert.equal(copyEnds([1, 'info', 'repeat']), false);
    assert.equal(copyEnds(), false);
  });

  it('should see corruption that was found or returned, and not a replica that is short', () => {
    const need = needOf(dfs, 'corruption');
    assert.equal(inLog(need, { event: 'replica-damaged', cause: 'checksum' }), true);
    assert.equal(inLog(need, { event: 'replica-damaged', cause: 'length' }), false);
    assert.equal(meets(need, { checks: [{ checker: 'record-integrity', valid: false }] }), true);
  });

  it('should see a write during a fault of the plan', () => {
    const during = (family, start) =>
      meets(needOf(dynamo, 'after a fault'), {
        history: history(...alone(0, 'write', 1)),
        faults: [{ family, start }],
      });
    assert.deepEqual(
      [during('kill', 0), during('kill', 2 * TICK), during('progress', 0)],
      [true, false, false],
    );
  });

  it('should see a write that replaces a cached value', () => {
    const need = needOf(cache, 'staleness');
    const [hit, miss] = ['n2', 'n1'].map((node) => [[0, 'ok', 'read', 1, { node }]]);
    const write = alone(0, 'write', 2);
    assert.equal(inHistory(need, hit, write), true);
    assert.equal(inHistory(need, miss, write), false);
    assert.equal(inHistory(need, write, hit), false);
  });

  it('should tell a failed job from a cancelled one', () => {
    const ended = (f, state) => ({ history: [{ type: 'ok', f, value: { state } }] });
    const [cancelled, failed] = ['a cancelled job', 'a failed job'].map((words) => needOf(mapreduce, words));
    const met = (run) => [meets(cancelled, run), meets(failed, run)];
    assert.deepEqual(met(ended('cancel', 'cancelled')), [true, false]);
    assert.deepEqual(met(ended('result', 'failed')), [false, true]);
    assert.deepEqual(met(ended('result', 'succeeded')), [false, false]);
  });

  it('should see a second attempt of the same task', () => {
    const need = needOf(mapreduce, 'committed once');
    const attempt = (task, state = 'running') => ({ event: 'attempt', job: 'a', stage: 0, task, state });
    assert.equal(inLog(need, attempt(0), attempt(0)), true);
    assert.equal(inLog(need, attempt(0), attempt(0, 'committed'), attempt(1)), false);
  });
});
