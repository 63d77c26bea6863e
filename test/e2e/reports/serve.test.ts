/** `splitbrain serve` and the suite page: the real command on a store of its own, asked by HTTP and by a browser. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { entriesSync } from 'tar';
import { serveCommand } from '../../../harness/cli/serve.ts';
import { checkRequest } from '../../../harness/tasks/serve/guard.ts';
import { writeSuite } from '../../../harness/tasks/pages/suite-page.ts';
import { ownMark } from '../../../harness/platform/owner.ts';
import { html } from '../../../harness/stock/html-report.ts';
import { removeFromStore } from '../../../harness/store/list.ts';
import { loadRun } from '../../../harness/store/load.ts';
import { writeReports } from '../../../harness/store/save.ts';
import { noteFacts } from '../../../harness/store/running.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { frame, openPage, useBrowser } from '../../support/browser.ts';
import { storeRun } from '../../support/store.ts';
import { splitbrain, temporaryDirectory, type CliResult } from '../../support/e2e/cli.ts';

const TAGS = '</script><img src=x>';

describe('splitbrain serve', () => {
  let scratch: ReturnType<typeof temporaryDirectory>;
  let server: ChildProcess;
  let ended: Promise<CliResult>;
  let [store, origin, passed, failed] = ['', '', '', ''];

  before(async () => {
    scratch = temporaryDirectory();
    store = join(scratch.path, 'store');
    passed = storeRun(store, 1, true, { results: { summary: TAGS }, plan: { runtime: 'sim' } });
    failed = storeRun(store, 2, false);
    storeRun(store, 3, 'unknown', { plan: { variant: TAGS } });
    ended = splitbrain(['serve', store, '--port', '0'], { started: (child) => (server = child) });
    const [line] = await Promise.race([once(server.stdout, 'data'), ended.then(({ stderr }) => [stderr])]);
    origin = /http:\/\/127\.0\.0\.1:\d+/.exec(line)?.[0] ?? assert.fail(line);
  });

  after('Ctrl-C ends it', async () => {
    server.kill('SIGINT');
    const { stderr } = await ended;
    scratch.remove();
    assert.equal(stderr, '');
  });

  async function ask(path: string, headers = {}, method = 'GET') {
    const [answer] = await once(request(origin, { path, headers, method, agent: false }).end(), 'response');
    return { status: answer.statusCode, headers: answer.headers, body: await buffer(answer) };
  }
  const statusOf = async (...asked: Parameters<typeof ask>) => (await ask(...asked)).status;
  const another = (seed: number): string => storeRun(store, seed, true, { plan: { targetName: 'other' } });

  it('should name the remedy for a taken port and a missing store', async () => {
    const serve = (...args: string[]) => serveCommand().parseAsync(args, { from: 'user' });
    await assert.rejects(serve(store, '--port', new URL(origin).port), /is already in use.*--port 0/);
    await assert.rejects(
      serve(join(store, 'none'), '--port', '0'),
      /there is no results directory at .*run a test first/,
    );
  });

  it('should answer only to its own name and its own pages', async () => {
    assert.equal(await statusOf('/', { host: 'localhost:1', 'sec-fetch-site': 'same-origin' }), 200);
    for (const headers of [
      { host: '127.0.0.1.example' },
      { origin: 'null' },
      { 'sec-fetch-site': 'same-site' },
    ]) {
      for (const path of ['/', `/file?run=${passed}&name=test.json`])
        assert.equal(await statusOf(path, headers), 403);
    }
    assert.equal(await statusOf(`/delete?run=${passed}`, {}, 'POST'), 403);
    const refusal = (host: string) => checkRequest(new Request(origin, { headers: { host } }), '0.0.0.0');
    assert.equal(refusal('192.0.2.1:8080'), undefined);
    assert.match(refusal('site.example'), /Host header/);
  });

  it('should send files as text that cannot be framed', async () => {
    const { headers } = await ask(`/file?run=${passed}&name=results.json`);
    assert.equal(headers['content-type'], 'text/plain; charset=utf-8');
    assert.equal(headers['x-content-type-options'], 'nosniff');
    assert.equal(headers['x-frame-options'], 'DENY');
  });

  it('should send, render, archive and delete nothing outside the store', async () => {
    const run = another(4);
    const outside = join(scratch.path, 'node.log');
    writeFileSync(outside, 'outside');
    mkdirSync(join(store, run, 'nodes'));
    symlinkSync(scratch.path, join(store, run, 'nodes/n1'));
    writeFileSync(join(store, run, '@"a'), 'inside');
    for (const name of [
      '../../../node.log',
      '..%2f..%2f%2e%2e%2fnode.log',
      outside,
      'nodes/n1/node.log',
      '%00%',
    ]) {
      assert.equal(await statusOf(`/file?run=${run}&name=${name}`), 404, name);
    }
    assert.equal(await statusOf(`/file?run=${run}&name=report.html`), 422);
    for (const path of ['..%2fnode.log', 'findings/..%2f..%2fnode.log', `${run}/nodes/n1/node.log`])
      assert.equal(await statusOf(`/file/${path}`), 404, path);
    assert.equal(await statusOf(`/file/${run}/test.json`), 302);
    const { headers } = await ask(`/file?run=${run}&name=%40%22a`);
    assert.equal(headers['content-disposition'], 'inline; filename="__a"');
    const archive = entriesSync((await ask(`/archive?run=${run}`)).body);
    const names = Array.from(archive, ({ path }) => path.replace(/^other_[^/]+\//, ''));
    assert.deepEqual(names.sort(), ['@"a', 'history.jsonl', 'results.json', 'test.json']);
    for (const path of ['', '..', 'other', 'latest'])
      assert.equal(await statusOf(`/delete?run=${path}`, { origin }, 'POST'), 404);
    assert.equal(await statusOf(`/delete?run=${run}`, { origin }, 'POST'), 303);
    assert.ok(existsSync(outside));
  });

  describe('in a browser', () => {
    const browser = useBrowser();
    let page: Page;
    const errors: string[] = [];

    before(async () => {
      page = await openPage(browser());
      page.on('pageerror', ({ message }) => errors.push(message));
      page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    });
    afterEach(() => assert.deepEqual(errors.splice(0), []));

    const shown = (text: string | RegExp) => page.getByText(text).first().waitFor();

    async function assertReadable(): Promise<void> {
      for (const [width, colorScheme] of [
        [390, 'dark'],
        [1440, 'light'],
      ] as const) {
        await page.setViewportSize({ width, height: 900 });
        await page.emulateMedia({ colorScheme });
        assert.deepEqual(await seriousFindings(page), []);
        assert.equal(await page.evaluate('document.documentElement.scrollWidth'), width);
      }
      assert.equal(await page.locator('img').count(), 0);
    }

    it('should keep the filters of the offline page in its address, and link cells to runs', async () => {
      await page.goto(pathToFileURL((await writeSuite(store)).page).href);
      await assertReadable();
      await page.getByLabel('2 runs: 1 failed, 1 passed').nth(1).click();
      await page.waitForURL(/\?target=raft&family=partition#runs$/);
      await page.selectOption('[name=runtime]', 'sim');
      await page.reload();
      assert.equal(await page.locator('#run-rows tr').count(), 1);
      assert.equal(await page.locator('.failure:visible').count(), 0);
      assert.equal(await page.getByLabel('1 run: 1 passed').first().getAttribute('href'), `${passed}/`);
    });

    it('should go back and forward through the filters of the offline page, and say which are on', async () => {
      await page.goto(pathToFileURL((await writeSuite(store)).page).href);
      const readView = async () => [
        await page.textContent('#runs-shown'),
        await page.locator('#filters .is-active > *').evaluateAll((all) => all.map(({ value }) => value)),
      ];
      const views = [await readView()];
      await page.selectOption('[name=state]', 'fail');
      views.push(await readView());
      await page.locator('[name=text]').pressSequentially('<img src=x>');
      views.push(await readView());
      assert.deepEqual(views, [
        ['Showing 3 of 3 runs.', []],
        ['Showing 1 of 1 run. The filters hide 2 more. Verdict: fail', ['fail']],
        ['No run matches the filters. Verdict: fail; Text: <img src=x>', ['fail', '<img src=x>']],
      ]);
      for (const noun of ['failure', 'target']) await shown(`No ${noun} matches the filters.`);
      await assertReadable();
      for (const [step, view] of [
        ['reload', 2],
        ['goBack', 1],
        ['goBack', 0],
        ['goForward', 1],
      ]) {
        await page[step]();
        await frame(page);
        assert.deepEqual(await readView(), views[view], step);
      }
      await page.click('#clear');
      await shown(views[0][0]);
    });

    it('should keep the selected runs in its address', async () => {
      await page.goto(origin);
      for (const run of [failed, passed]) await page.getByLabel(`Compare ${run}`).check();
      await page.reload();
      assert.equal(await page.locator('#run-rows :checked').count(), 2);
      assert.ok(await page.isEnabled('#compare'));
      await page.goBack();
      await page.locator('#compare:disabled').waitFor();
      assert.deepEqual(
        await page.locator('#run-rows :checked').evaluateAll((all) => all.map(({ value }) => value)),
        [failed],
      );
    });

    it('should keep the focus, the caret, the filters and open folds while runs end', async () => {
      await page.goto(`${origin}/?state=pass`);
      const added = [];
      const addRun = async (targetName: string): Promise<void> => {
        added.push(storeRun(store, 10 + added.length, true, { plan: { targetName } }));
        await page.locator(`option[value=${targetName}]`).waitFor({ state: 'attached' });
      };
      await page.click('#matrix summary');
      await page.locator('[name=text]').pressSequentially('rft');
      for (const key of ['ArrowLeft', 'ArrowLeft']) await page.keyboard.press(key);
      await addRun('first');
      await page.keyboard.type('a');
      assert.equal(new URL(page.url()).search, '?state=pass&text=raft');
      assert.equal(await page.inputValue('[name=state]'), 'pass');
      for (const [place, selector] of [
        `[value="${passed}"]`,
        '#matrix summary',
        '#matrix a[href*=raft]',
      ].entries()) {
        await page.locator(selector).first().focus();
        await addRun(`later${place}`);
        assert.ok(
          await page
            .locator(selector)
            .first()
            .evaluate((one) => one === document.activeElement),
          selector,
        );
      }
      assert.equal(await page.locator('#matrix details[open]').count(), 1);
      for (const run of added) removeFromStore(store, run);
    });

    it('should compare two runs, and render a missing report that survives a reload', async () => {
      await page.goto(origin);
      for (const run of [failed, passed]) await page.getByLabel(`Compare ${run}`).check();
      await page.click('#compare');
      await shown(/first differ at index \d+/);
      const settings = await page.locator('#settings tbody th').allTextContents();
      assert.ok(settings.includes('runtime ≠') && !settings.join().includes('workload'));
      await assertReadable();
      await page.getByRole('link', { name: 'Report' }).first().click();
      await page.click('a[href="#faults"]');
      assert.equal((await page.reload()).status(), 200);
    });

    it('should follow the link from a shrunk run to its original', async () => {
      const { plan, results, history } = await loadRun(join(store, failed));
      const [{ checker, problems }] = results.checks;
      const small = { operations: 1, nodes: 1, concurrency: 1, faults: [], startedMs: 0 };
      const diagnosis = { ...small, checker, problem: problems[0], history: [] };
      const path = storeRun(store, 7, false, { results: { diagnosis } });
      await writeReports(join(store, path), { plan, results: { ...results, diagnosis }, history, logs: {} }, [
        html,
      ]);
      await page.goto(`${origin}/file?${new URLSearchParams({ run: path, name: 'report.html' })}`);
      await page.click('#other-run a');
      await shown(/This is the original run/);
      rmSync(join(store, path), { recursive: true });
    });

    it('should show a new run, follow it to its verdict, and delete it only then', async () => {
      await page.goto(origin);
      const run = another(5);
      const file = (name: string): string => join(store, run, name);
      noteFacts(file('.'), { owner: ownMark() });
      renameSync(file('results.json'), file('later.json'));
      const line = `${JSON.stringify({ time: 31e9, process: 0, type: 'ok', f: 'peek', value: TAGS })}\n`;
      appendFileSync(file('history.jsonl'), line.slice(0, 20));
      await page.getByRole('link', { name: 'Watch other' }).click();
      await shown('Latest phases');
      appendFileSync(file('harness.log'), '2026-03-01T12:00:00.000Z healing\n');
      await shown('12:00:00 healing');
      appendFileSync(file('history.jsonl'), line.slice(20));
      await shown(TAGS);
      await assertReadable();
      assert.equal(await statusOf(`/delete?run=${run}`, { origin }, 'POST'), 409);
      renameSync(file('later.json'), file('results.json'));
      rmSync(file('running.jsonl'));
      await shown(/^PASS$/);
      await page.getByRole('link', { name: 'Delete…' }).click();
      assert.ok(existsSync(file('.')));
      await page.getByRole('button', { name: 'Delete the run' }).click();
      await page.waitForURL(`${origin}/`);
      assert.ok(!existsSync(file('.')));
    });

    it('should not let a page in the store act on the server', async () => {
      const script = `fetch('/delete?run=${passed}', { method: 'POST' })
        .catch(() => document.write('refused ' + origin))`;
      writeFileSync(join(store, passed, 'own.html'), `<script>${script}</script>`);
      const other = await openPage(browser());
      await other.goto(`${origin}/file?run=${passed}&name=own.html`, { waitUntil: 'commit' });
      await other.getByText('refused null').waitFor();
      assert.ok(existsSync(join(store, passed)));
    });
  });
});
