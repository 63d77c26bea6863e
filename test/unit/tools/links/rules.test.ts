/** Each rule for pages, on a small project: a page that breaks it, and one that keeps it. */
import assert from 'node:assert/strict';
import { Project } from '../../../tools/links/project.ts';
import { staleQuotes } from '../../../tools/links/quotes.ts';
import * as rules from '../../../tools/links/rules.ts';

const FILES = {
  'package.json': JSON.stringify({ files: ['dist', 'docs', 'targets/external'], scripts: { bench: '' } }),
  'README.md': '',
  'harness/store/list.ts': '',
  'harness/sim/node/main.ts': '',
  'targets/lib/journal.ts': '',
  'targets/log/store.ts': '',
  'targets/raft/cut.json': '',
  'targets/raft/node/main.ts': '',
  'targets/external/etcd.ts': '',
  'test/unit/targets/log/store.ts': '',
};

function check(rule: (project: Project) => string[], pages: Record<string, string>): string[] {
  const all: Record<string, string> = { ...FILES, ...pages };
  return rule(new Project({ files: Object.keys(all), read: (file) => all[file] }));
}

describe('the rule for links', () => {
  it('should refuse a link, a picture and a definition that lead nowhere', () => {
    const page = '# A\n[b](b.md#c) ![p](p.png)\n\n[d]: ../d.md\n<img alt="q" src="q.png">';
    assert.deepEqual(check(rules.deadLinks, { 'docs/a.md': page }), [
      'docs/a.md:2: b.md#c does not exist',
      'docs/a.md:2: p.png does not exist',
      'docs/a.md:4: ../d.md does not exist',
      'docs/a.md:5: q.png does not exist',
    ]);
  });

  it('should accept files, folders and addresses', () => {
    const page = '[a](../README.md) [b](../targets/raft/) [c](https://example.com/x.md) [d](#d)';
    assert.deepEqual(check(rules.deadLinks, { 'docs/a.md': page }), []);
  });

  it('should not read code or the pages of fixtures', () => {
    const page = '`f[0](x)`\n\n    g[0](y)\n\n```ts\nh[0](z)\n```';
    assert.deepEqual(check(rules.deadLinks, { 'docs/a.md': page, 'test/fixtures/b.md': '[c](c.md)' }), []);
  });
});

describe('the rule for anchors', () => {
  const target = "# The `--seed` of [Raft](x.md)'s runs\n## Δ, twice\n## Δ, twice\n```sh\n# comment\n```";
  const anchors = (page: string): string[] => check(rules.deadAnchors, { 'a.md': page, 'b.md': target });

  it('should refuse an anchor without a heading', () => {
    assert.deepEqual(anchors('[1](b.md#comment) [2](b.md#δ-twice-2) [3](#δ-twice)'), [
      'a.md:1: b.md#comment names no heading',
      'a.md:1: b.md#δ-twice-2 names no heading',
      'a.md:1: #δ-twice names no heading',
    ]);
  });

  it("should accept anchors by GitHub's rules", () => {
    assert.deepEqual(anchors('# Own\n[1](b.md#the---seed-of-rafts-runs) [2](b.md#δ-twice-1) [3](#own)'), []);
  });
});

describe('the rule for paths', () => {
  const paths = (page: string, text: string): string[] => check(rules.deadPaths, { [page]: text });

  for (const [page, dead, live] of [
    ['docs/a.md', 'targets/log/journal.ts', 'targets/lib/journal.ts'],
    ['docs/a.md', 'log/journal.ts', 'log/store.ts'],
    ['docs/a.md', 'test/fuzz/', 'test/unit/'],
    ['docs/a.md', 'targets/*/gone.json', 'targets/*/cut.json'],
    ['docs/a.md', './targets/raft/gone.ts', './targets/raft/cut.json'],
    ['docs/a.md', 'node_modules/splitbrain/dist/a.js', 'node_modules/splitbrain/dist/targets/log/store.js'],
    ['targets/raft/README.md', '../log/journal.ts', '../log/store.ts'],
    ['targets/raft/README.md', 'gone.ts', 'journal.ts'],
    ['targets/raft/README.md', 'gone/', 'node/'],
  ]) {
    it(`should refuse ${dead} in ${page}, and accept ${live}`, () => {
      const mentions = (path: string): string =>
        `\`${path}\`\n\n    cat ${path}\n\n\`\`\`sh\ncat ${path}\n\`\`\``;
      const expected = [1, 3, 6].map((line) => `${page}:${line}: ${dead} does not exist`);
      assert.deepEqual(paths(page, mentions(dead)), expected);
      assert.deepEqual(paths(page, mentions(live)), []);
    });
  }

  it('should check each path in braces', () => {
    assert.deepEqual(paths('a.md', '`targets/{log,lib}/store.ts`'), [
      'a.md:1: targets/lib/store.ts does not exist',
    ]);
  });

  it('should refuse an ending that two paths have, unless the page lies above only one', () => {
    assert.deepEqual(paths('docs/a.md', '`node/main.ts`'), [
      'docs/a.md:1: node/main.ts can mean harness/sim/node/main.ts or targets/raft/node/main.ts',
    ]);
    assert.deepEqual(paths('targets/README.md', '`node/main.ts`'), []);
  });

  it("should leave a user's files alone", () => {
    const page =
      '`likes.ts`, `src/a.ts`, `store/latest/report.html`, `splitbrain/checkers`, `targets/<name>/`';
    assert.deepEqual(paths('docs/a.md', `${page}\n\`\`\`ts\nimport 'targets/x.ts';\n\`\`\``), []);
    assert.deepEqual(paths('targets/README.md', '`splitbrain test ./likes.ts` runs `likes.ts`'), []);
  });
});

describe('the rule for scripts', () => {
  it('should refuse a script that does not exist', () => {
    assert.deepEqual(check(rules.deadScripts, { 'a.md': '    npm ci && npm run --silent gone -- x' }), [
      'a.md:1: package.json has no script gone',
    ]);
  });

  it("should accept a script that exists, and one in a user's configuration", () => {
    const page = "`npm run bench -- x`, `baseSetup: 'npm run theirs'`";
    assert.deepEqual(check(rules.deadScripts, { 'a.md': page }), []);
  });
});

describe('the rule for tools', () => {
  it('should refuse a tool that does not exist', () => {
    assert.deepEqual(check(rules.deadTools, { 'a.md': '    npm run tool -- gone x' }), [
      'a.md:1: there is no tool gone',
    ]);
  });

  it('should accept a tool that exists', () => {
    assert.deepEqual(check(rules.deadTools, { 'a.md': '`npm run tool -- fuzz readers`' }), []);
  });
});

describe('the rule for reaching pages', () => {
  const pages = { 'docs/README.md': '[a](a.md#b)', 'docs/a.md': '[back](README.md)' };

  it('should refuse pages that only link to each other', () => {
    assert.deepEqual(check(rules.unreachablePages, pages), [
      'docs/README.md cannot be reached from README.md',
      'docs/a.md cannot be reached from README.md',
    ]);
  });

  it('should accept pages at the end of several links', () => {
    assert.deepEqual(check(rules.unreachablePages, { ...pages, 'README.md': '[manual](docs/)' }), []);
  });
});

describe('the rule for pictures', () => {
  const MAX = rules.PICTURE_BYTES_MAX;
  const pictures = (page: string, bytes: number): string[] =>
    check(rules.wastefulPictures, { 'README.md': page, 'docs/p.png': 'x'.repeat(bytes) });

  it('should refuse one that is unused or large', () => {
    assert.deepEqual(pictures('', 1), ['docs/p.png is on no page']);
    assert.deepEqual(pictures('![p](docs/p.png)', MAX + 1), [
      `docs/p.png has ${MAX + 1} bytes, more than ${MAX}`,
    ]);
  });

  it('should accept a small one on a page', () => {
    assert.deepEqual(pictures('![p](docs/p.png)', MAX), []);
  });
});

describe('the rule for the package', () => {
  const outside = '[a](../targets/lib/journal.ts)\n\n    splitbrain test --schedule targets/raft/cut.json';

  it('should refuse a link or a command that leaves the package', () => {
    assert.deepEqual(check(rules.unpackedFiles, { 'docs/a.md': outside }), [
      'docs/a.md:1: ../targets/lib/journal.ts is not in the package',
      'docs/a.md:3: targets/raft/cut.json is not in the package',
    ]);
  });

  it('should accept the same on a page that is not packed', () => {
    assert.deepEqual(check(rules.unpackedFiles, { 'targets/README.md': outside }), []);
  });

  it('should accept a source in a command only if the page also names its compiled form', () => {
    const page = (built: string): string =>
      `\`cap targets/log/store.ts\`, or \`node_modules/splitbrain/${built}\``;
    assert.deepEqual(check(rules.unpackedFiles, { 'docs/a.md': page('dist/targets/log/store.js') }), []);
    assert.deepEqual(check(rules.unpackedFiles, { 'docs/a.md': page('dist/targets/lib/journal.js') }), [
      'docs/a.md:1: targets/log/store.ts is not in the package',
    ]);
  });

  it('should accept packed files, and a source that is only mentioned', () => {
    const page = '[a](../README.md) `cp node_modules/splitbrain/targets/external/etcd.ts .` `lib/journal.ts`';
    assert.deepEqual(check(rules.unpackedFiles, { 'docs/a.md': page }), []);
  });
});

describe('the rule for quoted messages', () => {
  const sources = ['// no luck\nfail(`no file ${path}; name ` +\n  "another");', 'say("try again")'];

  it('should refuse a message that is gone, is only a comment, or is pieced from two files', () => {
    const page = '### `no folder`, `no luck`\n### `no file … again`';
    assert.deepEqual(staleQuotes(page, sources), ['no folder', 'no luck', 'no file … again']);
  });

  it('should accept a message with a part that varies, over two lines of source', () => {
    assert.deepEqual(staleQuotes('### `no file …; name another`\nUse `--flag`.', sources), []);
  });
});
