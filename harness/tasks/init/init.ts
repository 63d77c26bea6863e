/** Writes the files of `splitbrain init` into the working directory, and works out the user's next steps. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { UsageError, messageOf } from '../../base/errors.ts';
import { quoted } from '../../base/shell.ts';
import { CONFIGURATION, TARGET } from './example.ts';
import { github } from './github.ts';
import { gitlab } from './gitlab.ts';
import { kubernetes } from './kubernetes.ts';
import {
  type Pipeline,
  SPLITBRAIN,
  type Step,
  type Template,
  installationSteps,
  isInRepository,
  isTracked,
  findLockFile,
} from './project.ts';

export const PIPELINES = { github, gitlab, kubernetes };
const GITIGNORE = '.gitignore';

interface Outcome {
  readonly verb: 'wrote' | 'kept' | 'added to';
  readonly remark?: string | undefined;
}

function write({
  path,
  text,
  ifKept = () => 'delete it and run init again to get a new one',
}: Template): Outcome {
  if (existsSync(path)) {
    const existing = readFileSync(path, 'utf8');
    return { verb: 'kept', remark: existing === text ? undefined : ifKept(existing) };
  }
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { flag: 'wx' });
  return { verb: 'wrote' };
}

function ignoreStore(project: string): Outcome {
  const existing = existsSync(GITIGNORE) ? readFileSync(GITIGNORE, 'utf8') : undefined;
  const lacks = (name: string): boolean => !new RegExp(`^/?${name}/?\\s*$`, 'm').test(existing ?? '');
  // Some projects keep sources in store/. Ignoring that folder would hide their new files from git.
  const isTaken = isTracked(project, 'store');
  const lines = ['node_modules', ...(isTaken ? [] : ['store'])].filter(lacks).map((name) => `/${name}/`);
  const lineEnd = /[^\n]$/.test(existing ?? '') ? '\n' : '';
  if (lines.length > 0) appendFileSync(GITIGNORE, `${lineEnd}${lines.join('\n')}\n`);
  const verb = lines.length === 0 ? 'kept' : existing === undefined ? 'wrote' : 'added to';
  const warning =
    'git tracks files in store/, where runs go: name another directory with --out, and ignore that';
  return { verb, remark: isTaken ? warning : verb === 'added to' ? lines.join(' ') : undefined };
}

function commitSteps(project: string, files: readonly Template[], pipeline: Pipeline | undefined): Step[] {
  if (pipeline === undefined)
    return [['Add a pipeline, with github, gitlab or kubernetes:', `${SPLITBRAIN} init --ci github`]];
  const paths = [...files.map(({ path }) => path), GITIGNORE, 'package.json', findLockFile(project)]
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

/** Calls `onFile` after each file, so that the user knows what was written if a later one fails. */
export function initProject(
  ci: keyof typeof PIPELINES | undefined,
  onFile: (path: string, outcome: Outcome) => void,
): Step[] {
  const project = process.cwd();
  const update = (path: string, action: () => Outcome): void => {
    try {
      onFile(path, action());
    } catch (error) {
      throw new UsageError(`cannot write ${path}; mend that, and run init again: ${messageOf(error)}`);
    }
  };
  // All checks that can fail come before the first file is written.
  const pipeline = ci === undefined ? undefined : PIPELINES[ci](project);
  const installation = installationSteps(project);
  // A project that has a configuration has its own targets, and may have deleted the example.
  const example = existsSync(CONFIGURATION.path) && !existsSync(TARGET.path) ? [] : [TARGET];
  const files = [...example, CONFIGURATION, ...(pipeline?.files ?? [])];
  for (const file of files) update(file.path, () => write(file));
  update(GITIGNORE, () => ignoreStore(project));
  const repository: Step[] = isInRepository(project) ? [] : [['Make a repository:', 'git init']];
  return [
    ...repository,
    ...installation,
    ['Run the gate. It writes its report to store/index.html:', `${SPLITBRAIN} suite`],
    ...commitSteps(project, files, pipeline),
  ];
}
