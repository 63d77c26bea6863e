/**
 * Histories of transactions with recorded verdicts: those that Elle's own tests assert, and those of PolySI, AWDIT and
 * C4 for weak and strong levels. `splitbrain check` must give the same, except where `GARBAGE` says why not.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runCommandLines } from '../support/e2e/command-lines.ts';
import { describeCorpus, expectedRows } from './corpus.ts';

const EXIT_CODES: Readonly<Record<string, number>> = { true: 0, false: 1, unknown: 2, ok: 0, FAIL: 1 };

/** Columns of the table of transactions, and the levels that they are about. */
const LEVELS: Readonly<Record<string, string>> = {
  RC: 'read-committed',
  RA: 'read-atomic',
  CC: 'causal',
  PC: 'prefix',
  SI: 'snapshot-isolation',
  SER: 'serializable',
};

/**
 * C4 includes the order of each session in every level. We do so only in its text format, so for its EDN files the test
 * asks for that order. No level is prefix consistency with sessions, which implies both of these.
 */
const SESSION_LEVELS: Readonly<Record<string, string>> = {
  ...LEVELS,
  PC: 'prefix,causal',
  SI: 'strong-session-snapshot-isolation',
  SER: 'strong-session-serializable',
};

/**
 * Histories in which a transaction reads a value that no transaction wrote. Elle passes such reads. Here they are an
 * anomaly, which comes on top of the recorded ones. In one of them, two dependencies follow without the assumption
 * `wfr-keys`.
 */
const GARBAGE: ReadonlySet<string> = new Set([
  'rw-register/garbage-read.json',
  'rw-register/garbage-read-elle-cli.json',
  'rw-register/stale-linearizable-keys.json',
  'rw-register/g2-item-linearizable-keys.json',
  'rw-register/wfr.json',
  'rw-register/lost-update.json',
  'rw-register/scc-sort-bug.json',
]);

/** Histories for which we report other names than the recorded ones, with the same verdict. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  // Elle reports the two transactions again as G2-item.
  'list-append/lost-update.json': 'lost-update',
  // Elle's search for this cycle times out.
  'list-append/huge-scc.json': 'G-single-item-realtime',
  // Only the exit code was recorded.
  'list-append/paper-example.json': 'G-single-item',
  'list-append/gh-30.json': 'G2-item',
  // Elle does not count the rows that a predicate read returns as reads of these keys.
  'closed-predicate/g1c-multi-key-delete.json': 'G-single-item',
  // Elle lets a predicate read miss the writes of its own transaction.
  'closed-predicate/g1c-predicate-read-seen.json': 'G1c,internal',
  'closed-predicate/g2-predicate-read-unseen.json': 'G2,internal,strong-snapshot-isolation-cycle-exists',
};

/** Elle's remark on a history without dependencies. */
const NO_GRAPH = 'empty-transaction-graph';
/** Elle found that there is a cycle, but not which. Here it has a name. */
const isUnnamed = (name: string): boolean => name.endsWith('-cycle-exists');

/** `models=serializable;wfr-keys` as arguments. */
function argumentsFor(options: string): string[] {
  return options.split(';').flatMap((option) => {
    const [name = '', value] = option.split(/=(.*)/);
    if (name === 'models') return ['--consistency', value ?? ''];
    if (name === 'fn') return ['--anomalies', 'internal,future-read'];
    if (value === 'false') return [];
    return value === undefined ? [`--${name}`] : [`--${name}`, value];
  });
}

describe('splitbrain check of transactions', () => {
  for (const folder of ['.', 'more'])
    describeCorpus(join('corpus', folder), {
      "should give Elle's verdicts and anomalies": async (directory) => {
        const rows = expectedRows(join(folder, 'elle'));
        assert.ok(rows.length > 0);
        const place = join(directory, folder, 'elle');
        const results = await runCommandLines(
          rows.map(({ file = '', options = '' }) => [
            'check',
            join(place, file),
            '--json',
            ...argumentsFor(options),
          ]),
        );
        for (const [number, { file = '', options, elevalid = '', anomaly_types = '' }] of rows.entries()) {
          const { code, stdout, stderr } = results[number];
          const said = `${file} ${options}\n${stdout}${stderr}`;
          const { anomalies } = JSON.parse(stdout).result;
          const found = anomalies.filter(({ isForbidden }) => isForbidden).map(({ name }) => name);
          const recorded = (OTHER_NAMES[file] ?? anomaly_types)
            .split(',')
            .filter((name) => name !== '' && name !== NO_GRAPH);
          const isGarbage = GARBAGE.has(file);
          assert.equal(code, isGarbage ? 1 : EXIT_CODES[elevalid], said);
          const named = recorded.filter((name) => !isUnnamed(name));
          if (isGarbage) named.push('garbage-read');
          const others = found.filter((name) => !named.includes(name));
          assert.deepEqual(
            named.filter((name) => !found.includes(name)),
            [],
            said,
          );
          if (!isGarbage) assert.equal(others.length, recorded.length - named.length, said);
        }
      },
      'should give the verdicts on weak and strong levels': async (directory) => {
        const questions = expectedRows(join(folder, 'transactions')).flatMap(({ file = '', ...row }) =>
          Object.entries(/^c4-.*\.edn$/.test(file) ? SESSION_LEVELS : LEVELS)
            .filter(([column]) => row[column] !== '?')
            .map(([column, level]) => ({ file, level, code: EXIT_CODES[row[column] ?? ''] })),
        );
        assert.ok(questions.length > 0);
        const place = join(directory, folder, 'transactions');
        const results = await runCommandLines(
          questions.map(({ file, level }) => ['check', join(place, file), '--consistency', level]),
        );
        for (const [number, { file, level, code }] of questions.entries()) {
          const { stdout = '', stderr = '', ...result } = results[number] ?? {};
          assert.equal(result.code, code, `${file} ${level}\n${stdout}${stderr}`);
        }
      },
    });
});
