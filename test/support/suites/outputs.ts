/** Reads verdicts, names and numbers back from the texts that a suite or a search writes, and compares them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseXml } from '../xml.ts';
import type { CountedRun, SuiteCount } from './count.ts';

export type Outputs = Readonly<Record<string, string>>;

export function readSuiteFiles(store: string): Outputs {
  const read = (name: string): string => readFileSync(join(store, name), 'utf8');
  return {
    json: read('gate.json'),
    summary: read('summary.md'),
    junit: read('junit.xml'),
    page: read('index.html'),
  };
}

/** Throws unless each output agrees with the count. An output's name begins with its kind, as in `page of serve`. */
export function assertOutputs(outputs: Outputs, count: SuiteCount): void {
  const verdicts = Object.entries(outputs).map(([name, text]) => {
    try {
      return CHECKS[name.split(' ')[0]](text, count);
    } catch (error) {
      const message = `${name} is wrong: ${error.message}\n${text.startsWith('<!') ? '' : text}`;
      throw new assert.AssertionError({ message });
    }
  });
  assert.equal(new Set(verdicts).size, 1, `verdicts: ${verdicts.join()}`);
  assert.ok(
    count.verdicts.includes(verdicts[0]),
    `verdict: ${verdicts[0]}, not ${count.verdicts.join(' or ')}`,
  );
}

/** Each returns the verdict that it has read. */
const CHECKS: Record<string, (text: string, count: SuiteCount) => string> = {
  json(text, count) {
    const { valid, exitCode, entries, findings, effort } = JSON.parse(text);
    assertTotal(effort, count);
    assert.equal(entries.length, count.entries);
    for (const { name, runs } of entries) {
      const own = count.runs.filter(({ entry }) => entry === name);
      const counts = ['pass', 'fail', 'unknown'].map(
        (state) => own.filter((run) => run.state === state).length,
      );
      assert.deepEqual([runs.passed, runs.failed, runs.unknown], counts);
    }
    const listed = findings
      .filter(({ shownUnder }) => shownUnder === undefined)
      .map(({ targetName, variant, failure, name = failure, runs, seed }) => {
        const target = variant === undefined ? targetName : `${targetName} / ${variant}`;
        assert.ok(
          listRuns(count, target, name).some((run) => run.seed === seed),
          seed,
        );
        return `${target}: ${name}: ${runs}`;
      });
    assert.deepEqual(listed.sort(), listFailures(count));
    assert.equal(exitCode === 0, valid === true);
    return toWord(valid);
  },

  terminal(text, count) {
    const line = text.replaceAll(/\s+/g, ' ');
    assertTotal(/ Runs (.*)/.exec(line)[1], count);
    const blocks = [
      ...text
        .replaceAll(/\n +/g, ' ')
        .matchAll(/^(?:Failure|Known) +([\w /-]+): (.+?), in (\d+) runs? of /gm),
    ];
    const items = [...text.matchAll(/^(?:Failure|Known) +(.+)\n(?: .*\n)*? +(\d+) runs? of ([\w /-]+);/gm)];
    const listed =
      items.length > 0
        ? items.map(([, name, runs, target]) => `${target}: ${name}: ${runs}`)
        : blocks.map(([, target, name, runs]) => `${target}: ${name}: ${runs}`);
    assertSome(
      listed,
      /… and (\d+) more (?:failure|finding)/.exec(line)?.[1],
      listFailures(count, isNotExpected),
    );
    return /^\w+/.exec(text)[0];
  },

  summary(escaped, count) {
    const text = escaped.replaceAll(/\\(.)/g, '$1');
    assertTotal(text.split('\n')[2], count);
    assertEntries(text, count);
    const items = [
      ...text.matchAll(
        /^- \*\*(.+?)\*\*(?: \((\w+)\))?: .*\n(?: {2}- .*\n)*? {2}- (.+), in (\d+) runs?\. First/gm,
      ),
    ];
    assertMarked(
      items.map(([, target, excuse, name, runs]) => ({ target, excuse, name, runs })),
      count,
    );
    const [head, , ...rows] = text.match(/^\|.*/gm).map((row) => row.slice(2, -2).split(' | '));
    assertMatrix(head.slice(2), rows, count);
    return /^## (\w+)/.exec(text)[1];
  },

  junit(text, count) {
    const [{ attributes, children }] = parseXml(text).children;
    const cases = children.slice(1).filter((one) => one.attributes['name'] !== 'all shards are whole');
    assert.equal(cases.length, count.entries);
    assert.equal(Number(attributes['tests']), children.length - 1);
    const told = cases.flatMap((one) => one.children.filter(({ name }) => name !== 'system-out'));
    const body = told.map((one) => one.text).join('\n');
    const listed = new Set(
      [...body.matchAll(/^([\w /-]+): (.+), in (\d+) runs?$/gm)].map(([, ...parts]) => parts.join(': ')),
    );
    const isTest = (failure: string): boolean => listFailures(count, isNotExpected).includes(failure);
    assert.deepEqual(
      [...listed].filter((one) => !listFailures(count).includes(one)),
      [],
    );
    assert.deepEqual([...listed].filter(isTest).sort(), listFailures(count, isNotExpected));
    for (const one of cases)
      assertEntry(one.attributes['name'], one.children.at(0)?.attributes['message'] ?? '', count);
    return attributes['failures'] === '0' ? (attributes['errors'] === '0' ? 'PASS' : 'UNKNOWN') : 'FAIL';
  },

  page(html, count) {
    assertTotal(toText(/<\/h1><p>(.*?)<\/p>/s.exec(html)[1]), count);
    const items = [...html.matchAll(/<article class="failure".*?<\/article>/gs)].map(([item]) => ({
      target: toText(/<strong>(.*?)<\/strong>/.exec(item)[1]),
      excuse: /is-excused">(\w+)/.exec(item)?.[1].toLowerCase(),
      name: toText(/ · (.*?)<\/p>/.exec(item)[1]),
      runs: /Seen in<\/dt><dd><a [^>]*>(\d+)/.exec(item)[1],
    }));
    assertMarked(items, count);
    const [head, ...rows] = [
      .../<section id="matrix".*?<\/table>/s.exec(html)[0].matchAll(/<tr>.*?<\/tr>/gs),
    ].map(([row]) => [...row.matchAll(/<t[hd][ >].*?<\/t[hd]>/gs)].map(([cell]) => toText(cell)));
    assertMatrix(head.slice(2), rows, count);
    const runs = readPageRuns(html);
    assert.deepEqual(runs.map(describeRun).sort(), count.runs.map(describeRun).sort());
    for (const { state, seed, command, report } of runs)
      if (state === 'fail')
        assert.ok(command !== undefined || report === 'report.html', `seed ${seed} cannot be reached`);
    return /<span class="word">(\w+)/.exec(html)[1];
  },

  search(text, count) {
    const line = text.replaceAll(/\s+/g, ' ');
    assertTotal(/: (.*)/.exec(line)[1], count);
    const items = [...text.matchAll(/^Finding \d+ +(.+)\n(?: .*\n)*? +(\d+) (?:of \d+ )?runs?\b/gm)];
    if (items.length > 0) {
      assert.equal(Number(/(\d+) findings?\b/.exec(line)[1]), listFailures(count).length);
      const listed = items.map(([, name, runs]) => `${count.runs[0].target}: ${name}: ${runs}`);
      assertSome(listed, /… and (\d+) more finding/.exec(line)?.[1], listFailures(count));
    } else {
      const kinds = /failures: (.*?) Found/.exec(line)?.[1].match(/\d+/g) ?? [];
      assert.equal(
        kinds.reduce((all, runs) => all + Number(runs), 0),
        countFailed(count.runs),
      );
    }
    return /^\w+/.exec(text)[0];
  },

  searchJson(text, count) {
    const { valid, runs, failures, found, findings } = JSON.parse(text);
    assert.equal(runs, count.runs.length);
    assert.equal(
      Object.values(failures).reduce((all, own) => all + own, 0),
      countFailed(count.runs),
    );
    for (const { seed } of found)
      assert.ok(
        count.runs.some((run) => run.seed === seed && run.state === 'fail'),
        seed,
      );
    const listed = findings?.map(({ name, runs: own }) => `${count.runs[0].target}: ${name}: ${own}`);
    if (listed !== undefined) assert.deepEqual(listed.sort(), listFailures(count));
    return toWord(valid);
  },

  findingsPage(html, count) {
    assertTotal(toText(/<\/h1><p>(.*?)<\/p>/s.exec(html)[1]), count);
    assert.equal(Number(/<h1>.*?(\d+) finding/.exec(html)[1]), listFailures(count).length);
    const items = [
      ...html.matchAll(/<h2 id="finding-\d+-title">\d+\. (.*?)<\/h2>.*?Seen in<\/dt><dd>(\d+)/gs),
    ];
    const listed = items.map(([, name, runs]) => `${count.runs[0].target}: ${toText(name)}: ${runs}`);
    assert.deepEqual(listed.sort(), listFailures(count));
    return /<span class="word">(\w+)/.exec(html)[1];
  },
};

/** The runs that the page's script lists. */
export function readPageRuns(html: string) {
  const packed = JSON.parse(/id="suite-data">(.*?)<\/script>/s.exec(html)[1]);
  return packed.flatMap(([run, seeds]) => seeds.map((seed) => ({ ...run, seed })));
}

const toWord = (valid: unknown): string =>
  ({ true: 'PASS', false: 'FAIL', unknown: 'UNKNOWN' })[String(valid)];
const countFailed = (runs: readonly CountedRun[]): number =>
  runs.filter(({ state }) => state === 'fail').length;
const isNotExpected = ({ excuse }): boolean => excuse !== 'expected';

function toText(html: string): string {
  const characters = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };
  return html.replaceAll(/<[^>]*>/g, '').replaceAll(/&([\w#]+);/g, (_entity, name) => characters[name]);
}

function describeRun({ target, seed, state, families, failures = [] }): string {
  const names = failures.map(({ name, excuse, status }) => `${name} ${excuse ?? status ?? 'blocking'}`);
  return [target, seed, state, families.toSorted(), names.sort()].join(' | ');
}

function listRuns({ runs }: SuiteCount, target: string, name: string): CountedRun[] {
  return runs.filter((run) => run.target === target && run.failures.some((failure) => failure.name === name));
}

/** `raft: safe: lost write: 3`, for each failure of each target. */
function listFailures({ runs }: SuiteCount, isWanted = (_failure): boolean => true): string[] {
  const all = runs.flatMap(({ target, failures }) =>
    failures.filter((one) => !one.isFollower && isWanted(one)).map(({ name }) => `${target}: ${name}`),
  );
  return [...Map.groupBy(all, (name) => name)].map(([name, { length }]) => `${name}: ${length}`).sort();
}

function assertTotal(text: string, { runs }: SuiteCount): void {
  assert.equal(Number(/^([\d,]+) runs?\b/.exec(text)[1].replaceAll(',', '')), runs.length);
}

/** A terminal has room for only some of the failures, and counts the others. */
function assertSome(listed: readonly string[], more: string | undefined, all: readonly string[]): void {
  assert.deepEqual(
    listed.filter((one) => !all.includes(one)),
    [],
  );
  assert.equal(new Set(listed).size + Number(more ?? 0), all.length);
}

function assertMarked(items: readonly Record<string, string>[], count: SuiteCount): void {
  assert.deepEqual(
    items.map(({ target, name, runs }) => `${target}: ${name}: ${runs}`).sort(),
    listFailures(count),
  );
  for (const { target, name, excuse } of items)
    assert.equal(
      excuse,
      listRuns(count, target, name)[0].failures.find((one) => one.name === name).excuse,
      name,
    );
}

function assertEntries(summary: string, count: SuiteCount): void {
  const entries = [...summary.matchAll(/^- \*\*[A-Z ]+\*\* (.+?): (.*)/gm)];
  assert.equal(entries.length, count.entries);
  for (const [, name, words] of entries) assertEntry(name, words, count);
}

function assertEntry(name: string, words: string, count: SuiteCount): void {
  const own = count.runs.filter(({ entry }) => entry === name);
  const [, failed, all] = /(\d+) of (\d+) runs? failed/.exec(words) ?? [];
  const passed = /(\d+) runs? passed/.exec(words)?.[1];
  if (passed !== undefined) assert.equal(Number(passed), own.filter(({ state }) => state === 'pass').length);
  if (failed === undefined) return;
  // An entry that fails counts only the runs that make it fail.
  const blocking = own.filter(({ failures }) => failures.some(({ excuse }) => excuse === undefined));
  assert.deepEqual([Number(failed), Number(all)], [blocking.length || countFailed(own), own.length]);
}

function assertMatrix(families: readonly string[], rows: readonly string[][], { runs }: SuiteCount): void {
  assert.deepEqual(families.toSorted(), [...new Set(runs.flatMap((run) => run.families))].sort());
  const drawCell = (own: readonly CountedRun[]): string =>
    Object.entries({ fail: '✗', unknown: '?', pass: '✓' })
      .map(([state, sign]) => `${sign}${own.filter((run) => run.state === state).length}`)
      .filter((cell) => cell.slice(1) !== '0')
      .join(' ') || '·';
  const expected = [...Map.groupBy(runs, ({ target }) => target)].map(([target, own]) => [
    target,
    drawCell(own),
    ...families.map((family) => drawCell(own.filter((run) => run.families.includes(family)))),
  ]);
  assert.deepEqual(rows.map(String).sort(), expected.map(String).sort());
}
