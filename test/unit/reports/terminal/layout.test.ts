import assert from 'node:assert/strict';
import { wrapCommand } from '../../../../reports/terminal/layout.ts';

describe('terminal layout', () => {
  it('should break a command before its options, but not inside quotes', () => {
    const parts = ['run', "--bin 'a --b'", String.raw`--c 'it'\''s --d'`, '-- e'];
    assert.deepEqual(wrapCommand(parts.join(' '), 1), [
      ...parts.slice(0, 3).map((part) => `${part} \\`),
      '-- e',
    ]);
    assert.deepEqual(wrapCommand(parts.join(' '), 100), [parts.join(' ')]);
  });
});
