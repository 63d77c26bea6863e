/** Opens the reports of sample runs from disk, and watches that they need no network and cause no error. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { html } from '../../harness/stock/html-report.ts';
import { frame, openPage } from './browser.ts';

/** Gives a suite the function that opens a record's page. `finish` fails after an error or another request. */
export function useReportPages(browser: () => Browser) {
  let directory: string | undefined;
  after(() => directory && rmSync(directory, { recursive: true, force: true }));
  return async (record: RunRecord, colorScheme: 'light' | 'dark' = 'light') => {
    directory ??= mkdtempSync(join(tmpdir(), 'splitbrain-page-'));
    const path = join(directory, 'report.html');
    writeFileSync(path, await html.render(record));
    const page = await openPage(browser(), { viewport: { width: 1300, height: 900 }, colorScheme });
    const complaints: string[] = [];
    const requests: string[] = [];
    page.on('console', (message) => complaints.push(message.text()));
    page.on('pageerror', (error) => complaints.push(error.message));
    page.on('request', (request) => requests.push(request.url()));
    const address = pathToFileURL(path).href;
    await page.goto(address);
    await page.waitForSelector('html[data-ready]');
    const finish = async (): Promise<void> => {
      await page.close();
      assert.deepEqual(complaints, []);
      assert.deepEqual(requests, [address], 'the page itself is the only request');
    };
    return { page, finish };
  };
}

/** Clicks the link of the navigation that leads to this section. */
export async function openTab(page: Page, id: string): Promise<void> {
  await page.click(`#tabs [href="#${id}"]`);
  await frame(page);
}

export async function pictureOf(page: Page, canvas = '#timeline-canvas'): Promise<string> {
  return String(await page.evaluate(`document.querySelector('${canvas}').toDataURL()`));
}
