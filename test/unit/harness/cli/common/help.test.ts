/** The groups of commands and options in the help, and its short form. */
import assert from 'node:assert/strict';
import { EXIT_MEANINGS, formatExitCodes } from '../../../../../harness/cli/common/exit-help.ts';
import { shortenHelp } from '../../../../../harness/cli/common/help.ts';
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
    assert.match(root.helpInformation(), /^Usage: .*\n\nFinds the bugs .*\.\n\nGet started:\n {2}demo /);
    assert.match(root.helpInformation(), /\n\nGeneral options:\n.*--version.*\n.*--help.*\n$/);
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
    assert.ok(description.includes(`otherwise up to ${await seconds('raft', 'process')},`));
  });

  it('should end with the exit codes of each command that has them in the table', () => {
    const printHelp = (name) => {
      const findChild = (parent, word) => parent.commands.find((command) => command.name() === word);
      const command = name.split(' ').filter(Boolean).reduce(findChild, root);
      let printed = '';
      command.configureOutput({ writeOut: (text) => void (printed += text) }).outputHelp();
      return printed;
    };
    for (const [name, meanings] of EXIT_MEANINGS)
      assert.ok(printHelp(name).endsWith(`\n\n${formatExitCodes(meanings)}\n`), name);
    assert.match(printHelp('test'), /^Exit codes: 0 pass, 1 fail, 2 unknown, 254 bad usage.*, 255 .*\.$/m);
    assert.match(printHelp('cap'), /not tested,\n {12}254 bad usage/);
    assert.doesNotMatch(printHelp('list'), /Exit codes/);
  });

  it('should not group a few options', () => {
    assert.deepEqual(listHeadings(find('keep')), ['Options:']);
  });
});

describe('shortenHelp', () => {
  /** Children come first, because a short help hides options, which a child may list as global ones. */
  const listCommands = (command) => [...command.commands.flatMap(listCommands), command];

  /** What each command prints on a terminal with 80 columns. */
  function printAll(top) {
    return listCommands(top).map((command) => {
      let printed = '';
      command.configureOutput({ writeOut: (text) => void (printed += text), getOutHelpWidth: () => 80 });
      command.outputHelp();
      return { command, printed };
    });
  }

  let shortHelps;
  let fullHelps;
  before(async () => {
    fullHelps = printAll(await program());
    const shortened = await program();
    shortenHelp(shortened);
    shortHelps = printAll(shortened);
  });
  const countLines = ({ printed }) => printed.trimEnd().split('\n').length;

  it('should fit the help of every command on a screen', () => {
    for (const help of shortHelps) assert.ok(countLines(help) <= 40, help.printed);
  });

  it('should keep a help that fits, and otherwise name every flag and point to --help-all', () => {
    assert.ok(fullHelps.some((help) => countLines(help) > 40));
    for (const [index, full] of fullHelps.entries()) {
      const { printed } = shortHelps[index];
      if (countLines(full) <= 40) assert.equal(printed, full.printed);
      else assert.match(printed, /\nFor the full help, run "splitbrain.* --help-all"/);
      for (const { long } of full.command.options.filter(({ hidden }) => !hidden))
        assert.match(printed, new RegExp(`${long}[\\s,]`));
    }
  });

  it('should leave room for an example of each command that has examples', () => {
    for (const [index, { command, printed }] of fullHelps.entries())
      if (command.parent !== null && printed.includes('\nExamples:\n'))
        assert.match(shortHelps[index].printed, /\nExamples:\n {2}splitbrain /);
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
