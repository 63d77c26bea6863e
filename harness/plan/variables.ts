/**
 * Finds the environment variables that a target reads, by reading its source. Watching a run would miss some: a
 * function may read a variable late, in another process, or in another language.
 *
 * A target may pass the whole environment on to its programs, and the user's own commands always get it. In that case,
 * every variable counts that is set, and that some source file of the project reads.
 */
import { readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt, tryReadFile } from '../base/attempt.ts';
import { pathOf } from '../base/stack.ts';
import { DEFAULT_DATABASE } from '../project/kinds.ts';
import { listSettings } from '../project/test-variables.ts';
import type { Testbed } from '../run/testbed.ts';
import { SOURCE, readModules } from '../base/loading/sources.ts';

/** `const { BUG } = process.env`. */
const DESTRUCTURED = String.raw`\{([^{}]*)\}\s*=\s*process\.env\b(?![.[?])`;
const DESTRUCTURED_NAME = /(?:^|,)\s*([A-Za-z_]\w*)/g;
/** `process.env.BUG` and `process.env['BUG']`. The last group is an assignment. */
const FIELD = String.raw`\bprocess\.env(?:\??\.(\w+)|(?:\?\.)?\[["'](\w+)["']\])(\s*=(?!=))?`;
const JS_READ = new RegExp(`${DESTRUCTURED}|${FIELD}`, 'g');
/** Any other use of the environment in JavaScript, after which the names cannot be told from other words. */
const WHOLE_ENVIRONMENT = /\bprocess\.env\b|\benv\b[^;]*from ["'](?:node:)?process["']|\}\s*=\s*process\b/;
/** `os.getenv("BUG")`, `os.environ['BUG']`, `env::var("BUG")`, `ENV.fetch('BUG')` and the like. */
const READ_IN_OTHER_LANGUAGES = /env(?:iron|ironmentVariable|::var|)(?:\.get|\.fetch)?[([]\s*["'](\w+)/gi;
const READ_IN_SHELL = /\$\{?(\w+)/g;
const SHELL_SOURCE = /(?:\.sh|^package\.json)$/;
const SKIPPED_FOLDER = /^(?:\..*|node_modules|dist|build|target|vendor|venv|store|coverage)$/;
const PROJECT_MAX = { entries: 20_000, fileBytes: 500_000 };
/** These describe the machine or the session, and so differ wherever a run is repeated. */
const MACHINE_VARIABLE = new RegExp(
  '^(?:PATH|HOME|USER|USERNAME|LOGNAME|SHELL|SHLVL|_|PWD|OLDPWD|INIT_CWD|TMPDIR|HOSTNAME|LANG|EDITOR|DISPLAY|CI|NODE|' +
    'NODE_COMPILE_CACHE|COLOR|FORCE_COLOR|NO_COLOR|JAVA_HOME|' +
    '(?:TERM|LC|XDG|SSH|CI|GITHUB|GITLAB|RUNNER|DOCKER|SPLITBRAIN|npm)(?:_.*)?|(?:HTTPS?|NO)_PROXY)$',
);

interface Reads {
  readonly names: readonly string[];
  readonly assigned: readonly string[];
  readonly isWhole: boolean;
}

/** The variables that the target's own files read, whether they are set or not. */
export function listTargetVariables({ modules, target }: Testbed, shell = process.env): string[] {
  const programs = [target, ...Object.values({ ...target.variants })].flatMap(
    ({ nodeModule }) => nodeModule ?? [],
  );
  const texts = readModules([modules.targetModule, ...programs].map(pathOf));
  const reads = texts.map((text) => findReads(text, shell));
  const isPassedOn = reads.some(({ isWhole }) => isWhole);
  const inherited = isPassedOn
    ? listInheritedVariables(dirname(pathOf(modules.targetModule)), [], shell)
    : [];
  const assigned = reads.flatMap((read) => read.assigned);
  return [...reads.flatMap(({ names }) => names), ...inherited].filter(
    (name) => !assigned.includes(name) && !MACHINE_VARIABLE.test(name),
  );
}

/** The variables of the shell that these commands, or the source files in this folder, read. */
export function listInheritedVariables(
  folder: string,
  commands: readonly string[],
  shell = process.env,
): string[] {
  const read = new Set(commands.flatMap((command) => listMatches(command, READ_IN_SHELL)));
  for (const { path, isShell } of listSources(folder)) {
    const text = tryReadFile(path);
    const names = isShell
      ? listMatches(text, READ_IN_SHELL)
      : [...findReads(text, shell).names, ...listMatches(text, READ_IN_OTHER_LANGUAGES)];
    for (const name of names) read.add(name);
  }
  // The programs get the addresses of splitbrain's databases in place of these.
  const replaced = listSettings({ all: [], main: DEFAULT_DATABASE }, shell).map(({ name }) => name);
  return Object.keys(shell).filter(
    (name) => read.has(name) && !replaced.includes(name) && !MACHINE_VARIABLE.test(name),
  );
}

function findReads(text: string, shell: NodeJS.ProcessEnv): Reads {
  if (!text.includes('process')) return { names: [], assigned: [], isWhole: false };
  const names: string[] = [];
  const assigned: string[] = [];
  // The reads of single variables are removed from the text, so that any remaining use is of the whole environment.
  const rest = text.replaceAll(
    JS_READ,
    (match, destructured?: string, field?: string, key?: string, assignment?: string) => {
      const found =
        destructured === undefined ? [String(field ?? key)] : listMatches(destructured, DESTRUCTURED_NAME);
      if (assignment === undefined) names.push(...found);
      else assigned.push(...found);
      const hasRestElement = destructured?.includes('...') === true;
      return hasRestElement ? match : '';
    },
  );
  const isWhole = WHOLE_ENVIRONMENT.test(rest);
  if (!isWhole) return { names, assigned, isWhole };
  // Any word of the text may then name a variable, and code may compute a name from a prefix such as `APP_`.
  const words = new Set(text.match(/\w+/g));
  const prefixes = [...words].filter((word) => /^[A-Z][A-Z\d_]*_$/.test(word));
  const mentioned = Object.keys(shell).filter(
    (name) => words.has(name) || prefixes.some((prefix) => name.startsWith(prefix)),
  );
  return { names: [...names, ...mentioned], assigned, isWhole };
}

/** Goes through the folders breadth first, so that the limit on entries leaves out only the deepest files. */
function* listSources(root: string): Generator<{ path: string; isShell: boolean }> {
  const folders = [root];
  let count = 0;
  for (const folder of folders)
    for (const entry of attempt(() => readdirSync(folder, { withFileTypes: true })) ?? []) {
      count++;
      if (count > PROJECT_MAX.entries) return;
      const path = join(folder, entry.name);
      if (entry.isDirectory() && !SKIPPED_FOLDER.test(entry.name)) folders.push(path);
      const isShell = SHELL_SOURCE.test(entry.name);
      const isSource = entry.isFile() && (isShell || SOURCE.test(entry.name));
      if (isSource && (attempt(() => statSync(path).size) ?? Infinity) <= PROJECT_MAX.fileBytes)
        yield { path, isShell };
    }
}

const listMatches = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, name]) => name);
