/**
 * `splitbrain init`: writes a target, a configuration and a pipeline, and tells the next steps. It asks nothing, and
 * can be run again at any time: a file that exists is kept. Only .gitignore can get more lines.
 */
import { Command, Option } from 'commander';
import { TEMPLATES } from '../tasks/init/example.ts';
import { type InitOptions, initProject, PIPELINES } from '../tasks/init/init.ts';

const HELP = `
Examples:
  splitbrain init                  create an example target and a configuration for \`splitbrain suite\`
  splitbrain init --template app   the same, with a target for this project's server if it has a start script,
                                   and otherwise with a small shop on PostgreSQL
  splitbrain init --ci github      also create a GitHub Actions workflow that tests each pull request

The command never overwrites a file. It adds node_modules/ and the results directory store/ to .gitignore.`;

function init(options: InitOptions): void {
  const steps = initProject(options, (path, { verb, remark }) =>
    process.stdout.write(`${verb} ${path}${remark === undefined ? '' : `: ${remark}`}\n`),
  );
  const lines = steps.map((step, index) => `  ${index + 1}. ${step.join('\n       ')}\n`);
  process.stdout.write(`\nNext steps:\n${lines.join('')}`);
}

export function initCommand(): Command {
  return new Command('init')
    .addOption(
      new Option('--ci <system>', 'also create a pipeline that runs the suite in this CI system').choices(
        Object.keys(PIPELINES),
      ),
    )
    .addOption(
      new Option(
        '--template <name>',
        'which target to create: cluster is a replicated counter, and app is an application with its database',
      )
        .choices(TEMPLATES)
        .default(TEMPLATES[0]),
    )
    .addHelpText('after', HELP)
    .action(init);
}
