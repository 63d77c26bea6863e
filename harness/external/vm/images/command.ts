/**
 * The image of a `command` of this machine: the program, its libraries and its installation, and the files that its
 * arguments name. A script brings its interpreter, and the other sources in its directory.
 *
 * The target's directory becomes /app, so a checkout in another place gives the same image.
 */
import { existsSync, readSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, extname, isAbsolute, join, relative, resolve } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import { UsageError } from '../../../base/errors.ts';
import type { BuildWatch } from '../../../platform/image/build.ts';
import { resolveCommand } from '../../../platform/process/command.ts';
import { withFile } from '../../../platform/process/with-file.ts';
import { type Entry, provide } from './cache.ts';
import { addTree, listInstallation, listLibraries, changesByItself } from './host-files.ts';
import { NO_DEFAULTS, PATH, type ProgramFacts } from './program.ts';
import { type Members, fingerprint, squashMembers } from './squash.ts';

const APP = '/app';
const HEAD_BYTES = 256;
/** The extensions of the files that a script can import. */
const LANGUAGES = [['.py'], ['.js', '.mjs', '.cjs', '.ts', '.mts', '.cts'], ['.rb'], ['.pl', '.pm'], ['.sh']];
const KERNEL_PATH = /^\/(?:dev|proc|sys)\//;
/** Where the dynamic linker looks by itself. */
const USUAL_LIBRARIES = /^(?:\/usr)?\/lib/;
const USER_ID = 1000;

export interface HostProgram {
  readonly command: string;
  /** The directory of the target. */
  readonly base: string;
  /** The arguments, and the values of the variables. */
  readonly words: readonly string[];
  readonly user: string | undefined;
  /** Names the role in messages. */
  readonly field: string;
}

export function provideCommandImage(program: HostProgram, watch: BuildWatch): Promise<Entry<ProgramFacts>> {
  const { members, defaults } = new CommandFiles(program);
  const build = async (directory: string): Promise<ProgramFacts> => ({
    ...(await squashMembers(members, directory, watch.signal)),
    defaults,
  });
  const inputs = [defaults, fingerprint(members)];
  const doing = `building the image of ${program.command}`;
  return provide({ kind: 'command', inputs, doing, build }, watch);
}

class CommandFiles {
  readonly members: Members = new Map();
  readonly defaults: ProgramFacts['defaults'];
  readonly #program: HostProgram;
  readonly #searchPath = new Set<string>();

  constructor(program: HostProgram) {
    const { command, base, words, user = '', field } = program;
    this.#program = program;
    const file = resolveCommand(command, base, `${field}.command`);
    this.#addProgram(file);
    for (const word of words)
      for (const part of new Set([word, ...word.split(/[=:,\s]/)])) this.#addFileNamedBy(part);
    const libraryPath = this.#addLibraries(file);
    const [name] = user.split(':');
    const account = /^\d*$|^root$/.test(name) ? '' : `${name}:x:${USER_ID}:${USER_ID}::/:\n`;
    this.members.set('/etc/passwd', { type: 'text', text: `root:x:0:0::/root:\n${account}` });
    const env = {
      PATH: [...this.#searchPath, PATH].join(':'),
      LANG: 'C.UTF-8',
      ...(libraryPath !== '' && { LD_LIBRARY_PATH: libraryPath }),
    };
    this.defaults = { ...NO_DEFAULTS, entrypoint: [this.#toImagePath(file)], env, workingDirectory: APP };
  }

  /** The path in the image of a path of this machine. */
  #toImagePath(path: string): string {
    return this.#isInBase(path) ? join(APP, relative(this.#program.base, path)) : path;
  }

  #isInBase(path: string): boolean {
    return path.startsWith(`${this.#program.base}/`) || path === this.#program.base;
  }

  /** A link stays a link, because programs find their installation by the real path, and their role by their name. */
  #addProgram(file: string): void {
    const real = realpathSync(file);
    addTree(this.members, real, this.#toImagePath(real));
    if (real !== file)
      this.members.set(this.#toImagePath(file), { type: 'link', to: this.#toImagePath(real) });
    for (const path of new Set([file, real].flatMap(listInstallation)))
      addTree(this.members, path, this.#toImagePath(path), { keepsTimes: true });
    const head = Buffer.alloc(HEAD_BYTES);
    withFile(real, 'r', (descriptor) => readSync(descriptor, head));
    const shebang = /^#!(.*)/.exec(head.toString());
    if (shebang === null) return;
    const [interpreter, ...rest] = shebang[1].trim().split(/\s+/);
    this.#addSources(real, this.#toImagePath(real));
    this.#linkBaseIfNeeded(interpreter);
    this.#addProgram(interpreter);
    // In `#!/usr/bin/env python3`, the real interpreter is found on PATH.
    const realInterpreter =
      basename(interpreter) === 'env' ? rest.find((word) => !word.startsWith('-')) : undefined;
    if (realInterpreter === undefined) return;
    const found = resolveCommand(realInterpreter, this.#program.base, `${this.#program.field}.command`);
    this.#searchPath.add(dirname(this.#toImagePath(found)));
    this.#addProgram(found);
  }

  /** Adds what a word names, if it is a file, or a directory below the target's. `lib/*` is Java's way to name jars. */
  #addFileNamedBy(word: string): void {
    const path = resolve(this.#program.base, word.replace(/\/\*$/, ''));
    const found = KERNEL_PATH.test(path) ? undefined : attempt(() => statSync(path));
    const isBelowBase = this.#isInBase(path) && path !== this.#program.base;
    if (found === undefined || !(found.isFile() || isBelowBase) || changesByItself(path)) return;
    const placed = isAbsolute(word) ? this.#toImagePath(path) : join(APP, relative(this.#program.base, path));
    this.#linkBaseIfNeeded(word);
    addTree(this.members, path, placed);
    this.#addSources(path, placed);
  }

  /** Makes an absolute path into the target's directory work. The image then depends on the place of that directory. */
  #linkBaseIfNeeded(path: string): void {
    if (this.#isInBase(path) && this.#program.base !== APP)
      this.members.set(this.#program.base, { type: 'link', to: APP });
  }

  /** Other files are left out, because a new log or report beside the script must not change the image. */
  #addSources(script: string, placed: string): void {
    const extensions = LANGUAGES.find((language) => language.includes(extname(script)));
    if (extensions === undefined) return;
    const isForNode = extensions.includes('.js');
    const isLeftOut = (path: string): boolean => {
      const name = basename(path);
      if (name.startsWith('.') || name === 'node_modules' || !existsSync(path)) return true;
      if (statSync(path).isDirectory()) return false;
      return !extensions.includes(extname(name)) && !(isForNode && name === 'package.json');
    };
    const sources: Members = new Map();
    addTree(sources, dirname(script), dirname(placed), { isLeftOut });
    for (const [path, member] of sources) if (member.type === 'file') this.members.set(path, member);
    for (const directory of isForNode ? new Set([dirname(script), this.#program.base]) : []) {
      const packages = join(directory, 'node_modules');
      const isCache = (path: string): boolean => basename(path) === '.cache';
      addTree(this.members, packages, this.#toImagePath(packages), { keepsLinks: true, isLeftOut: isCache });
    }
  }

  /** Returns LD_LIBRARY_PATH. It takes the place of this machine's list of libraries, which often changes. */
  #addLibraries(program: string): string {
    const { missing } = listLibraries([realpathSync(program)]);
    if (missing.length > 0)
      throw new UsageError(
        `${this.#program.field}.command: ${program} needs ${missing.join(', ')}, ` +
          'which this machine lacks; install that',
      );
    const sources = [...this.members.values()].flatMap((member) =>
      member.type === 'file' ? member.source : [],
    );
    const isLinked = (source: string): boolean => /\.(?:so[.\d]*|node)$|\/s?bin\/[^/]+$/.test(source);
    const { found } = listLibraries([realpathSync(program), ...sources.filter(isLinked)]);
    for (const path of found)
      if (!this.members.has(this.#toImagePath(path))) addTree(this.members, path, this.#toImagePath(path));
    const directories = found
      .filter((path) => !USUAL_LIBRARIES.test(path))
      .map((path) => dirname(this.#toImagePath(path)));
    return [...new Set(directories)].join(':');
  }
}
