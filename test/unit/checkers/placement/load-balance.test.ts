/** Bounded loads and leaving backends, by the logs of balancers. */
import assert from 'node:assert/strict';
import { loadBalance } from '../../../../checkers/index.ts';
import { drawn } from '../drawn.ts';

const entry = (event, fields = {}) => ({ time: 0, level: 'info', event, ...fields });
const backends = (members, up = members) =>
  entry('backends', { members: members.split(' '), up: up.split(' ') });
const assigned = (id, backend) => entry('assigned', { id, backend });
const ended = (id, backend) => entry('ended', { id, backend });

const check = (logs) => loadBalance({ epsilon: 0.5 }).check([], { logs, timeoutMs: 1000 });
const titles = (...log) => check({ n1: log }).problems.map(({ title }) => title);

describe('load balance', () => {
  it('should reject a load over the bound, and accept the bound itself', () => {
    // The bound for 3 requests at 3 backends is 1.5, rounded up.
    const log = [backends('a b c'), assigned('1', 'a'), assigned('2', 'b'), assigned('3', 'a')];
    assert.deepEqual(titles(...log), []);
    assert.deepEqual(titles(...log, assigned('4', 'a')), [
      'a was overloaded: 3 requests, and the bound is 2',
    ]);
    assert.deepEqual(titles(...log, ended('1', 'a'), assigned('4', 'a')), []);
  });

  it('should count only backends that are up', () => {
    const log = [assigned('1', 'a'), assigned('2', 'b'), assigned('3', 'a')];
    assert.deepEqual(titles(backends('a b c', 'a b'), ...log), []);
    assert.deepEqual(titles(backends('a b c', 'a'), ...log), ['b got a request though it was not up']);
  });

  it('should reject a backend that leaves with requests in progress', () => {
    const busy = [backends('a b'), assigned('1', 'a')];
    assert.deepEqual(titles(...busy, backends('b')), ['a left with 1 request in progress']);
    assert.deepEqual(titles(...busy, backends('a b', 'b'), ended('1', 'a'), backends('b')), []);
  });

  it('should forget the requests of a balancer that starts again', () => {
    const busy = [backends('a b'), assigned('1', 'a')];
    assert.deepEqual(titles(...busy, entry('balancer-started'), backends('b')), []);
  });

  it('should judge each balancer by itself', () => {
    const log = (id) => [backends('a b c'), assigned(id, 'a')];
    const { valid, details } = check({ n1: log('1'), n2: log('2'), n3: log('3') });
    assert.deepEqual([valid, details], [true, { requests: 3, problems: 0 }]);
    assert.equal(check({ n1: [...log('1'), ...log('2').slice(1)] }).valid, false);
  });

  it('should be unknown without requests', () => {
    assert.equal(check({ n1: [backends('a b')] }).valid, 'unknown');
  });

  it('should draw the loads at the first violations, and count all', () => {
    const requests = Array.from({ length: 30 }, (_, id) => assigned(String(id), 'a'));
    const { problems, details } = check({ n1: [backends('a b c'), ...requests] });
    assert.deepEqual([problems.length, details.problems], [10, 29]);
    assert.deepEqual(drawn(problems[0].figures[0]), [
      'a | 2 open requests | !gets request 2',
      'b | no open request',
      'c | no open request',
    ]);
  });
});
