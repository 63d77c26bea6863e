/** Small projects whose gate must not be green by accident. */
import assert from 'node:assert/strict';
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const edit = (old, replacement) => ['likes.ts', old, replacement];
const suite = (entry) => ({ tests: [{ target: './likes.ts', runtime: 'sim', shrink: false, ...entry }] });
const knowing = (failure) => ({
  ...suite({ runs: 20 }),
  knownFailures: [{ target: './likes.ts', failure, reason: 'harmless', expires: '2099-01-01' }],
});

const NO_SYNC = edit("await disk.sync('likes');", '');
const LOAD = "(await disk.read('likes'))?.length ?? 0";
const KEPT = { 'regressions/lost-like.json': 'kept/lost-like.json' };
const REGRESSION = { command: 'suite --jobs 1 --grep regression', config: suite({}), copies: KEPT };
const SUITE = 'suite --jobs 1 --seed 1';
const TEST = 'test ./likes.ts --runtime sim --time-limit 10s --rate 50 --seed 1';

describe('the gate', () => {
  shareCommandProcess();
  testCases('gate', {
    'should pass a regression on a correct node that starts 5 ms later': {
      ...REGRESSION,
      edits: [edit('clients }) {', 'clients, timers }) { await new Promise((go) => timers.after(5, go));')],
      exit: 0,
      says: /PASS/,
    },
    'should not pass a regression on a node that forgets everything': {
      ...REGRESSION,
      edits: [edit(LOAD, '0')],
      exit: 1,
      says: /stale read after a crash.* regression/,
    },
    'should not pass a regression whose kill finds no leader': {
      ...REGRESSION,
      edits: [NO_SYNC, edit("'primary'", "'master'")],
      exit: 2,
      says: /kill:leader never occurred/,
    },
    'should run a regression in a subfolder': {
      command: SUITE,
      config: suite({ runs: 2, nemesis: 'none' }),
      copies: { 'regressions/likes/lost-like.json': 'kept/lost-like.json' },
      edits: [NO_SYNC, ['regressions/likes/lost-like.json', '../likes.ts', '../../likes.ts']],
      exit: 1,
      says: /stale read after a crash.* regression/,
    },
    'should not pass if a named fault never began': {
      command: SUITE,
      config: suite({ runs: 30, nemesis: 'kill:leader,partition', rate: 50 }),
      edits: [NO_SYNC, edit("'primary'", "'Leader'")],
      exit: 2,
      says: /kill:leader never occurred/,
    },
    'should not let a known failure excuse a regression': {
      command: SUITE,
      config: knowing(['linearizable: stale read', 'linearizable: impossible answer']),
      copies: KEPT,
      edits: [NO_SYNC],
      exit: 1,
      says: /stale read after a crash.* regression/,
    },
    'should not let a known assertion hide a loss of data': {
      command: 'suite --jobs 1 --seed 2',
      config: knowing('assertions: the cache is small'),
      edits: [
        NO_SYNC,
        edit('import {', 'import { always,'),
        edit('likes++;', "always(++likes < 3, 'the cache is small');"),
      ],
      exit: 1,
      says: /stale read after a crash/,
    },
    'should not pass if an imported module exits with 0': {
      command: SUITE,
      config: suite({}),
      edits: [edit('import {', "import './script.ts'; import {")],
      exit: 254,
      says: /process\.exit/,
    },
    'should refuse a misspelt field': {
      command: TEST,
      edits: [edit('claims:', "invariant: { 'never true': () => false }, claims:")],
      exit: 254,
      says: /did you mean invariants/,
    },
    'should not explain a wrong counter as a list': {
      command: `${TEST} --nemesis kill:all`,
      edits: [edit(LOAD, "(await disk.read('likes')) ? undefined : 0")],
      exit: 1,
      says: /missed add 1, .* Expected \d+, got nothing\./,
      check: (output) => assert.doesNotMatch(output, /missed element/),
    },
  });
});
