/**
 * The time to write a failed run's report, to open it, and to zoom, pan or filter in it. The browser has no graphics
 * card. A frame counts from the start of the page's drawing until the browser has laid out and painted all pictures.
 */
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser } from 'playwright-core';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { html } from '../../../harness/stock/html-report.ts';
import { frame, launchBrowser, whyNoBrowser } from '../../support/browser.ts';
import { longRecord, sampleRecord } from '../../support/run-record.ts';
import { sampleTrace } from '../../support/sample-trace.ts';
import { medianOf, type Benchmark, type Measurement } from './benchmark.ts';

const OPENED = 3;
const FRAMES = 100;
/** From the whole run down to single operations and back, with a pan at every depth. */
const KEYS = ['+', '-'].flatMap((zoom) =>
  Array.from({ length: FRAMES / 2 }, (_, place) => [zoom, 'ArrowRight', 'ArrowLeft'][place % 3]),
);

/** Each filter is switched on and off again: its id, the property, and the two values. */
const FILTERS = [
  ['outcome-ok', 'checked', false, true],
  ['filter-key', 'value', '3', ''],
  ['filter-f', 'selectedIndex', 1, 0],
  ['filter-lane', 'selectedIndex', 1, 0],
  ['filter-node', 'selectedIndex', 1, 0],
] as const;

interface Case {
  readonly name: string;
  /** The picture that gets the keys. */
  readonly canvas: string;
  readonly record: () => RunRecord;
  readonly goals: { readonly bytes?: number; readonly openMs?: number; readonly frameMs?: number };
}

const CASES: readonly Case[] = [
  {
    name: '100,000 operations',
    canvas: '#timeline-canvas',
    record: () => longRecord(100_000),
    goals: { bytes: 5e6, openMs: 1000, frameMs: 33 },
  },
  {
    name: 'a trace of 100,000 entries',
    canvas: '#diagram-canvas',
    record: () => {
      const record = sampleRecord({ valid: false });
      return { ...record, trace: sampleTrace(100_000, record.results.durationNs) };
    },
    goals: {},
  },
  {
    name: '1,000,000 operations',
    canvas: '#timeline-canvas',
    record: () => longRecord(1_000_000),
    goals: { openMs: 5000 },
  },
];

async function measureWriting({ name, record, goals }: Case, path: string): Promise<Measurement> {
  const run = record();
  const begun = performance.now();
  writeFileSync(path, await html.render(run));
  const { size } = statSync(path);
  return {
    name: `${name}: write the report`,
    operations: 1,
    ms: performance.now() - begun,
    outcome: `${(size / 1e6).toFixed(1)} MB`,
    values: { bytes: size },
    peakMiB: process.resourceUsage().maxRSS / 1024,
    ...(size > (goals.bytes ?? Infinity) ? { wrong: `more than ${goals.bytes} bytes` } : {}),
  };
}

async function measurePage(
  browser: Browser,
  { name, canvas, goals }: Case,
  path: string,
): Promise<Measurement[]> {
  const openMs: number[] = [];
  const frameMs: number[] = [];
  const filterMs: number[] = [];
  for (let time = 0; time < OPENED; time++) {
    const page = await browser.newPage({ viewport: { width: 1440, height: 1300 } });
    const begun = performance.now();
    await page.goto(pathToFileURL(path).href);
    await page.waitForFunction(() => document.documentElement.dataset.ready);
    await frame(page);
    openMs.push(performance.now() - begun);
    if (time === 0) frameMs.push(...(await page.locator(canvas).evaluate(timeFrames, KEYS)));
    filterMs.push(...(await page.evaluate(timeFilters, FILTERS)));
    await page.close();
  }
  frameMs.sort((a, b) => a - b);
  const outcome = `median ${medianOf(frameMs).toFixed(1)} ms, slowest ${frameMs[FRAMES - 1].toFixed(1)} ms`;
  return [
    {
      name: `${name}: open, all drawn`,
      operations: 1,
      ms: medianOf(openMs),
      firstMs: openMs[0],
      goalMs: goals.openMs,
    },
    {
      name: `${name}: 90 of 100 frames`,
      operations: 1,
      ms: frameMs[FRAMES * 0.9 - 1],
      goalMs: goals.frameMs,
      outcome,
    },
    {
      name: `${name}: change a filter`,
      operations: 1,
      ms: medianOf(filterMs),
      outcome: `slowest ${Math.max(...filterMs).toFixed(1)} ms`,
    },
  ];
}

/** Runs in the page. The clock starts in a callback before the page's own, and stops in a task after the frame. */
async function timeFrames(canvas: HTMLElement, keys: readonly string[]): Promise<number[]> {
  canvas.closest('section').scrollIntoView();
  const times: number[] = [];
  for (const key of keys) {
    const started = new Promise<number>((resolve) => requestAnimationFrame(() => resolve(performance.now())));
    canvas.dispatchEvent(new KeyboardEvent('keydown', { key }));
    const begun = await started;
    await new Promise((resolve) => setTimeout(resolve));
    times.push(performance.now() - begun);
  }
  return times;
}

/** Runs in the page. Each time counts from the input until the browser has painted the result. */
async function timeFilters(filters: typeof FILTERS): Promise<number[]> {
  const times: number[] = [];
  for (const [id, property, ...values] of filters) {
    for (const value of values) {
      const begun = performance.now();
      Object.assign(document.getElementById(id), { [property]: value }).dispatchEvent(new Event('input'));
      await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
      times.push(performance.now() - begun);
    }
  }
  return times;
}

export const reportPage: Benchmark = {
  name: 'report-page',
  async *run() {
    const reason = whyNoBrowser();
    if (reason !== undefined) throw new Error(reason);
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-bench-'));
    const browser = await launchBrowser();
    try {
      for (const each of CASES) {
        const path = join(directory, 'report.html');
        yield await measureWriting(each, path);
        yield* await measurePage(browser, each, path);
      }
    } finally {
      await browser.close();
      rmSync(directory, { recursive: true, force: true });
    }
  },
};
