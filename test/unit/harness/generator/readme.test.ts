/**
 * The examples in the guide to generators give the invocations that it shows.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';
import type { Generator } from '../../../../harness/generator/generator.ts';
import * as api from '../../../../harness/generator/index.ts';
import { canonical } from '../../../../harness/base/json.ts';
import { MS, perfect } from './helpers.ts';

const SHOWN = 8;
const text = readFileSync(new URL('../../../../docs/guides/workloads.md', import.meta.url), 'utf8');

interface Example {
  readonly code: string;
  readonly expected: string;
}

/** An example is followed by a comment with its invocations. Blank lines separate the examples of a code block. */
function examples(): Example[] {
  const blocks = [...text.matchAll(/```ts\n([^]*?)```/g)].flatMap(([, block = '']) => block.split('\n\n'));
  return blocks
    .filter((block) => /^\/\/ \d+ ms /m.test(block))
    .map((block) => {
      const lines = block.trim().split('\n');
      const comments = lines.filter((line) => line.startsWith('//'));
      return {
        code: lines.filter((line) => !line.startsWith('//')).join('\n'),
        expected: comments.map((line) => line.slice(2).trim()).join(' '),
      };
    });
}

/** Each invocation as `<ms> <process> <f> <value> on <key>`. */
function given(code: string): string {
  const generator = runInNewContext(code, { ...api }) as Generator;
  const shownOn = /nemesis/i.test(code) ? generator : api.clients(generator);
  const operations = perfect(shownOn, { operationsMax: SHOWN + 1 });
  const shown = operations.slice(0, SHOWN).map(({ time, process, f, value, key }) => {
    const content = value === null ? f : `${f} ${canonical(value)}`;
    const where = key === undefined ? '' : ` on ${canonical(key)}`;
    return `${Math.round(time / MS)} ms ${process}: ${content}${where}`;
  });
  return [...shown, ...(operations.length > SHOWN ? ['…'] : [])].join(', ');
}

describe('the guide to generators', () => {
  for (const { code, expected } of examples()) {
    it(`should be right about ${code.replaceAll(/\s+/g, ' ')}`, () => assert.equal(expected, given(code)));
  }

  it('should have examples', () => assert.ok(examples().length > 0));

  it('should show every combinator', () => {
    for (const name of Object.keys(api)) assert.match(text, new RegExp(`\`${name}\`|\\b${name}\\(`), name);
  });
});
