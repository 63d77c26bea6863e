/** Opens the reports of sample runs from disk, and watches that they need no network and cause no error. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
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
    return openReport(browser(), pathToFileURL(path).href, colorScheme);
  };
}

/** Opens the page at a `file:` address in a new tab. */
export async function openReport(browser: Browser, address: string, colorScheme: 'light' | 'dark' = 'light') {
  const page = await openPage(browser, { viewport: { width: 1300, height: 900 }, colorScheme });
  const complaints: string[] = [];
  const requests = new Set<string>();
  page.on('console', (message) => complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('request', (request) => requests.add(request.url()));
  await page.goto(address);
  await page.waitForSelector('html[data-ready]');
  const finish = async (): Promise<void> => {
    await page.close();
    assert.deepEqual(complaints, []);
    assert.deepEqual([...requests], [address.split('#')[0]], 'the page itself is the only request');
  };
  return { page, finish };
}

/** The texts of all matching elements, on one line. */
export async function textOf(page: Page, selector: string): Promise<string> {
  return (await page.locator(selector).allInnerTexts()).join(' ').replaceAll(/\s+/g, ' ');
}

/** All that the address must hold: the tab, the controls, the selection, the texts and the visible pictures. */
export async function describeView(page: Page) {
  await page.waitForSelector('html[data-ready]');
  await frame(page);
  const pictures = await page
    .locator('canvas:visible')
    .evaluateAll((canvases) => canvases.map((canvas) => canvas.toDataURL()));
  return {
    tab: await textOf(page, '#tabs [aria-current]'),
    controls: await page
      .locator('input, select')
      .evaluateAll((all) => all.map(({ type, checked, value }) => (type === 'checkbox' ? checked : value))),
    texts: await textOf(
      page,
      '.current :is(.filter-note, #details, #log-lines, #walk-step, [aria-selected=true], .culprit)',
    ),
    pictures: pictures.map((picture) => hash('sha1', picture)),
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
