import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  findingWords,
  rates,
  type Finding,
  type Search,
} from '../../../../tools/mutants/catalogue/findings.ts';
import type { Planted } from '../../../../tools/mutants/catalogue/sets.ts';
import { searchFor } from '../../../../tools/mutants/catalogue/search.ts';

const mistake: Planted = {
  name: 'slip',
  set: 'first',
  target: 'paxos',
  mistake: 'A slip.',
  breaks: 'Agreement.',
  patch: [{ file: 'targets/paxos/acceptor.ts', find: 'acceptance.promised = ballot;', replace: '' }],
};

const REPORT = {
  seeds: { first: 7 },
  runs: 10,
  elapsedMs: 1000,
  unknown: 0,
  thin: 0,
  harnessFailures: 0,
  failures: {},
  found: [],
};

describe('searchFor', () => {
  let directory: string;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), 'search-'));
    writeFileSync(join(directory, 'repro.json'), '{}');
  });
  after(() => rmSync(directory, { recursive: true }));

  const failure = (more: object = {}): object => ({
    found: [{ kind: 'consensus', summary: 'Two values.', seed: '8', after: 2, directory, ...more }],
  });

  /** Searches with a command that gives this report. Only searches may have the patch. */
  function search(
    report: object,
    { unpatched = true, calmFailures = 0, planted = mistake } = {},
  ): Promise<Search> {
    return searchFor(planted, [], {
      jobs: 1,
      out: directory,
      signal: new AbortController().signal,
      command(args, _signal, nodeArgs = []) {
        assert.equal(nodeArgs.includes('--import'), args[0] === 'explore');
        const explored = {
          ...REPORT,
          ...(args.includes('none') ? { failures: { consensus: calmFailures } } : report),
        };
        const answer =
          args[0] === 'explore' ? explored : { results: { valid: unpatched, checks: [], claims: [] } };
        return Promise.resolve({ stdout: JSON.stringify(answer), tookMs: 1 });
      },
    });
  }

  it('should count a failure only if the same run passes without the patch', async () => {
    const { verdict, seed, runs, by } = await search(failure());
    assert.deepEqual([verdict, seed, runs, by], ['found', '8', 2, ['consensus']]);
    assert.equal((await search(failure(), { unpatched: false })).verdict, 'fails-unpatched');
    assert.ok(existsSync(join(directory, 'without-slip-8.json')));
  });

  it('should not count a patch that fails every run without faults', async () => {
    assert.equal((await search(failure(), { calmFailures: 10 })).verdict, 'unusable');
    assert.equal((await search(failure(), { calmFailures: 9 })).verdict, 'found');
  });

  it('should restore patched files after the searches, and before the replay', async () => {
    const steps: string[] = [];
    await searchFor(mistake, [], {
      jobs: 1,
      out: directory,
      signal: new AbortController().signal,
      prepare: () => ({ target: 'copy.ts', removePatch: () => void steps.push('restore') }),
      command([name, target]) {
        steps.push(name === 'explore' ? target : name);
        const response = { ...REPORT, ...failure(), results: { valid: true, checks: [], claims: [] } };
        return Promise.resolve({ stdout: JSON.stringify(response), exitCode: 0, tookMs: 1 });
      },
    });
    assert.deepEqual(steps, ['copy.ts', 'copy.ts', 'restore', 'replay']);
  });

  it('should not count a failure that does not repeat', async () => {
    assert.equal((await search(failure({ unrepeatable: true }))).verdict, 'unusable');
  });

  it('should tell a miss from a patch that does not apply or load', async () => {
    assert.equal((await search({})).verdict, 'missed');
    assert.equal((await search({ harnessFailures: 10, unknownReasons: [] })).verdict, 'unusable');
    const planted = { ...mistake, patch: [{ ...mistake.patch[0], find: 'no such text' }] };
    assert.match((await search(failure(), { planted })).words ?? '', /does not occur/);
  });
});

describe('findings', () => {
  const searched = (more: Partial<Search>): Search => ({
    verdict: 'missed',
    seconds: 60,
    runs: 9,
    notJudged: 0,
    by: [],
    ...more,
  });
  const finding = (name: string, more: Partial<Search>): Finding => ({
    name,
    version: '',
    budget: '60s',
    jobs: 2,
    search: searched(more),
  });

  it('should say why a mistake was missed', () => {
    assert.match(findingWords(finding('a', { passes: [0] })), /the patched line never ran$/);
    assert.match(findingWords(finding('a', { passes: [4] })), /it ran in 4 runs, and no check failed$/);
  });

  it('should count only finds of the plain search, among all mistakes of a set', () => {
    const all = ['a', 'b', 'c', 'd', 'e'].map((name) => ({ ...mistake, name }));
    const findings = [
      finding('a', { verdict: 'found', by: ['assertions', 'linearizable'], seconds: 61 }),
      finding('b', { verdict: 'found', by: ['assertions'] }),
      { ...finding('c', {}), witness: searched({ verdict: 'found' }) },
      finding('d', { verdict: 'unusable' }),
      finding('deleted', { verdict: 'found' }),
    ];
    assert.deepEqual(rates(all, findings), [
      'The first set: 2 of 5 found (40%) within 60s with 2 jobs; 1 found by assertions only; ' +
        '1 found by a run that ended after the budget; ' +
        '1 missed, but shown to be real; 1 unusable; 1 not measured.',
    ]);
  });
});
