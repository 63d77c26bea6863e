/** What a user sees of the evidence: exit codes, the terminal and the page. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ailment } from '../../fixtures/targets/ailing-target.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const TARGET = join(ROOT, 'test/fixtures/targets/ailing-target.ts');

describe('evidence on the command line', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const run = async (ailment: Ailment, command: string) => {
    const env = { AILMENT: JSON.stringify(ailment) };
    const args = command.split(' ').map((word) => (word === 'ailing' ? TARGET : word));
    const { code, stdout, stderr } = await splitbrain(args, { cwd: scratch.path, env });
    return { code, stdout, stderr, text: stdout.replaceAll(/\s+/g, ' ') };
  };

  it('should show what a pass rests on, and replay a prolonged run', async () => {
    const slow = { recoverMs: 4000 };
    const { code, text, stdout, stderr } = await run(
      slow,
      'test ailing --runtime sim --seed 1 --time-limit 12s',
    );
    assert.equal(code, 0, stdout);
    assert.match(stderr, /no operation has succeeded for [\d.]+ s: healing/);
    assert.ok(stdout.trimEnd().split('\n').length <= 24);
    const page = readFileSync(join(scratch.path, 'store/latest/report.html'), 'utf8');
    const firstScreen = page.slice(page.indexOf('id="belief"'), page.indexOf('id="repeat"'));
    for (const told of [text, firstScreen]) {
      assert.match(told, /Checked:? [\d,]+ \w+ by linearizable/);
      assert.match(
        told,
        /\d+ successes during faults, \d+ between them, \d+ after them; stalled .* prolonged by/,
      );
    }
    const again = await run(slow, 'replay store/latest');
    assert.equal(again.code, 0, again.stdout);
    assert.match(again.text + again.stderr, /same history|byte for byte/);
  });

  it('should report a system that does not recover as a failure, also in a search', async () => {
    const dead = { recoverMs: 1e9 };
    const { code, text } = await run(dead, 'test ailing --runtime sim --seed 1');
    assert.equal(code, 1, text);
    assert.match(text, /No operation succeeded for 60 s, though all faults were healed/);
    const search =
      'explore ailing --nemesis kill:all --seeds 8 --time-limit 8s --rate 30 --jobs 1 --no-shrink';
    assert.equal((await run(dead, search)).code, 1);
    const healthy = await run({}, search);
    assert.equal(healthy.code, 0, healthy.stdout);
    assert.match(healthy.text, /Tested "linearizable" in 8 runs/);
  });

  it('should name the line at which the handler of a real node threw', async () => {
    const { code, text } = await run(
      { reads: 'slip' },
      'test ailing --runtime process --nemesis none --rate 500 --time-limit 4s',
    );
    assert.equal(code, 1, text);
    assert.match(text, /TypeError: Cannot read .* \(\S+ailing-target\.ts:\d+/);
  });
});
