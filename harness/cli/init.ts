/**
 * `splitbrain init`: writes a target, a configuration and a pipeline, and tells the next steps. It asks nothing, and
 * can be run again at any time: a file that exists is kept. Only .gitignore can get more lines.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Command, Option } from 'commander';
import { UsageError, messageOf } from '../base/errors.ts';
import { quoted } from '../base/shell.ts';
import { CONFIGURATION, TARGET } from '../tasks/init/example.ts';
import { github } from '../tasks/init/github.ts';
import { gitlab } from '../tasks/init/gitlab.ts';
import { kubernetes } from '../tasks/init/kubernetes.ts';
import {
  type Pipeline,
  SPLITBRAIN,
  type Step,
  type Template,
  installationSteps,
  isInRepository,
  isTracked,
  lockFile,
  placeOf,
} from '../tasks/init/project.ts';

const PIPELINES = {
  github: (project: string) => github(placeOf(project)),
  gitlab: (project: string) => gitlab(placeOf(project)),
  kubernetes,
};

const HELP = `
Examples:
  splitbrain init               a small target, and a configuration for \`splitbrain suite\`
  splitbrain init --ci github   the same, and a workflow that gates merges

Files that exist are kept. The store and node_modules are added to .gitignore.`;

interface Outcome {
  readonly verb: 'wrote' | 'kept' | 'added to';
  readonly path: string;
  readonly remark?: string | undefined;
}

function write({
  path,
  text,
  ifKept = () => 'delete it and run init again to get a new one',
}: Template): Outcome {
  if (existsSync(path)) {
    const existing = readFileSync(path, 'utf8');
    return { verb: 'kept', path, remark: existing === text ? undefined : ifKept(existing) };
  }
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { flag: 'wx' });
  return { verb: 'wrote', path };
}

function ignoreStore(project: string): Outcome {
  const path = '.gitignore';
  const existing = existsSync(path) ? readFileSync(path, 'utf8') : undefined;
  const lacks = (name: string): boolean => !new RegExp(`^/?${name}/?\\s*$`, 'm').test(existing ?? '');
  // Some projects keep sources in store/. Ignoring that folder would hide their new files from git.
  const isTaken = isTracked(project, 'store');
  const lines = ['node_modules', ...(isTaken ? [] : ['store'])].filter(lacks).map((name) => `/${name}/`);
  const lineEnd = /[^\n]$/.test(existing ?? '') ? '\n' : '';
  if (lines.length > 0) appendFileSync(path, `${lineEnd}${lines.join('\n')}\n`);
  const verb = lines.length === 0 ? 'kept' : existing === undefined ? 'wrote' : 'added to';
  const warning =
    'git tracks files in store/, where runs go: name another directory with --out, and ignore that';
  return { verb, path, remark: isTaken ? warning : verb === 'added to' ? lines.join(' ') : undefined };
}

/** Runs an action on a file, and prints the outcome at once. */
function tell(path: string, action: () => Outcome): Outcome {
  try {
    const outcome = action();
    const remark = outcome.remark === undefined ? '' : `: ${outcome.remark}`;
    process.stdout.write(`${outcome.verb} ${path}${remark}\n`);
    return outcome;
  } catch (error) {
    throw new UsageError(`cannot write ${path}; mend that, and run init again: ${messageOf(error)}`);
  }
}

function commitSteps(project: string, outcomes: readonly Outcome[], pipeline: Pipeline | undefined): Step[] {
  if (pipeline === undefined)
    return [['Add a pipeline, with github, gitlab or kubernetes:', `${SPLITBRAIN} init --ci github`]];
  const paths = [...outcomes.map(({ path }) => path), 'package.json', lockFile(project)]
    .map(quoted)
    .join(' ');
  return [
    [
      'Commit. The pipeline installs with `npm ci`, which needs the lock file of npm:',
      `git add ${paths}`,
      'git commit',
    ],
    ...pipeline.steps,
  ];
}

function init({ ci }: { readonly ci?: keyof typeof PIPELINES }): void {
  const project = process.cwd();
  // All checks that can fail come before the first file is written.
  const pipeline = ci === undefined ? undefined : PIPELINES[ci](project);
  const installation = installationSteps(project);
  // A project that has a configuration has its own targets, and may have deleted the example.
  const example = existsSync(CONFIGURATION.path) && !existsSync(TARGET.path) ? [] : [TARGET];
  const outcomes = [
    ...[...example, CONFIGURATION, ...(pipeline?.files ?? [])].map((file) =>
      tell(file.path, () => write(file)),
    ),
    tell('.gitignore', () => ignoreStore(project)),
  ];
  const repository: Step[] = isInRepository(project) ? [] : [['Make a repository:', 'git init']];
  const steps: Step[] = [
    ...repository,
    ...installation,
    ['Run the gate. It writes its report to store/index.html:', `${SPLITBRAIN} suite`],
    ...commitSteps(project, outcomes, pipeline),
  ];
  const lines = steps.map((step, index) => `  ${index + 1}. ${step.join('\n       ')}\n`);
  process.stdout.write(`\nNext steps:\n${lines.join('')}`);
}

export function initCommand(): Command {
  return new Command('init')
    .description('write a target, a configuration and a pipeline that gates merges')
    .addOption(new Option('--ci <system>', 'also write the pipeline').choices(Object.keys(PIPELINES)))
    .addHelpText('after', HELP)
    .action(init);
}
