/**
 * Compares what the terminal, summary.md, junit.xml and the pages say of a run with a count of its stored history. It
 * imports nothing of the product, so a wrong computation cannot agree with itself.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser } from 'playwright-core';
import { openPage } from '../browser.ts';
import { parseXml } from '../xml.ts';

type Facts = Record<string, string | number | undefined>;

const VERDICTS = ['PASS', 'FAIL', 'UNKNOWN'];
const COUNTS =
  /(?<all>N) operations? \((?<ok>N) ok, (?<fail>N) fail, (?<info>N) info\), (?<faults>N) faults?/;
const SETTINGS = /(?: plus (?<settings>lost messages))?/;
const SHRUNK = /(?<shrunk_all>N) operations?, (?<shrunk_nodes>N) nodes?, (?<shrunk_faults>N) faults?/;
const AVAILABLE = /(?<during>N) successes during faults, (?<between>N) between them, (?<after>N) after them/;
const TESTED = [
  /^Name of the failure\n(?<name>.*)/m,
  /^Seed\n(?<seed>\d+)/m,
  /^Operations\n(?<all>N): (?<ok>N) ok, (?<fail>N) fail, (?<info>N) info/m,
  /^Faults injected\n(?<faults>N), (?<confirmed>N) of them/m,
  /^Faults injected\n.* plus (?<settings>lost messages)/m,
  /^Audit\n.*: (?<audited>N) of these operations/m,
];
const WITH_SETTINGS = new RegExp(COUNTS.source + SETTINGS.source);

/** Each named group is a fact, and `N` is a number as reports write it. */
const PATTERNS = {
  terminal: [
    /^(?<verdict>PASS|FAIL|UNKNOWN) /,
    /\bseed (?<seed>\d+)/,
    / Name (?<name>.*?) (?:Claims|Report|Note|Problem) /,
    WITH_SETTINGS,
    /(?<ok>N) of (?<all>N) operations? succeeded/,
    / Operations (?:before shrinking: )?(?<all>N) in [^:]*: (?<ok>N) ok, (?<fail>N) fail, (?<info>N) info/,
    / Faults (?<confirmed>N) confirmed/,
    / Faults (?<faults>N) injected \(.*?\), (?<confirmed>N) confirmed/,
    /Shrunk to (?<shrunk_all>N) operations? on (?<shrunk_nodes>N) nodes?/,
    AVAILABLE,
  ],
  markdown: [
    /^## (?<verdict>\w+):/,
    /\bseed (?<seed>\d+)/,
    /^\*\*Name of the failure:\*\* (?<name>.*)/m,
    WITH_SETTINGS,
    SHRUNK,
    /Probes confirmed (?<confirmed>N) of (?<faults>N) faults?[.;]/,
    /Probes confirmed N of (?<shrunk_faults>N) faults? in the shrunk run/,
    AVAILABLE,
  ],
  junit: [/^verdict=(?<verdict>.*)/m, /^seed=(?<seed>.*)/m, /^failure=(?<name>.*)/m, WITH_SETTINGS, SHRUNK],
  page: [
    /^(?<verdict>\w+): .*, seed (?<seed>\d+)$/m,
    /Probes confirmed (?<confirmed>N) of (?<faults>N) faults?[.;]/,
    /^All\t(?<before>N)\t(?<during>N)\t(?<between>N)\t(?<after>N)/m,
    /(?<all>N) operations: (?<ok>N) ok, (?<fail>N) failed, (?<info>N) indeterminate/,
    AVAILABLE,
    ...TESTED,
  ],
  shrunkPage: [
    /^(?<verdict>\w+): .*, seed (?<seed>\d+) \(shrunk run\)$/m,
    /The original run had (?<all>N) operations? and (?<faults>N) faults?.*, with seed (?<seed>\d+)/,
    /^Name of the failure\n(?<name>.*)/m,
    /^Seed\n(?<seed>\d+)/m,
    /^Operations\n(?<shrunk_all>N): (?<shrunk_ok>N) ok, (?<shrunk_fail>N) fail, (?<shrunk_info>N) info/m,
    /^Faults injected\n(?<shrunk_faults>N), (?<shrunk_confirmed>N) of them/m,
    /^All\t(?<shrunk_before>N)\t(?<shrunk_during>N)\t(?<shrunk_between>N)\t(?<shrunk_after>N)/m,
  ],
};

export type Outputs = Partial<Record<keyof typeof PATTERNS, string>>;

const ALWAYS = ['verdict', 'seed', 'all', 'ok', 'fail', 'info', 'faults', 'settings', 'name'];
/** The facts that an output must have if the run has them. A full terminal leaves out lines. */
const REQUIRED = {
  terminal: ['verdict', 'seed'],
  markdown: [...ALWAYS, 'shrunk_all', 'shrunk_faults'],
  junit: [...ALWAYS, 'shrunk_all', 'shrunk_faults'],
  page: [...ALWAYS, 'confirmed', 'after', 'audited'],
  shrunkPage: ['verdict', 'seed', 'name', 'all', 'faults', 'shrunk_ok', 'shrunk_faults', 'shrunk_after'],
};

export interface Reading {
  readonly output: keyof Outputs;
  readonly fact: string;
  readonly text: string;
  /** Where the text begins in the output. */
  readonly at: number;
}

export function listReadings(outputs: Outputs): Reading[] {
  return Object.entries(outputs).flatMap(([output, whole]) =>
    PATTERNS[output].flatMap(({ source, flags }) => {
      // The pattern demands the separators of thousands, so that all outputs must write numbers alike.
      const pattern = new RegExp(
        source.replaceAll(/\bN\b/g, String.raw`(?<![\d,])\d{1,3}(?:,\d{3})*`),
        `${flags}gd`,
      );
      return [...whole.matchAll(pattern)].flatMap(({ groups, indices }) =>
        Object.entries(groups).flatMap(([fact, text]) =>
          text === undefined ? [] : { output, fact, text, at: indices.groups[fact][0] },
        ),
      );
    }),
  );
}

export function assertFacts(outputs: Outputs, facts: Facts): void {
  const readings = listReadings(outputs);
  for (const { output, fact, text } of readings) {
    const value = typeof facts[fact] === 'number' ? Number(text.replaceAll(',', '')) : text;
    assert.equal(
      value,
      facts[fact],
      `${output} has ${text} for "${fact}", not ${facts[fact]}:\n${outputs[output]}`,
    );
  }
  for (const [output, text] of Object.entries(outputs))
    for (const fact of REQUIRED[output].filter((name) => facts[name] !== undefined))
      assert.ok(
        readings.some((reading) => reading.output === output && reading.fact === fact),
        `${output} lacks "${fact}":\n${text}`,
      );
  assertNodeRows(outputs.page, facts, '');
  if (outputs.shrunkPage === undefined) return;
  assertNodeRows(outputs.shrunkPage, facts, 'shrunk_');
  for (const output of ['terminal', 'markdown', 'junit'])
    assert.match(
      outputs[output],
      /In the shrunk run: |Shrunk run /,
      `${output} does not name the shrunk run`,
    );
}

function assertNodeRows(page: string, facts: Facts, prefix: string): void {
  const rows = [...page.matchAll(/^([\w-]+)((?:\t[\d,]+){4})\t/gm)].filter(([, node]) => node !== 'All');
  const shown = rows.map(([, node, cells]) => node + cells.replaceAll(',', '').replaceAll('\t', ' '));
  assert.equal(shown.join('; '), facts[`${prefix}table`]);
}

const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));

/** The facts of the run in this directory, and those of its shrunk run with the prefix `shrunk_`. */
export function countStoredRun(
  directory: string,
  given: { code: number; seed: number; settings?: string },
): Facts {
  const { checks } = readJson(directory, 'results.json');
  const failed = given.code === 1 ? checks.find(({ valid }) => valid === false) : undefined;
  const [{ namedAs, kind, origin, afterCrash } = {}] = failed?.problems ?? [];
  const details = (afterCrash ? ' after a crash' : '') + (origin ? ` [${origin}]` : '');
  const name = `${failed?.checker}: ${namedAs ?? kind}${details}`;
  const shrunk = existsSync(join(directory, 'original.html')) ? countHistory(join(directory, 'shrunk')) : {};
  return {
    verdict: VERDICTS[given.code],
    seed: given.seed,
    settings: given.settings,
    name: failed && name,
    ...countHistory(directory),
    ...Object.fromEntries(Object.entries(shrunk).map(([fact, value]) => [`shrunk_${fact}`, value])),
  };
}

function countHistory(directory: string): Facts {
  const lines = readFileSync(join(directory, 'history.jsonl'), 'utf8').trimEnd().split('\n');
  const history = lines.map((line) => JSON.parse(line));
  const { nodes } = readJson(directory, 'test.json');
  // Only the results have the outcomes of probes, and the faults that the audit injects.
  const records = readJson(directory, 'results.json').faults;
  const listClients = (type: string) =>
    history.filter((entry) => entry.type === type && entry.process !== 'nemesis');
  const [invoked, served, refused] = ['invoke', 'ok', 'fail'].map(listClients);
  const auditNs = history.find(({ f }) => f === 'audit')?.value.beganNs;
  const injected = history.filter(
    ({ f, value }) => f.startsWith('start-') && typeof value === 'string' && !value.startsWith('skipped'),
  );
  const dividing = records.filter(({ confirmed, family }) => confirmed && family !== 'progress');
  const findPhase = ({ time }): string => {
    const begun = dividing.filter(({ start }) => start <= time);
    if (begun.length === 0) return 'before';
    if (begun.some(({ end = Infinity }) => time < end)) return 'during';
    return begun.length < dividing.length ? 'between' : 'after';
  };
  const countPhases = (entries) =>
    ['before', 'during', 'between', 'after'].map(
      (phase) => entries.filter((entry) => findPhase(entry) === phase).length,
    );
  const [before, during, between, after] = countPhases(served);
  return {
    ...{ all: invoked.length, ok: served.length, fail: refused.length },
    info: invoked.length - served.length - refused.length,
    faults: injected.length + records.filter(({ start }) => start >= auditNs).length,
    confirmed: records.filter(({ confirmed }) => confirmed).length,
    audited: auditNs && invoked.filter(({ time }) => time >= auditNs).length,
    ...{ before, during, between, after },
    nodes: nodes.length,
    table: nodes
      .map((node) => [node, ...countPhases(served.filter((entry) => entry.node === node))].join(' '))
      .join('; '),
  };
}

export async function readOutputs(browser: Browser, directory: string, terminal: string): Promise<Outputs> {
  const isShrunk = existsSync(join(directory, 'original.html'));
  const readPage = (name: string): Promise<string> => readVisibleText(browser, join(directory, name));
  return {
    terminal: terminal.replaceAll(/\s+/g, ' '),
    markdown: readFileSync(join(directory, 'summary.md'), 'utf8').replaceAll('\\', ''),
    junit: readJunit(join(directory, 'junit.xml')),
    page: await readPage(isShrunk ? 'original.html' : 'report.html'),
    ...(isShrunk && { shrunkPage: await readPage('report.html') }),
  };
}

function readJunit(file: string): string {
  const [properties, verdict] = parseXml(readFileSync(file, 'utf8')).children[0].children;
  const [outcome] = verdict.children;
  return [
    `verdict=${{ failure: 'FAIL', error: 'UNKNOWN' }[outcome?.name] ?? 'PASS'}`,
    ...properties.children.map(({ attributes }) => `${attributes.name}=${attributes.value}`),
    outcome?.text,
  ].join('\n');
}

/** The title, the first screen, and the tabs with numbers. */
async function readVisibleText(browser: Browser, file: string): Promise<string> {
  await using page = await openPage(browser);
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  await page.goto(pathToFileURL(file).href);
  await page.waitForSelector('html[data-ready]');
  const texts = [await page.title(), await page.innerText('.first-screen')];
  for (const [tab, sections] of [
    ['checks', ['checks', 'nodes']],
    ['tested', ['tested']],
  ]) {
    await page.click(`#tabs [href^="#${tab}"]`);
    for (const id of sections) texts.push(await page.locator(`#${id}`).filter({ visible: true }).innerText());
  }
  assert.deepEqual(errors, []);
  return texts.join('\n');
}
