/** The project's own Markdown pages, against the rules of test/tools/links/. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Project } from '../../tools/links/project.ts';
import { quotesOf, staleQuotes } from '../../tools/links/quotes.ts';
import * as rules from '../../tools/links/rules.ts';
import { findReplacedWords } from '../../tools/links/wording.ts';
import { skip } from '../../support/skip.ts';

const ROOT = join(import.meta.dirname, '../../..');
const read = (file: string): Buffer => readFileSync(join(ROOT, file));

const GENERATED = /^docs\/reference\/(?:api|api\/.*|commands|faults|workloads)\.md$/;
const isInManual = (path: string): boolean =>
  /^(?:README\.md|CHANGELOG\.md|docs\/)/.test(path) && !GENERATED.test(path);

const RULES = {
  'link only to files that exist': rules.deadLinks,
  'link only to headings that exist': rules.deadAnchors,
  'name only paths that exist': rules.deadPaths,
  'name only scripts that exist': rules.deadScripts,
  'name only tools that exist': rules.deadTools,
  'be reachable from the README': rules.unreachablePages,
  'have no picture that is unused or large': rules.wastefulPictures,
  'refer users only to files of the package': rules.unpackedFiles,
};

describe('the pages', () => {
  let project: Project;

  before(function () {
    if (!existsSync(join(ROOT, '.git'))) skip(this, 'these sources are not a git repository');
    // The checkout may belong to a different user than these tests.
    const tracked = execFileSync('git', ['-c', 'safe.directory=*', 'ls-files', '-z'], { cwd: ROOT });
    const files = String(tracked).split('\0');
    project = new Project({ files: files.filter((file) => file && existsSync(join(ROOT, file))), read });
    assert.ok(project.pages.has('docs/README.md'));
  });

  for (const [name, rule] of Object.entries(RULES)) {
    it(`should ${name}`, () => {
      const complaints = rule(project);
      assert.ok(complaints.length === 0, `\n${complaints.join('\n')}`);
    });
  }

  it('should have at most 80,000 words in the manual, without the generated pages of the API', () => {
    const paths = project.files.filter((path) =>
      /^(?:README|SECURITY|docs\/(?!reference\/api\/).*)\.md$/.test(path),
    );
    const words = paths.flatMap((path) => String(read(path)).match(/\S+/g)).length;
    assert.ok(paths.includes('docs/guides/vm.md'));
    assert.ok(
      words <= 80_000,
      `the manual has ${words} words; shorten it, or say the new facts in fewer words`,
    );
  });

  it('should give rules headings, which can be linked, and not rows in a table of topics', () => {
    const pages = [...project.pages].filter(([path]) => isInManual(path));
    const withTables = pages.filter(([, { prose }]) => /^\| *Topic *\|/im.test(prose)).map(([path]) => path);
    assert.deepEqual(withTables, []);
  });

  it('should use the usual words in the handwritten manual', () => {
    const pages = [...project.pages].filter(([path]) => isInManual(path));
    const complaints = pages.flatMap(([path, page]) => findReplacedWords(path, page));
    assert.ok(complaints.length === 0, `\n${complaints.join('\n')}`);
  });

  it('should quote in troubleshooting.md only messages that the source has', () => {
    const page = String(read('docs/troubleshooting.md'));
    const sources = project.files.filter((file) => /^(?:harness|checkers)\/.*\.[jt]s$/.test(file));
    assert.notEqual(quotesOf(page).length, 0);
    assert.deepEqual(staleQuotes(page, sources.map(read).map(String)), []);
  });
});
