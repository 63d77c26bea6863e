/** `npm run tool -- site`, on a copy of the manual with one more page, and the result in a browser. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openPage, useBrowser } from '../../support/browser.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';

/** The browser gets these pages from the disk. */
const HOME = 'http://localhost/manual/';
const TEXTS = ['a <target> b', '<target> first', '{{ 1 + 1 }}', '{{{ x }}}', 'kill:one:up', 'options {a=1}'];
const PAGE = [
  '# Quokka',
  ...TEXTS.flatMap((text) => [text, `\`${text}\``, `    ${text}`]),
  '<!-- hidden -->',
];

describe('the site', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const browser = useBrowser();
  const site = join(scratch.path, 'site');
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const flags = ['--from', scratch.path, '--base', '/manual/'];

  async function open(path, width = 1280) {
    const page = await openPage(browser(), { viewport: { width, height: 800 } });
    await page.route('**', (route) => {
      const file = join(site, route.request().url().replace(/\/$/, '/index.html').replace(HOME, ''));
      return existsSync(file) ? route.fulfill({ path: file }) : route.abort();
    });
    await page.goto(HOME + path);
    await page.waitForFunction("document.querySelector('#app').__vue_app__");
    return page;
  }

  before(function () {
    if (!existsSync(join(ROOT, '.git'))) skip(this, 'these sources are not a git repository');
    const copy = `git -c 'safe.directory=*' ls-files -z | tar -c --null -T - | tar -x -C "$0" && git init -q "$0"`;
    execFileSync('sh', ['-c', copy, scratch.path], options);
    writeFileSync(join(scratch.path, 'docs/quokka.md'), PAGE.join('\n\n'));
    appendFileSync(join(scratch.path, 'docs/README.md'), '\n## Animals\n\n- [One more](quokka.md)\n');
    const { status, stderr } = spawnSync('npm', ['run', 'tool', '--', 'site', ...flags], options);
    assert.equal(status, 0, stderr);
  });

  it('should have every page of the manual, and a place for each link and picture', () => {
    const files = globSync('**/*.html', { cwd: site });
    const pages = new Map(files.map((file) => [file, readFileSync(join(site, file), 'utf8')]));
    for (const file of globSync('docs/**/*.md', { cwd: scratch.path }))
      assert.ok(pages.has(file.replace('README', 'index').replace(/md$/, 'html')), file);
    for (const [file, html] of pages)
      for (const [, link] of html.matchAll(/<(?:a|img)\b[^>]* (?:href|src)="(?![a-z]+:)([^"]+)"/g)) {
        const [url, anchor] = decodeURI(new URL(link, HOME + file).href).split('#');
        const path = url.replace(/\/$/, '/index.html').replace(HOME, '');
        const isThere = anchor ? pages.get(path)?.includes(` id="${anchor}"`) : existsSync(join(site, path));
        assert.ok(isThere, `${file}: ${link}`);
      }
  });

  it('should list a new page in the sidebar, and show its text as it is written', async () => {
    const page = await open('');
    for (const text of ['Animals', 'Quokka']) await page.locator('.VPSidebar').getByText(text).click();
    await page.locator('h1#quokka').waitFor();
    const shown = await page.locator('main :is(p, pre)').allTextContents();
    assert.deepEqual(
      shown,
      TEXTS.flatMap((text) => [text, text, text]),
    );
  });

  it('should find a page by a word', async () => {
    const page = await open('');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.locator('#localsearch-input').fill('quokka');
    assert.match(await page.locator('a.result').first().getAttribute('href'), /docs\/quokka\.html/);
  });

  it('should fit a phone', async () => {
    for (const path of ['', 'docs/races.html', 'docs/reference/api.html'])
      assert.equal(await (await open(path, 375)).evaluate('document.documentElement.scrollWidth'), 375, path);
  });

  it('should not build with a dead link or anchor, and name both', () => {
    const file = join(scratch.path, 'docs/dead.md');
    writeFileSync(file, '[a](gone.md)\n[b](quokka.md#gone)\n');
    const { status, stderr } = spawnSync(process.execPath, ['test/tools/site/run.ts', ...flags], options);
    rmSync(file);
    assert.equal(status, 1);
    assert.match(
      stderr,
      /dead\.md:1: gone\.md does not exist\n.*dead\.md:2: quokka\.md#gone names no heading/,
    );
  });
});
