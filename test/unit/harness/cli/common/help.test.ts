/** The groups of commands and options in `--help`. */
import assert from 'node:assert/strict';
import { program } from '../../../../../harness/cli/main.ts';
import { RUN_OPTIONS } from '../../../../../harness/plan/options.ts';
import { loadSubject } from '../../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../../harness/plan/search.ts';

const root = await program();
const listHeadings = (command) => command.helpInformation().match(/^(?!Arguments|Usage)\S.*:$/gm);
const find = (name) => root.commands.find((command) => command.name() === name);

describe('--help', () => {
  it('should put every command in a group, and begin with those that get a user started', () => {
    assert.match(root.helpInformation(), /\nRun tests:\n {2}test /);
    assert.deepEqual(listHeadings(root).slice(0, 3), [
      'Get started:',
      'Run tests:',
      'Investigate a failure:',
    ]);
    assert.match(
      root.helpInformation(),
      /^Usage: .*\n\nTests distributed [^]*?\.\n\nGet started:\n {2}demo /,
    );
    assert.match(root.helpInformation(), /\n\nOptions:\n.*--version.*\n.*--help.*\n$/);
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

  it('should state the time limit that a search gives each kind of target', async () => {
    const { description } = find('explore').options.find(({ long }) => long === '--time-limit');
    const seconds = async (target, runtime) => {
      const { values } = planSearch(await loadSubject(target, { runtime }), {});
      return `${values.timeLimit / 1000}s`;
    };
    assert.ok(
      description.includes(
        `(default: ${await seconds('raft', 'sim')} for a simulated node program or server;`,
      ),
    );
    assert.ok(description.includes(`up to ${RUN_OPTIONS.timeLimit.default} for an application;`));
    assert.ok(description.endsWith(`otherwise up to ${await seconds('raft', 'process')})`));
  });

  it('should not group a few options', () => {
    assert.deepEqual(listHeadings(find('keep')), ['Options:']);
  });
});

describe('splitbrain --help', () => {
  it('should list the commands without loading them, as it does with them', async () => {
    const listing = await program('--help');
    assert.equal(listing.helpInformation(), root.helpInformation());
    assert.deepEqual(
      listing.commands.flatMap(({ options }) => options),
      [],
    );
  });
});
