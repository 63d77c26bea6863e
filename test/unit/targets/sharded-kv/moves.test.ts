/** The checker of an operator's moves and configurations. */
import assert from 'node:assert/strict';
import type { Operation } from '../../../../harness/history/operation.ts';
import {
  firstConfiguration,
  moved,
  type Configuration,
} from '../../../../targets/sharded-kv/configuration.ts';
import { configurations } from '../../../../targets/sharded-kv/moves.ts';

const MOVE = { shard: 0, to: 'b' };
const FIRST = firstConfiguration(2, ['a', 'b']);
const SECOND = moved(FIRST, [MOVE]);
const OTHER = moved(FIRST, [{ shard: 1, to: 'a' }]);

/** The verdict on the answers to a read, the move, and another read. */
async function verdictOn(...answers: Configuration[]): Promise<unknown> {
  const history = answers.flatMap((value, at): Operation[] => {
    const call = { process: 0, time: at, f: at === 1 ? 'move' : 'configuration' };
    return [
      { ...call, index: 2 * at, type: 'invoke', value: at === 1 ? MOVE : null },
      { ...call, index: 2 * at + 1, type: 'ok', value },
    ];
  });
  return (await configurations.check(history, { logs: {}, timeoutMs: 1000 })).valid;
}

describe('the checker configurations', () => {
  it('should pass a move that later reads show', async () =>
    assert.equal(await verdictOn(FIRST, SECOND, SECOND), true));

  it('should find a stale read, an epoch with two configurations, and a move without effect', async () => {
    assert.equal(await verdictOn(FIRST, SECOND, FIRST), false);
    assert.equal(await verdictOn(FIRST, SECOND, OTHER), false);
    assert.equal(await verdictOn(FIRST, OTHER, OTHER), false);
    assert.equal(await verdictOn(SECOND, SECOND, SECOND), false);
  });
});
