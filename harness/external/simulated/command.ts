/**
 * Finds the script behind a role's `command`, since the simulator starts no process for it. It follows `node`
 * with its flags, `tsx`, `ts-node`, `nest start`, an executable script for Node, and a package's script that is one of
 * those.
 */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { attempt, tryParseJson, tryReadFile } from '../../base/attempt.ts';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Compiler } from '../../base/loading/commonjs.ts';
import { findSource } from '../../base/loading/resolve.ts';
import { resolveCommand } from '../../platform/process/command.ts';

export interface NodeCommand {
  readonly script: string;
  /** The script as the command names it, which may be a link. */
  readonly argv1: string;
  readonly args: readonly string[];
  readonly execArgv: readonly string[];
  /** The modules of `--require`. */
  readonly requires: readonly string[];
  /** The modules of `--import`. */
  readonly preloads: readonly string[];
  /** Undefined if Node itself runs the files. */
  readonly compiler: Compiler | undefined;
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

type Place = Pick<NodeCommand, 'env' | 'cwd'>;

const NODE = /^(?:node|nodejs|tsx|ts-node)$/;
/** By command or preloaded package. The simulator does not load these, but compiles as they do. */
const COMPILERS: Readonly<Partial<Record<string, Compiler>>> = { tsx: 'tsx', 'ts-node': 'tsc' };
/** Flags of `ts-node` that only change how it compiles. */
const TS_NODE_FLAG = /^(?:-T|--transpile-only|--files|--swc)$/;
const TAKES_VALUE = /^(?:-r|--require|--import|--env-file(?:-if-exists)?|--disable-warning)$/;
/** These change nothing that a simulated program could notice. */
const HARMLESS_FLAG =
  /^--(?:enable-source-maps|no-warnings|no-deprecation|disable-warning|trace-.*|.*space.size|.*-types)$/;
const SHELL_SYNTAX = /[&|;<>$`"'*\\()]/;

/** Whether the command may start Node. Without a directory to look in, its name must tell. */
export function startsNode(command: string, cwd?: string): boolean {
  const name = basename(command);
  if (NODE.test(name) || /^(?:nest|npx|npm|pnpm|yarn)$/.test(name)) return true;
  if (cwd === undefined) return /\.[cm]?[jt]s$|node_modules\//.test(command);
  return command !== '' && hasNodeShebang(attempt(() => resolveCommand(command, cwd)) ?? '');
}

function hasNodeShebang(file: string): boolean {
  return /^#!.*\bnode\s*\n/.test(tryReadFile(file));
}

/** Throws a UsageError if the words do not start a script for Node. */
export function parseNodeCommand([command = '', ...args]: readonly string[], place: Place): NodeCommand {
  const name = basename(command);
  if (name === 'tsx' && args[0] === 'watch')
    throw cannotSimulate('"tsx watch" is not simulated', 'leave out "watch"');
  if (NODE.test(name)) return parseNodeArguments(args, place, COMPILERS[name]);
  if (name === 'nest') return parseNodeArguments([findNestEntry(args, place.cwd)], place, 'tsc');
  // A first flag, such as `-y`, is for npx itself.
  if (name === 'npx') return parseLocalCommand(args.at(0)?.startsWith('-') ? args.slice(1) : args, place);
  if (/^(?:npm|pnpm|yarn)$/.test(name)) return parsePackageScript(args, place);
  const file = resolveCommand(command, place.cwd);
  if (!hasNodeShebang(file)) throw cannotSimulate(`${command} is not a script for Node`);
  return { ...parseNodeArguments([file, ...args], place), script: realpathSync(file) };
}

function parseNodeArguments(given: readonly string[], { env, cwd }: Place, launcher?: Compiler): NodeCommand {
  const { NODE_OPTIONS: options = '' } = env as Partial<typeof env>;
  const words = [...splitWords(options), ...given];
  const requires: string[] = [];
  const preloads: string[] = [];
  let compiler = launcher;
  const envFromFiles = {};
  while (words.at(0)?.startsWith('-') === true) {
    const [flag, ...valueParts] = words.splice(0, 1)[0].split('=');
    if (!TAKES_VALUE.test(flag)) {
      if (TS_NODE_FLAG.test(flag) || HARMLESS_FLAG.test(flag)) continue;
      throw cannotSimulate(`Node's flag ${flag} is not simulated`);
    }
    const hasInlineValue = valueParts.length > 0;
    if (hasInlineValue && HARMLESS_FLAG.test(flag)) continue;
    const value = hasInlineValue ? valueParts.join('=') : (words.shift() ?? '');
    if (flag === '--env-file' && !existsSync(resolve(cwd, value)))
      throw new UsageError(`system.args: --env-file: there is no file ${resolve(cwd, value)}`);
    const preloaded = COMPILERS[value.split('/')[0]];
    if (flag.startsWith('--env-file'))
      Object.assign(envFromFiles, parseEnv(tryReadFile(resolve(cwd, value))));
    else if (preloaded !== undefined) compiler = preloaded;
    else if (flag === '--import') preloads.push(value);
    else if (!HARMLESS_FLAG.test(flag)) requires.push(value);
  }
  if (words.length === 0) throw cannotSimulate('the command names no script');
  const execArgv = given.slice(0, -words.length);
  const script = resolve(cwd, words[0]);
  return {
    script,
    argv1: script,
    args: words.slice(1),
    execArgv,
    requires,
    preloads,
    compiler,
    env: { ...envFromFiles, ...env },
    cwd,
  };
}

interface NestConfig {
  readonly sourceRoot?: string;
  readonly entryFile?: string;
  readonly compilerOptions?: { readonly plugins?: readonly (string | { readonly name: string })[] };
}

/** `nest start` compiles the project and runs the result. The simulator runs the sources, as it does for `tsx`. */
function findNestEntry(args: readonly string[], cwd: string): string {
  const remedy = "run nest build, and write command: 'node', args: ['dist/main']";
  if (args.join(' ') !== 'start')
    throw cannotSimulate(`"nest ${args.join(' ')}" is not simulated, but only "nest start"`, remedy);
  const file = join(cwd, 'nest-cli.json');
  const config = (existsSync(file) ? tryParseJson(tryReadFile(file).trim()) : {}) as NestConfig | undefined;
  if (!config) throw cannotSimulate(`${file} is not JSON`, remedy);
  const { sourceRoot = 'src', entryFile = 'main', compilerOptions } = config;
  const plugins = (compilerOptions?.plugins ?? []).map((each) =>
    typeof each === 'string' ? each : each.name,
  );
  // Swagger's only adds documentation. Others, such as GraphQL's, add code that the application needs.
  const needed = plugins.find((plugin) => !plugin.startsWith('@nestjs/swagger'));
  if (needed !== undefined) throw cannotSimulate(`${file} has the compiler plugin ${needed}`, remedy);
  const path = resolve(cwd, `./${sourceRoot}/${entryFile}`);
  const entry = findSource(path);
  if (entry === undefined) throw cannotSimulate(`there is no file ${path}.ts`, remedy);
  return entry;
}

interface Manifest {
  readonly name?: string;
  readonly version?: string;
  readonly scripts?: Partial<Record<string, string>>;
}

function parsePackageScript(given: readonly string[], place: Place): NodeCommand {
  const end = given.includes('--') ? given.indexOf('--') : given.length;
  const words = [
    ...given.slice(0, end).filter((word) => !/^(?:-s|--silent)$/.test(word)),
    ...given.slice(end + 1),
  ];
  const [name = '', ...args] = words[0] === 'run' ? words.slice(1) : words;
  const file = findAbove(place.cwd, 'package.json') ?? join(place.cwd, 'package.json');
  const json = tryParseJson(tryReadFile(file).trim()) ?? {};
  const { scripts = {}, ...manifest } = json as Manifest;
  const script = scripts[name];
  if (typeof script !== 'string') throw cannotSimulate(`${file} has no script "${name}"`);
  if (SHELL_SYNTAX.test(script) || /\b(?:npm|pnpm|yarn) /.test(script) || `pre${name}` in scripts)
    throw cannotSimulate(`the script "${name}" of ${file} needs a shell or other scripts`);
  const scriptWords = splitWords(script);
  const commandAt = scriptWords.findIndex((word) => !/^\w+=/.test(word));
  const variables = scriptWords.splice(0, commandAt);
  const managerVariables = defined({
    INIT_CWD: place.cwd,
    npm_lifecycle_event: name,
    npm_package_json: file,
    npm_package_name: manifest.name,
    npm_package_version: manifest.version,
  });
  const env = { ...place.env, ...managerVariables, ...parseEnv(variables.join('\n')) } as Place['env'];
  return parseLocalCommand([...scriptWords, ...args], { env, cwd: dirname(file) });
}

/** Package managers look in node_modules first. */
function parseLocalCommand([command = '', ...args]: readonly string[], place: Place): NodeCommand {
  const installed = findAbove(place.cwd, join('node_modules/.bin', command));
  return parseNodeCommand([installed ?? command, ...args], place);
}

function findAbove(directory: string, path: string): string | undefined {
  if (existsSync(join(directory, path))) return join(directory, path);
  return directory === dirname(directory) ? undefined : findAbove(dirname(directory), path);
}

function splitWords(text: string): string[] {
  return text.split(/\s+/).filter(Boolean);
}

function cannotSimulate(why: string, remedy = "write command: 'node' with the script in args"): UsageError {
  return new UsageError(`--runtime sim: ${why}; ${remedy}, or use --runtime process`);
}
