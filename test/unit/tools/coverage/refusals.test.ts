/** The rule by which `npm run tool -- coverage` sets lines aside. */
import assert from 'node:assert/strict';
import { refusalLines } from '../../../tools/coverage/refusals.ts';

describe('the refusals of malformed requests', () => {
  it('should be set aside, but not their conditions or other refusals', () => {
    const source = [
      'function check(key: string): void {',
      '  if (key === "")',
      '    throw new Refusal(',
      "      'bad-request: no key');",
      '  if (key === "a") throw malformed("key", "is a");',
      "  throw new Refusal('busy');",
      '}',
      'function refuse() {',
      '  return malformed("key", "is wrong"); }',
    ];
    assert.deepEqual([...refusalLines(source.join('\n'))], [3, 4, 8, 9]);
  });
});
