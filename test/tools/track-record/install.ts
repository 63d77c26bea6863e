/**
 * Installs what the track record searches, below its results directory and nowhere else. Each version gets a project of
 * its own, so none is a dependency of splitbrain. Debian's packages are only unpacked, so several releases can be used
 * side by side, and no service is started.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Program } from './bugs.ts';
import type { Subject } from './subjects.ts';

const TARGETS = join(import.meta.dirname, 'targets');
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** Where and with which environment a subject is searched. */
export interface Project {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)(command, args, { cwd })).stdout;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UsageError(code === 'ENOENT' ? `this version needs ${command}; put it on PATH` : message, {
      cause: error,
    });
  }
}

/** Does the work unless it was finished before, for the same recipe. */
async function installOnce(directory: string, recipe: object, work: () => Promise<unknown>): Promise<void> {
  const stamp = join(directory, 'installed.json');
  const text = JSON.stringify(recipe);
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === text) return;
  process.stdout.write(`installing ${text}\n`);
  await work();
  writeFileSync(stamp, text);
}

/** Uses the machine's mirror and apt settings, with package lists of its own. */
async function unpackDebian({ from, name, version, libraries = [] }: Program, prefix: string): Promise<void> {
  const state = join(prefix, 'apt');
  mkdirSync(join(state, 'lists/partial'), { recursive: true });
  const mirrors = await run(state, 'apt-get', 'indextargets', '--format', '$(REPO_URI)', 'Label: Debian');
  const [mirror] = mirrors.split('\n');
  if (mirror === '') throw new UsageError('apt knows no Debian mirror; on Debian, run apt-get update');
  writeFileSync(join(state, 'sources.list'), `deb [signed-by=${KEYRING}] ${mirror} ${from} main\n`);
  const settings = [
    `Etc::SourceList=${state}/sources.list`,
    'Etc::SourceParts=-',
    `State::Lists=${state}/lists`,
    'State::Status=/dev/null',
    `Cache=${state}`,
  ].flatMap((setting) => ['-o', `Dir::${setting}`]);
  await run(state, 'apt-get', ...settings, 'update');
  // A mirror keeps only the latest Debian revision of a version.
  await run(state, 'apt-get', ...settings, 'download', `${name}=${version}*`, ...libraries);
  for (const file of readdirSync(state))
    if (file.endsWith('.deb')) await run(state, 'dpkg', '-x', file, prefix);
  rmSync(state, { recursive: true });
}

/** Returns the variables that put the program before any other of its name. */
async function installProgram(program: Program, out: string): Promise<NodeJS.ProcessEnv> {
  const { from, name, version, libraries } = program;
  // The colon after Debian's epoch would split PATH.
  const prefix = resolve(out, 'programs', `${name}-${version.replace(/^\d+:/, '')}`);
  const channel = ['--override-channels', '--channel', from];
  await installOnce(prefix, program, () =>
    from === 'conda-forge'
      ? run(
          out,
          'micromamba',
          'create',
          '--yes',
          '--quiet',
          '--prefix',
          prefix,
          ...channel,
          `${name}==${version}`,
        )
      : unpackDebian(program, prefix),
  );
  const directories = ['bin', 'usr/bin', 'usr/sbin'].map((directory) => join(prefix, directory));
  return {
    PATH: [...directories, process.env.PATH].join(delimiter),
    ...(libraries && { LD_LIBRARY_PATH: join(prefix, 'usr/lib', `${machine()}-linux-gnu`) }),
  };
}

export function locateTarget(name: string): string {
  const own = join(TARGETS, `${name}.ts`);
  return existsSync(own) ? own : join(import.meta.dirname, '../../libraries', name, 'target.ts');
}

/** Packages from npm are installed without their scripts. */
export async function install({ name, target, packages, program }: Subject, out: string): Promise<Project> {
  const cwd = resolve(out, name.replaceAll(/[^\w.]+/g, '-'));
  mkdirSync(cwd, { recursive: true });
  const file = locateTarget(target);
  // A target with a folder of its own has its server there.
  if (dirname(file) !== TARGETS) cpSync(dirname(file), cwd, { recursive: true });
  // The copy takes its packages from the project, and its relative imports from where they were.
  const source = readFileSync(file, 'utf8').replaceAll(
    /from '(\..*)'/g,
    (_, path: string) => `from ${JSON.stringify(join(TARGETS, path))}`,
  );
  writeFileSync(join(cwd, 'target.ts'), source);
  const manifest = { private: true, type: 'module', dependencies: packages };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify(manifest, undefined, 2));
  if (Object.keys(packages).length > 0)
    await installOnce(cwd, packages, () =>
      run(cwd, 'npm', 'install', '--prefix', cwd, '--ignore-scripts', '--legacy-peer-deps', '--no-audit'),
    );
  return { cwd, env: { ...process.env, ...(program && (await installProgram(program, out))) } };
}
