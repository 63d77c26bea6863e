/**
 * Reads the steps that a page of the manual tells its reader to take, and takes them. Tests and pictures follow the
 * page itself, so the page cannot drift from the product. The language of a fenced block says what it is:
 *
 * - `ts`, `python`, `yaml` and other languages: a file to save. Its first line is a comment like `// shop.ts: …`. If
 *   the language has no comments, the file's name follows the language on the fence: `json history.jsonl`.
 * - The same languages, with a first line like `// from shop.ts`: an excerpt, which that file must have. Its lines may
 *   be indented differently, and a comment `// …` stands for lines that are left out.
 * - `diff`: an edit. Its first line is `--- <file>`.
 * - `sh`: commands. Each must exit with 0, unless it ends in `# exits with <code>`.
 * - `text`: consecutive lines that the command before it prints. `…` stands for a part of a line that varies.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type CliResult, ROOT } from './cli.ts';

export type Step =
  | { readonly kind: 'file'; readonly name: string; readonly text: string }
  | { readonly kind: 'excerpt'; readonly name: string; readonly text: string }
  | { readonly kind: 'edit'; readonly name: string; readonly before: string; readonly after: string }
  | { readonly kind: 'command'; readonly line: string; readonly code: number }
  | { readonly kind: 'output'; readonly text: string };

/** Runs a command line in the reader's folder. */
export type Shell = (line: string) => Promise<CliResult>;

/** The steps of a page, in one list for each `##` section. The first list is for the text above them. */
export function sectionsOf(page: string): Step[][] {
  const markdown = readFileSync(join(ROOT, page), 'utf8');
  return markdown
    .split(/^## /m)
    .map((section) =>
      [...section.matchAll(/^```(\w*) ?(\S*)\n(.*?)^```$/gms)].flatMap(([, language, name, text]) =>
        name === '' ? stepsIn(language, text) : [{ kind: 'file' as const, name, text }],
      ),
    );
}

function stepsIn(language: string, text: string): Step[] {
  switch (language) {
    case 'diff': {
      const lines = text.split(/(?<=\n)/).slice(1);
      const without = (sign: string): string =>
        lines.flatMap((line) => (line.startsWith(sign) ? [] : line.slice(1))).join('');
      return [{ kind: 'edit', name: nameIn(text, /^--- (\S+)/), before: without('+'), after: without('-') }];
    }
    case 'sh':
      return text
        .replaceAll(/\\\n */g, '')
        .trim()
        .split('\n')
        .map((command) => {
          const [line, code = '0'] = command.split(/ +# exits with /);
          return { kind: 'command', line, code: Number(code) };
        });
    case 'text':
      return [{ kind: 'output', text }];
    default: {
      const excerpt = /^(?:\/\/|#|--) from (\S+)\n(.*)/s.exec(text);
      if (excerpt !== null) return [{ kind: 'excerpt', name: excerpt[1], text: excerpt[2] }];
      return [{ kind: 'file', name: nameIn(text, /^(?:\/\/|#|--) (\S+):/), text }];
    }
  }
}

function nameIn(text: string, pattern: RegExp): string {
  const name = pattern.exec(text)?.[1];
  assert.ok(name !== undefined, `this block does not begin with the name of its file:\n${text}`);
  return name;
}

/** Takes the steps in a folder. Throws at the first one that does not go as the page says. */
export async function follow(steps: readonly Step[], folder: string, shell: Shell): Promise<void> {
  assert.notEqual(steps.length, 0, 'the page has no steps here');
  let printed = '';
  for (const step of steps) {
    if (step.kind === 'file') {
      mkdirSync(dirname(join(folder, step.name)), { recursive: true });
      writeFileSync(join(folder, step.name), step.text);
    } else if (step.kind === 'excerpt') {
      const content = readFileSync(join(folder, step.name), 'utf8');
      assert.ok(hasExcerpt(content, step.text), `${step.name} should have these lines:\n${step.text}`);
    } else if (step.kind === 'edit') {
      const parts = readFileSync(join(folder, step.name), 'utf8').split(step.before);
      assert.equal(parts.length, 2, `${step.name} should have these lines once:\n${step.before}`);
      writeFileSync(join(folder, step.name), parts.join(step.after));
    } else if (step.kind === 'command') {
      const { code, stdout, stderr } = await withDefaultOutput(() => shell(step.line));
      assert.equal(code, step.code, `${step.line}\n${stdout}${stderr}`);
      printed = stdout;
    } else {
      assert.ok(
        toPattern(step.text).test(printed),
        `the page shows\n${step.text}but the command printed\n${printed}`,
      );
    }
  }
}

export function hasExcerpt(content: string, excerpt: string): boolean {
  const unindent = (text: string): string => text.replaceAll(/^[ \t]+/gm, '');
  const parts = unindent(excerpt).split(/^(?:\/\/|#|--) …\n/m);
  return new RegExp(parts.map((part) => `^${RegExp.escape(part)}`).join('.*'), 'ms').test(unindent(content));
}

function toPattern(output: string): RegExp {
  return new RegExp(RegExp.escape(output).replaceAll('…', '.*'));
}

/** Pages show what a reader sees, and hooks.ts turns on the verbose output. */
async function withDefaultOutput<T>(work: () => Promise<T>): Promise<T> {
  const verbose = process.env['SPLITBRAIN_VERBOSE'];
  delete process.env['SPLITBRAIN_VERBOSE'];
  try {
    return await work();
  } finally {
    if (verbose !== undefined) process.env['SPLITBRAIN_VERBOSE'] = verbose;
  }
}

/** The arguments of a command line that calls `npx splitbrain`. */
export function argumentsOf(line: string): string[] {
  const [npx, program, ...args] = [...line.matchAll(/'([^']*)'|\S+/g)].map(
    ([word, quoted]) => quoted ?? word,
  );
  assert.equal(`${npx} ${program}`, 'npx splitbrain');
  return args;
}
