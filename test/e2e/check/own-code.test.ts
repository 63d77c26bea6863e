/** `splitbrain check` with a user's model or checker, with the names of elle-cli, and with a page. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openPage, useBrowser } from '../../support/browser.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const STALE = 'check stale-read.jsonl';
const FRESH = [['stale-read.jsonl', '"read","value":1', '"read","value":2']];

describe("splitbrain check with a user's code", () => {
  shareCommandProcess();

  testCases('check', {
    'should quote why a model rejects a step': {
      command: `${STALE} --model ./own.ts#explaining`,
      exit: 1,
      says: /the <b>cell<\/b> holds 2/,
    },
    'should pass a fresh read with that model': {
      command: `${STALE} --model ./own.ts#explaining`,
      edits: FRESH,
      exit: 0,
      says: /linearizable/,
    },
    'should not pass with a model that rejects with false': {
      command: `${STALE} --model ./own.ts#withFalse`,
      exit: 2,
      says: /returned false .* To reject a result, return undefined or reject/,
    },
    'should not pass with a model that rejects with null': {
      command: `${STALE} --model ./own.ts#withNull`,
      exit: 2,
      says: /returned null .* To reject a result/,
    },
    'should not pass with a model that rejects nothing': {
      command: `${STALE} --model ./own.ts#trusting`,
      exit: 2,
      says: /The model cell rejected nothing/,
    },
    'should not pass a history without any value': {
      command: `${STALE} --model register --nil-reads absent`,
      edits: [['stale-read.jsonl', /"value":\d/g, '"value":null']],
      exit: 2,
      says: /No operation has an argument or a result/,
    },
    'should fail with a checker of the user': {
      command: `${STALE} --checker ./own.ts`,
      exit: 1,
      says: /NOT valid .* An old value/,
    },
    'should pass with that checker': {
      command: `${STALE} --checker ./own.ts`,
      edits: FRESH,
      exit: 0,
      says: /: valid/,
    },
    'should end a checker that never returns @full': {
      command: `${STALE} --checker ./own.ts#endless --timeout 1s`,
      exit: 2,
      says: /The check was stopped/,
    },
    'should name the exports if one is not a checker': {
      command: `${STALE} --checker ./own.ts#explaining`,
      exit: 254,
      says: /is not a checker: .* exports default, endless/,
    },
  });
});

describe("splitbrain check with elle-cli's names of models", () => {
  shareCommandProcess();

  for (const [model, file, [wrong, right], says] of [
    ['bank', 'bank.edn', ['1 5', '1 4'], /add up to 11/],
    ['sequential', 'subkeys.edn', ['nil', '"7_1"'], /found the subkey "?7_2"? without an earlier one/],
  ])
    testCases('check', {
      [`should fail ${model}`]: { command: `check ${file} --model ${model}`, exit: 1, says },
      [`should pass ${model}`]: {
        command: `check ${file} --model ${model}`,
        edits: [[file, wrong, right]],
        exit: 0,
        says: /: valid/,
      },
    });

  testCases('check', {
    'should check rw-register as transactions': {
      command: 'check write-skew-control.jsonl --model rw-register',
      exit: 1,
      says: /NOT strict-serializable/,
    },
  });
});

describe('splitbrain check --report', () => {
  shareCommandProcess();
  const browser = useBrowser();

  const assertPage = (words, steps) => async (_, store) => {
    const page = await openPage(browser());
    const errors = [];
    page.on('pageerror', (error) => errors.push(error.message));
    await page.goto(pathToFileURL(join(store, '../page.html')).href);
    await page.waitForSelector('html[data-ready]');
    assert.match((await page.innerText('.first-screen')).replaceAll(/\s+/g, ' '), words);
    assert.deepEqual([await page.locator('#step-list [role=option]').count(), errors], [steps, []]);
    assert.deepEqual(await seriousFindings(page), []);
    await page.close();
  };

  testCases('check', {
    "should write the page of a failure, with the model's reason as text": {
      command: `${STALE} --model ./own.ts#explaining --report page.html`,
      exit: 1,
      says: /Report: page\.html/,
      check: assertPage(/^FAIL .*the <b>cell<\/b> holds 2.* is not linearizable/, 3),
    },
    'should write the page of a pass': {
      command: `${STALE} --model register --report page.html`,
      edits: FRESH,
      exit: 0,
      says: /Report: page\.html/,
      check: assertPage(/^PASS .*stale-read\.jsonl is linearizable/, 3),
    },
    "should write the page of a user's checker": {
      command: `${STALE} --checker ./own.ts --report page.html`,
      exit: 1,
      says: /Report: page\.html/,
      check: assertPage(/^FAIL An old value/, 3),
    },
    'should not write over a history': {
      command: `${STALE} --model register --report stale-read.jsonl`,
      exit: 254,
      says: /exists and is not an HTML page/,
      check: (_, store) =>
        assert.match(readFileSync(join(store, '../stale-read.jsonl'), 'utf8'), /^\{"process"/),
    },
    'should refuse one page for two histories': {
      command: `${STALE} counter-vanishes.jsonl --model register --report page.html`,
      exit: 254,
      says: /a page shows one history, and there are 2/,
    },
  });
});
