import assert from 'node:assert/strict';
import { readWholeLog } from '../../../../../harness/programs/docker/whole-log.ts';

const POLLING = { withinMs: 60_000, everyMs: 0 };

/** An engine that copies only some more characters of the output before each read. */
function lagging(text, step) {
  let copied = 0;
  const output = {
    text,
    async write(line) {
      output.text += `${line}\n`;
      return true;
    },
    read: async () => output.text.slice(0, (copied += step)),
  };
  return output;
}

describe('readWholeLog', () => {
  it('should wait for late lines each time, and take its marks out even within a line', async () => {
    const output = lagging('started\ncra', 1);
    assert.deepEqual(await readWholeLog(output, POLLING), { text: 'started\ncra', doubt: undefined });
    output.text += 'shed\n';
    assert.deepEqual(await readWholeLog(output, POLLING), { text: 'started\ncrashed\n', doubt: undefined });
  });

  it('should wait for no mark from a container that does not run', async () => {
    const output = { write: async () => false, read: async () => 'ended\n' };
    assert.deepEqual(await readWholeLog(output, POLLING), { text: 'ended\n', doubt: undefined });
  });

  for (const [what, write, reason] of [
    ['never arrives', async () => true, /log driver/],
    ['cannot be written', () => Promise.reject(new Error('no shell')), /no shell/],
  ]) {
    it(`should keep the log and doubt its end if the mark ${what}`, async () => {
      const { text, doubt } = await readWholeLog(
        { write, read: async () => 'started\n' },
        { ...POLLING, withinMs: 0 },
      );
      assert.equal(text, 'started\n');
      assert.match(doubt, reason);
    });
  }
});
