import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/index.ts';
import { alone, history } from '../histories.ts';

describe('the question about anomalies', () => {
  const entries = history(
    ...alone(0, 'txn', [['append', 'x', 1]]),
    ...alone(0, 'txn', [['r', 'x', null]], [['r', 'x', [1]]]),
  );
  const check = async (name) => checkIsolation(entries, { anomalies: [name] });

  it('should take the name of an anomaly, and refuse a misspelt one', async () => {
    assert.equal((await check('G1a')).valid, true);
    await assert.rejects(check('G1x'), /unknown anomaly "G1x"/);
  });
});
