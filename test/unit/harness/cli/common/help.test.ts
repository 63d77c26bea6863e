/** The groups of commands and options in `--help`. */
import assert from 'node:assert/strict';
import { program } from '../../../../../harness/cli/main.ts';

const root = await program();
const listHeadings = (command) => command.helpInformation().match(/^(?!Arguments|Usage)\S.*:$/gm);
const find = (name) => root.commands.find((command) => command.name() === name);

describe('--help', () => {
  it('should put every command in a group, and begin with test', () => {
    assert.match(root.helpInformation(), /\nRun tests:\n {2}test /);
    assert.deepEqual(listHeadings(root).slice(0, 3), ['Options:', 'Run tests:', 'Get started:']);
    assert.ok(!listHeadings(root).includes('Commands:'));
  });

  for (const name of ['test', 'explore', 'suite', 'check', 'replay'])
    it(`should list the common options of ${name} first, and those for output last`, () => {
      const headings = listHeadings(find(name));
      assert.deepEqual([headings[0], headings.at(-1)], ['Common options:', 'Output options:']);
      assert.ok(!headings.includes('Options:'));
    });

  it('should take the group of a run option from its row', () => {
    assert.match(find('test').helpInformation(), /\nSimulator options:\n {2}--sim /);
  });

  it('should not group a few options', () => {
    assert.deepEqual(listHeadings(find('keep')), ['Options:']);
  });
});
