/** The checker of replicas on disks. Each rejected run stands beside an accepted one. */
import assert from 'node:assert/strict';
import { chunkReplication } from '../../../../checkers/replication/chunks.ts';
import { alone, history } from '../histories.ts';

const chunk = { id: 7, version: 1, length: 10 };
const written = (changes = {}) => [{ event: 'replica-written', ...chunk, ...changes }];
const valid = (answer, logs) =>
  chunkReplication.check(history(...alone(0, 'write', 'x', answer)), { logs }).valid;

describe('chunk-replication', () => {
  const withSecond = (n3) => valid({ chunk }, { n1: [], n2: written(), n3 });

  it('should need a second server that wrote these very bytes', () => {
    for (const changes of [{}, { length: 11 }]) assert.equal(withSecond(written(changes)), true);
    for (const changes of [{ id: 8 }, { version: 0 }, { length: 9 }, { event: 'chunk-copied' }])
      assert.equal(withSecond(written(changes)), false, JSON.stringify(changes));
  });

  it('should count a server once, and judge each chunk of a write', () => {
    assert.equal(valid({ chunk }, { n1: [], n2: [...written(), ...written()], n3: [] }), false);
    const logs = { n1: [], n2: written(), n3: written() };
    assert.equal(valid({ chunks: [chunk] }, logs), true);
    assert.equal(valid({ chunks: [chunk, { ...chunk, id: 8 }] }, logs), false);
  });

  it('should be content with the only chunk server of two nodes', () => {
    assert.equal(valid({ chunk }, { n1: [], n2: written() }), true);
    assert.equal(valid({ chunk }, { n1: [], n2: [] }), false);
  });

  it('should pass nothing without logs, or without an answer that names a chunk', () => {
    assert.equal(valid({ chunk }, {}), 'unknown');
    assert.equal(valid({ offset: 0 }, { n1: [], n2: written(), n3: written() }), 'unknown');
  });
});
