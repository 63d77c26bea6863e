/** Writes the files of `splitbrain init` into the working directory, and works out the user's next steps. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UsageError, messageOf } from '../../base/errors.ts';
import { quoted } from '../../base/shell.ts';
import { APPLICATION_TARGET, hasServer } from './application.ts';
import { type TemplateName, createExample } from './example.ts';
import { github } from './github.ts';
import { gitlab } from './gitlab.ts';
import { kubernetes } from './kubernetes.ts';
import { type PackageManager, findPackageManager, readManifest } from './package-manager.ts';
import {
  type Pipeline,
  type Preparation,
  type Step,
  type Template,
  findModule,
  listInstallationSteps,
  isInRepository,
  isTracked,
  listPackageSteps,
} from './project.ts';

export const PIPELINES = { github, gitlab, kubernetes };
const GITIGNORE = '.gitignore';
const USE_NODE_MODULES: Step = [
  "splitbrain does not support Yarn's Plug'n'Play. Let Yarn install packages into node_modules:",
  'yarn config set nodeLinker node-modules',
  'yarn install',
];

export interface InitOptions {
  readonly ci?: keyof typeof PIPELINES;
  readonly template: TemplateName;
}

interface Outcome {
  readonly verb: 'wrote' | 'kept' | 'added to';
  readonly remark?: string | undefined;
}

function writeUnlessExists({
  path,
  text,
  ifKept = () => 'the file already exists; to replace it, delete it and run init again',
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
  const isStoreTracked = isTracked(project, 'store');
  const lines = ['node_modules', ...(isStoreTracked ? [] : ['store'])]
    .filter(lacks)
    .map((name) => `/${name}/`);
  const missingLineEnd = /[^\n]$/.test(existing ?? '') ? '\n' : '';
  const warning = isStoreTracked
    ? 'git tracks files in store/, where splitbrain writes its results; ' +
      'choose a different directory with --out, and add it to .gitignore'
    : undefined;
  if (lines.length === 0) return { verb: 'kept', remark: warning };
  appendFileSync(GITIGNORE, `${missingLineEnd}${lines.join('\n')}\n`);
  if (existing === undefined) return { verb: 'wrote', remark: warning };
  return { verb: 'added to', remark: warning ?? lines.join(' ') };
}

function listCommitSteps(manager: PackageManager, pipeline: Pipeline | undefined): Step[] {
  if (pipeline === undefined)
    return [
      ['Add a CI pipeline (github, gitlab or kubernetes):', `${manager.exec} splitbrain init --ci github`],
    ];
  const paths = [
    ...pipeline.files.map(({ path }) => path),
    ...manager.files.map((file) => join(manager.root, file)),
  ];
  // The whole folder is added, because the user's targets and the files that they import are not known here.
  const outside = paths.filter((path) => path.startsWith('../'));
  return [
    [
      'Commit the project with your targets and the lock file. Check the list of files before you commit:',
      ['git add .', ...outside.map(quoted)].join(' '),
      'git status',
      'git commit',
    ],
    ...pipeline.steps,
  ];
}

/**
 * The commands that a CI job runs before the suite. A target that starts the project's server needs the project's
 * build. `doctor --install` provides what the suite needs at that time, except Docker in a pod.
 */
function listPreparationCommands(
  project: string,
  { ci, template }: InitOptions,
  manager: PackageManager,
): Preparation {
  const startsServer =
    findModule(project, APPLICATION_TARGET) !== undefined || (template === 'app' && hasServer(project));
  const needsBuild = startsServer && readManifest(project)?.scripts?.['build'] !== undefined;
  return [
    ...(needsBuild ? [`${manager.name} run build`] : []),
    `${manager.exec} splitbrain doctor --install${ci === 'kubernetes' ? '' : ' --docker'}`,
  ];
}

/** Calls `onFile` after each file, so that the user knows what was written if a later one fails. */
export function initProject(options: InitOptions, onFile: (path: string, outcome: Outcome) => void): Step[] {
  const { ci, template } = options;
  const project = process.cwd();
  const update = (path: string, action: () => Outcome): void => {
    try {
      onFile(path, action());
    } catch (error) {
      throw new UsageError(`cannot write ${path}: ${messageOf(error)}. Fix the cause, and run init again.`);
    }
  };
  // All checks that can fail come before the first file is written.
  const manager = findPackageManager(project);
  const pipeline =
    ci === undefined
      ? undefined
      : PIPELINES[ci](project, manager, listPreparationCommands(project, options, manager));
  const installation = listInstallationSteps(project, manager);
  const example = createExample(project, template, manager);
  const files = [...example.files, ...(pipeline?.files ?? [])];
  for (const file of files) update(file.path, () => writeUnlessExists(file));
  update(GITIGNORE, () => ignoreStore(project));
  const repository: Step[] = isInRepository(project) ? [] : [['Create a git repository:', 'git init']];
  return [
    ...repository,
    ...(manager.isPlugAndPlay === true ? [USE_NODE_MODULES] : []),
    ...installation,
    ...listPackageSteps(project, manager, example.packages),
    [example.sentence, `${manager.exec} splitbrain ${example.command}`],
    ...listCommitSteps(manager, pipeline),
  ];
}
