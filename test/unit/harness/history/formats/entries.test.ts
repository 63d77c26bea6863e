/** Entries of JSON and EDN: in a field of a map, on one long line, and beyond the limits. */
import assert from 'node:assert/strict';
import type { Json } from '../../../../../harness/base/json.ts';
import { writeEdn } from '../edn-writer.ts';
import { ValueScanner } from '../../../../../harness/history/formats/entries/value-scanner.ts';
import { parseHistory } from '../parse.ts';
import { HistorySource, LENGTH_MAX } from '../../../../../harness/history/formats/source.ts';
import { split } from '../../../../tools/fuzz/readers/trials.ts';
import { completion, invocation, jsonl, refusal } from '../samples.ts';

const LIST = ['invoke', 'ok'].map((type) => ({ process: 0, type, f: 'write', value: '}\u00a0"}' }));
const LONG = Array.from({ length: 500 }, () => LIST).flat();
const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

for (const notation of ['json', 'edn'] as const) {
  const write = (value: Json): string => (notation === 'json' ? JSON.stringify(value) : writeEdn(value));

  describe(`entries of ${notation}`, () => {
    it('should be read from a field, whatever other fields the map has', () => {
      for (const name of ['history', 'Operations', 'ops']) {
        const map = {
          type: 'register',
          nodes: [{ id: 1 }],
          events: [],
          [name]: LIST,
          log: ['text'],
          seed: 1,
        };
        const { history, notes } = parseHistory(write(map), 'h');
        assert.deepEqual(history, parseHistory(write(LIST), 'h').history);
        assert.match(notes.join(), new RegExp(`read from the field "${name}"`));
      }
    });

    it('should have the value null only for that very word', () => {
      const scan = (word: string): Json | undefined => {
        const scanner = new ValueScanner(notation === 'edn');
        scanner.bytes = Buffer.from(`[${word}]`);
        return scanner.value(0, 0);
      };
      for (const word of ['null', 'nil', 'n', 'nul', 'nill', 'nulls', 'nuil', 'nule', 'nix', 'nil?'])
        assert.deepEqual(scan(word), word === write(null) ? [null] : undefined, word);
    });

    it('should be refused in a field with an unknown name', () => {
      assert.match(
        refusal(write({ errors: LIST })),
        /^h:1: if the field "errors" .* rename it to "history"$/,
      );
    });

    it('should be refused if the list is empty', () => {
      assert.match(refusal(write({ history: [] })), /^h:1: the field "history" contains no operations/);
    });

    it('should be refused if two lists could be meant', () => {
      const calls = [{ op: 'put', start: 1, end: 2 }];
      const maps: Json[] = [
        { history: LIST, events: [{ a: 1 }] },
        { setup: LIST, history: LIST },
        { history: LONG, final: [{ type: 'ok' }] },
        { history: calls, more: calls },
      ];
      for (const map of maps) {
        assert.match(
          split(notation, write(map)).remarks.join(),
          /h:1: the fields "history" and "\w+" could both/,
        );
      }
    });

    it('should be refused if their map is cut off or followed by another', () => {
      for (const text of [write({ history: LIST }), write({ history: LONG })]) {
        assert.equal(refusal(text), 'accepted');
        for (const cut of [1, 2, 3]) assert.match(refusal(text.slice(0, -cut)), /^h:1: expected a closing/);
        assert.match(refusal(`${text}\n${text}`), /^h:\d: /);
      }
    });

    it('should keep a list of their own', () => {
      const typed = { events: [{ a: 1 }], type: 'invoke' };
      const untyped = { session: 1, ops: [{ f: 'r' }] };
      for (const entries of [[typed], [untyped, untyped]]) {
        assert.deepEqual(split(notation, entries.map(write).join('\n')).entries, entries);
      }
    });

    it('should be streamed from one long line', () => {
      for (const text of [write(LONG), write({ name: 'a', history: LONG })]) {
        const source = new HistorySource('h', Buffer.from(text), 1000);
        for (const { bytes } of source.blocks()) assert.ok(bytes.length < 2000);
        assert.deepEqual([...source.lines()], [text]);
        const { entries, lines } = split(notation, text, 1000);
        assert.deepEqual([entries, lines.at(-1)], [LONG, 1]);
      }
    });

    it('should nest 500 deep and no deeper', () => {
      const text = (depth: number): string =>
        `\n${write({ ...LIST[0], value: 7 }).replace('7', nested(depth - 1))}\n`;
      assert.equal(refusal(text(500)), 'accepted');
      for (const depth of [501, 200_000])
        assert.match(refusal(text(depth)), /^h:2: .* nested more than 500 deep$/);
    });
  });
}

describe('limits of readers', () => {
  it('should hold for the nesting of history.jsonl', () => {
    const text = (depth: number): string => jsonl(invocation, completion.replace('7', nested(depth - 1)));
    assert.equal(refusal(text(500)), 'accepted');
    assert.match(refusal(text(200_000)), /^h:2: .* nested more than 500 deep$/);
  });

  it('should allow a line of many blocks, and refuse one that is too long @full', () => {
    const value = Array.from({ length: 50_000 }, () => ({ a: 1 }));
    const text = jsonl(invocation, completion.replace('7', JSON.stringify(value)));
    assert.deepEqual(parseHistory(text, 'h').history[1].value, value);
    const bytes = Buffer.alloc(LENGTH_MAX.bytes + (1 << 20), 'x');
    bytes.write('w(1,1,0,0)\n');
    assert.throws(() => parseHistory(bytes, 'h'), /h:2: the line is longer than 128 MiB/);
  });

  it('should keep a number that overflows as text, since it would equal nil', () => {
    for (const other of ['a', '\n']) {
      const text = jsonl(invocation.replace('7', `[1e999,1e99,${JSON.stringify(other)}]`));
      assert.deepEqual(parseHistory(text, 'h').history[0].value, ['1e999', 1e99, other]);
    }
  });

  it('should say that an array of JSON is never closed', () => {
    assert.match(split('json', '[{"a":1},\n').remarks.join(), /never closed: the file may be cut off/);
    assert.deepEqual(split('json', '[{"a":1},\n]').remarks, []);
  });
});
