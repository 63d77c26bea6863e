/**
 * The code and the commands on the pages of the primitives.
 *
 * - A `ts` block that begins with a comment like `// jobs.ts` is added to that file. Any other is a program, which
 *   prints what the comments after its calls of `console.log` say.
 * - An indented line that begins with `npx`, `echo` or `curl` is a command. It exits with 0, unless its comment ends in
 *   "it fails". The cluster of an `up` runs until the end of the page, and PORT is that of its `n1`.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from './cli.ts';
import { argumentsOf } from './page-steps.ts';
import { up, type Up } from './up.ts';

const FILE = /^\/\/ (\S+\.ts)\n/;
const STEP =
  /^```ts\n(?<code>.*?)^```$|^```.*?^```$|^ {4}(?<command>(?:npx|echo|curl) [^\n]*(?:\n {6}[^\n]*)*)/gms;

function stepsOf(page: string): { code?: string; command?: string }[] {
  return [...readFileSync(join(ROOT, page), 'utf8').matchAll(STEP)].map(({ groups }) => ({ ...groups }));
}

export function programsOf(page: string): { code: string; printed: string }[] {
  const programs = stepsOf(page).flatMap(({ code }) => (code === undefined || FILE.test(code) ? [] : code));
  return programs.map((code) => {
    const lines = [...code.matchAll(/^console\.log\(.*; \/\/ (.*\n)/gm)].map(([, line]) => line);
    return { code, printed: lines.join('') };
  });
}

export function hasCommands(page: string): boolean {
  return stepsOf(page).some(({ code = '', command }) => command !== undefined || FILE.test(code));
}

const LAUNCHER = JSON.stringify(join(ROOT, 'harness/cli/splitbrain.js'));
const PROGRAMS = `npx() { shift; "$NODE" ${LAUNCHER} "$@"; }; curl() { command curl --fail --noproxy '*' "$@"; }`;

/** Saves the page's files in the folder, and runs its commands there. Returns their output, except that of `up`. */
export async function runCommands(page: string, cwd: string): Promise<string> {
  let output = '';
  const clusters: Up[] = [];
  const unused = new Set<string>();
  try {
    for (const { code = '', command } of stepsOf(page)) {
      const name = FILE.exec(code)?.[1];
      if (name !== undefined) appendFileSync(join(cwd, name), code);
      if (name !== undefined) unused.add(name);
      if (command === undefined) continue;
      for (const each of unused) if (command.includes(each)) unused.delete(each);
      if (command.startsWith('npx splitbrain up ')) {
        clusters.push(await up(argumentsOf(command.split(/ +#/)[0]), { cwd }));
        continue;
      }
      const script = `${PROGRAMS}\n${command.replace('http://127.0.0.1:PORT', clusters.at(-1)?.addresses.n1)}`;
      const env = { ...process.env, NODE: process.execPath };
      const ended = await promisify(execFile)('bash', ['-c', script], { cwd, env }).catch((error) => error);
      const expected = command.endsWith('it fails') ? 1 : 0;
      assert.equal(ended.code ?? 0, expected, `${command}\n${ended.stdout}${ended.stderr}`);
      output += ended.stdout;
    }
  } finally {
    for (const cluster of clusters) await cluster[Symbol.asyncDispose]();
  }
  assert.deepEqual([...unused], [], 'no command uses these files');
  return output;
}
