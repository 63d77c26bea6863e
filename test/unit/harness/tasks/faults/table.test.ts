/** The table of faults says what families need and runtimes can do, and the manual has it as it is now. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { emulated, native } from '../../../../../harness/cluster/abilities.ts';
import { formatAllSystemsMarkdown } from '../../../../../harness/tasks/faults/all-systems.ts';
import {
  SECTION_MARKS,
  formatFaultsMarkdown,
  replaceSection,
} from '../../../../../harness/tasks/faults/markdown.ts';
import { faultRows, formatFaultsText } from '../../../../../harness/tasks/faults/table.ts';
import { faults, runtimes } from '../../../../../harness/stock/registry.ts';
import { kill as fullKill, packets, restartStorm } from '../../../../../nemesis/index.ts';

/** All of its kinds need the same. */
const kill = { ...fullKill, kinds: restartStorm.kinds };

describe('table of faults', () => {
  const able = [
    {
      name: 'real',
      abilities: new Map([['kill', native('SIGKILL')] as const, ['loss', emulated('a proxy')] as const]),
    },
    { name: 'poor', abilities: new Map([['kill', native('unplugged')] as const]) },
  ];

  it('should say of each kind how each runtime does it, or that it cannot', () => {
    const rows = faultRows([kill, packets], able);
    const waysOf = (family: string, kind: string): unknown =>
      rows.find((row) => row.family === family && row.kind === kind)?.ways;
    assert.deepEqual(waysOf('kill', 'all'), { real: native('SIGKILL'), poor: native('unplugged') });
    assert.deepEqual(waysOf('packets', 'loss'), { real: emulated('a proxy'), poor: null });
    const markdown = formatFaultsMarkdown(rows, able).split('\n');
    assert.equal(markdown[0], '| fault | needs | real | poor |');
    assert.equal(markdown[2], '| kill | kill | native | native |');
    assert.ok(markdown.includes('| packets: loss | loss | emulated | impossible |'));
    const text = formatFaultsText(rows, able);
    assert.match(text, /^ {2}packets: loss +emulated +impossible$/m);
    assert.match(text, /^How real does it\n {2}kill {2}native {4}SIGKILL\n {2}loss {2}emulated {2}a proxy$/m);
    for (const line of text.split('\n')) assert.ok(line.length <= 120, line);
  });

  it('should list kinds and mechanisms below the Markdown table, each once', () => {
    const three = [...able, { name: 'twin', abilities: new Map([['kill', native('SIGKILL')] as const]) }];
    const [, ...lists] = formatFaultsMarkdown(faultRows([kill, restartStorm, packets], three), three).split(
      '\n\n',
    );
    assert.match(lists[0], /^The rows of these fault types name no kinds/);
    assert.match(lists[1], /^- `kill`, `restart-storm`: one, minority, [^`]* as n1-n3$/);
    assert.deepEqual(lists.slice(2), [
      'Native on **real** and **twin**:',
      '- `kill`: SIGKILL',
      'Emulated on **real**:',
      '- `loss`: a proxy',
      'Native on **poor**:',
      '- `kill`: unplugged',
    ]);
  });

  it('should leave out a mechanism that no fault of the Markdown table needs', () => {
    const markdown = formatFaultsMarkdown(faultRows([kill], able), able);
    assert.match(markdown, /SIGKILL/);
    assert.doesNotMatch(markdown, /a proxy/);
  });

  it('should have a row for every kind that there is', () => {
    const rows = faultRows(faults, runtimes);
    for (const { name, kinds } of faults)
      for (const kind of Object.keys(kinds))
        assert.ok(rows.some((row) => row.family === name && row.kind === kind));
  });

  it('should show each kind of system only the faults that it can have', () => {
    const lines = formatAllSystemsMarkdown(faults).split('\n');
    assert.equal(lines[0], '| Fault | Node programs | Servers | Applications |');
    for (const row of [
      '| `partition` | all | all | all |',
      '| `pause` | all | all but Kubernetes | all |',
      '| `terminate` | none | docker, process, sim, vm | all |',
      '| `statements` | none | none | all |',
      '| `disk:full` | all | docker, sim | docker |',
      '| `kill` | all | all | all |',
      '| `kill:at-new-moment+catching-up` | all | sim, vm | none |',
    ])
      assert.ok(lines.includes(row), row);
  });

  it('should be put between two marks, and nowhere else', () => {
    const [begin = '', end = ''] = SECTION_MARKS;
    assert.equal(replaceSection(`a\n${begin}\nold\n${end}\nb\n`, 'new'), `a\n${begin}\n\nnew\n\n${end}\nb\n`);
    assert.equal(replaceSection('nothing to replace', 'new'), undefined);
  });

  it('should be up to date in the manual (splitbrain faults --markdown docs/reference/faults.md)', () => {
    const text = readFileSync(new URL('../../../../../docs/reference/faults.md', import.meta.url), 'utf8');
    assert.equal(replaceSection(text, formatAllSystemsMarkdown(faults)), text);
  });
});
