/**
 * `npm run tool -- pictures [page…]`: makes the pictures in docs/pictures again. Each is a part of the report of a
 * run. The command of that run comes from the page that explains the picture, so a reader who types it gets the same
 * report. The README's run has the options of `npm start`, so it shows the same bug. `races` stands for its picture of
 * a race, which needs PostgreSQL and Redis; the other runs are simulated.
 */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import * as demo from '../../../harness/cli/demo.ts';
import { toArguments } from '../../../harness/plan/options.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { frame, launchBrowser, whyNoBrowser } from '../../support/browser.ts';
import { argumentsOf, follow, sectionsOf } from '../../support/e2e/page-steps.ts';

interface Picture {
  readonly name: string;
  /** The picture reaches from the top of the first element to the bottom of the second. */
  readonly from: string;
  readonly to: string;
  /** What the page tells its reader to do first. */
  readonly prepare?: (report: Page) => Promise<void>;
}

/** About as wide as the text of a README on the web, so the pictures are not scaled down. */
const VIEWPORT = { width: 940, height: 800 };
const MARGIN_PX = 8;

const button = (name: string) => (report: Page) =>
  report.locator('.first-screen').getByRole('button', { name }).first().click();

const PICTURES: Readonly<Record<string, readonly Picture[]>> = {
  'README.md': [{ name: 'demo', from: '#verdict', to: '#cause' }],
  races: [{ name: 'race', from: '#finding-1', to: '#finding-1' }],
  'docs/tutorial.md': [{ name: 'likes', from: '#verdict', to: '.first-screen .actions' }],
  'docs/guides/reports.md': [
    { name: 'failure', from: '#verdict', to: '#cause' },
    {
      name: 'timeline',
      from: '#viewer',
      to: '#viewer',
      // The viewer fills the window, and its many lines of text make a large file.
      prepare: async (report) => {
        await report.setViewportSize({ ...VIEWPORT, height: 660 });
        await button('Show on the timeline')(report);
      },
    },
    { name: 'walk', from: '#walk-step', to: '#walk-picture', prepare: button('Walk the linearization') },
    {
      name: 'logs',
      from: '#logs',
      to: '#logs',
      prepare: async (report) => {
        await button('Show on the timeline')(report);
        await report.locator('#log-text').fill('became-');
      },
    },
  ],
};

/** The broken Raft of `npm start`, in the simulator, and shrunk. */
async function runDemo(folder: string): Promise<void> {
  const options = {
    variant: demo.VARIANT,
    runtime: 'sim',
    rate: 20,
    seed: 2,
    shrink: '5m',
    out: join(folder, 'store'),
  };
  const args = ['test', demo.TARGET, ...toArguments({ ...demo.BASE, ...options })];
  // The report names the sources by their path from the working directory.
  const { code, stdout, stderr } = await splitbrain(args, { cwd: ROOT });
  assert.equal(code, 1, `the demo's bug was not caught; pick another seed\n${stdout}${stderr}`);
}

/** One pair of the tests' application. It runs in that folder, so that the paths of its sources are short. */
async function runRace(folder: string): Promise<void> {
  const args = ['races', './target.ts', '--only', 'addToCart,addToCart', '--out', join(folder, 'store')];
  const { code, stdout, stderr } = await splitbrain(args, {
    cwd: join(ROOT, 'test/fixtures/external/races'),
  });
  assert.equal(code, 1, `the race was not found\n${stdout}${stderr}`);
}

/** Follows the page up to its first command that finds a failure. */
async function runFirstFailure(page: string, folder: string): Promise<void> {
  const steps = sectionsOf(page).flat();
  const failure = steps.findIndex((step) => step.kind === 'command' && step.code === 1);
  const files = steps.slice(0, failure).filter(({ kind }) => kind !== 'command');
  await follow([...files, steps[failure]], folder, (line) => splitbrain(argumentsOf(line), { cwd: folder }));
}

async function take(report: Page, { name, from, to, prepare }: Picture): Promise<void> {
  await prepare?.(report);
  await report.mouse.move(0, 0);
  await report.evaluate('document.activeElement.blur(); scrollTo({ top: 0, behavior: "instant" })');
  // The navigation would stay in view, on top of the picture.
  await report.evaluate("document.getElementById('tabs')?.style.setProperty('position', 'static')");
  await frame(report);
  const [top, bottom] = await Promise.all([from, to].map((part) => report.locator(part).boundingBox()));
  if (top === null || bottom === null) throw new Error(`the report does not show ${from} and ${to}`);
  const clip = {
    x: top.x - MARGIN_PX,
    y: top.y - MARGIN_PX,
    width: top.width + 2 * MARGIN_PX,
    height: bottom.y + bottom.height - top.y + 2 * MARGIN_PX,
  };
  const file = `docs/pictures/${name}.png`;
  await report.screenshot({ path: join(ROOT, file), clip, fullPage: true });
  process.stdout.write(`${file}: ${Math.ceil(statSync(join(ROOT, file)).size / 1000)} kB\n`);
}

const pages = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PICTURES);
for (const page of pages) assert.ok(page in PICTURES, `${page} has no pictures`);
const lacking = whyNoBrowser();
if (lacking !== undefined) throw new Error(lacking);
const browser = await launchBrowser();
const scratch = temporaryDirectory();
try {
  const report = await browser.newPage({ viewport: VIEWPORT, colorScheme: 'light', reducedMotion: 'reduce' });
  for (const page of pages) {
    const run = { 'README.md': runDemo, races: runRace }[page];
    await (run?.(scratch.path) ?? runFirstFailure(page, scratch.path));
    await report.goto(pathToFileURL(join(scratch.path, 'store/latest/report.html')).href);
    for (const picture of PICTURES[page]) await take(report, picture);
  }
} finally {
  await browser.close();
  scratch.remove();
}
