/** A program without types can pass entries that lack a field. A wrong history must not pass because of that. */
import assert from 'node:assert/strict';
import * as checkers from '../../../checkers/index.ts';

/** Each step is `[f, argument, result]`, by a process of its own, and ends before the next one begins. */
function historyOf(...steps) {
  return steps
    .flatMap(([f, argument, result], process) => [
      { process, type: 'invoke', f, value: argument },
      { process, type: 'ok', f, value: result },
    ])
    .map((entry, index) => ({ ...entry, index, time: index * 1e6 }));
}

const STALE = historyOf(['write', 1, 1], ['write', 2, 2], ['write', 3, 3], ['read', null, 1]);
const INVENTED = historyOf(['write', 1, 1], ['read', null, 2]);
const LOST = historyOf(
  ['txn', [['append', 0, 1]], [['append', 0, 1]]],
  ['txn', [['r', 0, null]], [['r', 0, []]]],
);
const TWO_HOLDERS = historyOf(['acquire', null, true], ['acquire', null, true]);

const register = { model: checkers.models.register, init: 0 };
const strict = { consistency: ['strict-serializable'] };
const isWrong = ({ valid }) => valid === false;

const CASES = [
  ['checkLinearizable', 'index', STALE, register, isWrong],
  ['checkSequential', 'index', INVENTED, register, isWrong],
  ['checkSessions', 'index', INVENTED, {}, isWrong],
  ['checkTwoAtomicity', 'index', STALE, {}, isWrong],
  ['checkIsolation', 'index', LOST, strict, isWrong],
  ['measureStaleness', 'time', STALE, {}, ({ deltaNs }) => deltaNs > 0],
  ['checkLease', 'time', TWO_HOLDERS, { ttlNanos: 1e9, drift: 0 }, ({ overlaps }) => overlaps.length > 0],
];

describe('entries that lack a field', () => {
  for (const [name, field, history, options, showsViolation] of CASES) {
    it(`should be refused by ${name}, which finds the violation when they have their ${field}`, async () => {
      assert.ok(showsViolation(await checkers[name](history, options)));
      const lacking = history.map((entry) => ({ ...entry, [field]: undefined }));
      await assert.rejects(async () => checkers[name](lacking, options), {
        name: 'UsageError',
        message: new RegExp(`each entry needs a number as "${field}"`),
      });
    });
  }
});

describe('a success without an invocation', () => {
  const CHECKS = {
    checkLinearizable: (history) => checkers.checkLinearizable(history, register),
    checkSequential: (history) => checkers.checkSequential(history, register),
    checkSessions: (history) => checkers.checkSessions(history),
    durability: (history) => checkers.durability().check(history, { logs: {}, timeoutMs: 60_000 }),
  };
  const valid = historyOf(['write', 1, 1], ['read', null, 1]);
  const unpaired = [...valid, { ...valid[3], index: 4, value: 2 }];

  for (const [name, check] of Object.entries(CHECKS)) {
    it(`should be refused by ${name}, which passes the history without it`, async () => {
      assert.equal((await check(valid)).valid, true);
      await assert.rejects(async () => check(unpaired), {
        name: 'UsageError',
        message: /operation 4: process 1 completes read, but has no operation open/,
      });
    });
  }
});
