import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  findChangedVariables,
  readEnvironment,
  withVariables,
} from '../../../../harness/base/environment.ts';

describe('the stored environment of a run', () => {
  it('should have plain values, and only the names of secrets', () => {
    const shell = {
      BUG: 'no-sync',
      EMPTY: '',
      SERVER: '/opt/build-1f3a9c7e22b4/server',
      API_TOKEN: 'hunter2',
      STRIPE: 'rk_4eC39HqLyjWDarjtT1zd',
      BROKER: 'amqp://ann:hunter2@broker',
    };
    assert.deepEqual(readEnvironment([...Object.keys(shell), 'FIX'], shell), {
      ...shell,
      API_TOKEN: true,
      STRIPE: true,
      BROKER: true,
      FIX: null,
    });
  });

  it('should differ by a value, and by a secret that is missing, but not by another secret', () => {
    const stored = { BUG: 'x', FIX: null, API_TOKEN: true, TICKET: 'hidden(abcdefghij)' };
    assert.equal(findChangedVariables(stored, { BUG: 'x', API_TOKEN: 'other-1', TICKET: 'k3' }), undefined);
    assert.deepEqual(findChangedVariables(stored, { BUG: 'y', FIX: '' }), stored);
  });

  it('should reach a command through a shell unchanged', () => {
    const BUG = `it's $(echo "a") \\ *`;
    const command = withVariables({ environment: { BUG, FIX: null, API_TOKEN: true } }, 'printenv BUG');
    assert.equal(execFileSync('sh', ['-c', command], { encoding: 'utf8' }), `${BUG}\n`);
  });
});
