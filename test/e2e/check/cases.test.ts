/** Small histories on which `splitbrain check` is easily wrong, each with its right exit code and its reason. */
import assert from 'node:assert/strict';
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const LOST = 'check register-lost-value-init-0.jsonl --model register --init 0';
const VANISHES = 'check counter-vanishes.jsonl --checker counter';
const VERSIONED = 'check register-versioned-timeout.jsonl --model register';

describe('splitbrain check', () => {
  shareCommandProcess();

  testCases('check', {
    'should not pass a register whose value turns to nil': {
      command: LOST,
      exit: 2,
      says: /operation 4 returned nil.* Add --nil-reads absent .* or --nil-reads unknown/,
    },
    'should fail that register if nil means absent': {
      command: `${LOST} --nil-reads absent`,
      exit: 1,
      says: /NOT linearizable .* read → nil/,
    },
    'should pass that register if nil means unknown': {
      command: `${LOST} --nil-reads unknown`,
      exit: 0,
      says: /Skipped: read \(1\)/,
    },
    'should fail a lost value in a file of our recorder': {
      command: 'check register-lost-value-control.jsonl --model register --init 0',
      exit: 1,
      says: /add --nil-reads unknown/,
    },
    'should not pass a counter that turns to nil': {
      command: VANISHES,
      exit: 2,
      says: /operation 2 returned nil.* --nil-reads absent or --nil-reads unknown/,
    },
    'should fail that counter if nil means absent': {
      command: `${VANISHES} --nil-reads absent`,
      exit: 1,
      says: /the counter was 3/,
    },
    'should pass a counter that is absent before its first addition': {
      command: 'check counter-absent-before-first-add.jsonl --model counter',
      exit: 0,
      says: /Checked: 2 responses/,
    },
    'should say that a write that timed out has another shape than the read of it': {
      command: VERSIONED,
      exit: 2,
      says: /write at operation 2, which timed out.* has another shape .* Add --field output=value\.value/,
    },
    'should pass that history with the option that it names': {
      command: `${VERSIONED} --field output=value.value`,
      exit: 0,
      says: /Checked: 1 response/,
    },
    'should find write skew through plain reads': {
      command: 'check write-skew-control.jsonl --consistency repeatable-read',
      exit: 1,
      says: /G2-item/,
    },
    'should find write skew on a row that a predicate read returned': {
      command: 'check write-skew-through-predicate.jsonl --consistency repeatable-read',
      exit: 1,
      says: /G2-item/,
    },
    'should find a read of half a transaction': {
      command: 'check wrong-arrow.jsonl --consistency strict-serializable --linearizable-keys',
      exit: 1,
      says: /NOT strict-serializable.* read 2 from y, which T2 replaced with 4/,
    },
    'should decide a bank with 40 timeouts': {
      command: 'check bank-40-timeouts.jsonl --model bank --init [1000,1000,1000,1000,1000] --timeout 10m',
      exit: 0,
      says: /fit the model bank/,
    },
    'should not list a claim that a suite saw violated as not tested @full': {
      command: 'suite not-tested.config.ts --seed 1 --jobs 1',
      exit: 1,
      says: /fencing: write with an old fencing token/,
      check: (output) => assert.doesNotMatch(output, /Not tested.*fencing tokens/i),
    },
  });
});
