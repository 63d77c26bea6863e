/** No question of `splitbrain check` passes a history without evidence, and each pass shows its own. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CheckOptions } from '../../../../../harness/tasks/check/property.ts';
import { checkFile } from '../../../../../harness/tasks/check/check-file.ts';
import { consistencies } from '../../../../../harness/tasks/check/properties.ts';
import { formatDetails, formatBrief } from '../../../../../harness/cli/check/output.ts';
import { formatHistory } from '../../history/writers.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { alone, history, type Entry } from '../../../checkers/histories.ts';

type Case = readonly [name: string, options: Partial<CheckOptions>, write: Entry[], read: Entry[]];

const [WRITE, READ] = [alone(0, 'write', 1), alone(1, 'read', null, 1)];
const APPEND = alone(0, 'txn', [['append', 'x', 1]]);
const READ_LIST = alone(1, 'txn', [['r', 'x', null]], [['r', 'x', [1]]]);

const CASES: readonly Case[] = [
  ...consistencies.map((consistency): Case => [consistency, { consistency, model: 'register' }, WRITE, READ]),
  ['isolation', {}, APPEND, READ_LIST],
  ['counter', { checker: 'counter' }, alone(0, 'add', 1), READ],
  ['durability', { checker: 'durability' }, WRITE, READ],
];

describe('the evidence of a checked file', () => {
  const directory = temporaryDirectory();
  after(() => directory.remove());

  for (const [name, options, write, read] of CASES) {
    const check = (...entries: readonly Entry[]): ReturnType<typeof checkFile> => {
      const path = join(directory.path, 'x.jsonl');
      writeFileSync(path, formatHistory(history(...entries), 'jsonl'));
      return checkFile(path, options);
    };

    it(`should be too thin for ${name} if no read succeeded`, async () => {
      const [asked] = read;
      const [process, , f, value] = asked;
      for (const end of [[], [asked, [process, 'fail', f, value]], [asked, [process, 'info', f, value]]]) {
        const checked = await check(...write, ...(end as Entry[]));
        assert.deepEqual([checked.valid, checked.examined?.judged], ['unknown', 0]);
        for (const text of [formatDetails(checked), formatBrief(checked)]) {
          assert.equal(text.split(checked.examined?.remedy ?? 'a remedy').length, 2, text);
          assert.doesNotMatch(text, /Checked:/);
        }
      }
    });

    it(`should be shown with a pass of ${name}`, async () => {
      const checked = await check(...write, ...read);
      assert.deepEqual([checked.valid, checked.examined?.judged], [true, 1]);
      for (const text of [formatDetails(checked), formatBrief(checked)])
        assert.match(text, /Checked: 1 .*\.$/m);
    });
  }
});
