/** What a log gets without --verbose. */
import assert from 'node:assert/strict';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

describe('the default output', function () {
  this.timeout(120_000);
  const folder = temporaryDirectory();
  after(() => folder.remove());

  async function run(args: string, exitCode: number, linesMax: number): Promise<string> {
    const env = { SPLITBRAIN_VERBOSE: undefined, SPLITBRAIN_NO_SHRINK: undefined };
    const command = `test ${args} --runtime sim --time-limit 10s --rate 50 --seed 3`;
    const { code, stdout, stderr } = await splitbrain(command.split(' '), { cwd: folder.path, env });
    const text = stderr + stdout;
    assert.equal(code, exitCode, text);
    assert.ok(text.trimEnd().split('\n').length <= linesMax, text);
    assert.match(text, /^Report +store\//m);
    return text;
  }

  it('should show a pass with many claims in 18 lines', async () => {
    assert.match(await run('dynamo-kv', 0, 18), /^PASS .*: checked \d+.*^NOT TESTED /ms);
  });

  it('should show one violation and its operations in 25 lines', async () => {
    const text = await run('raft --variant local-reads --nemesis partition:leader', 1, 25);
    assert.equal(text.match(/✗ .* read → /g).length, 1);
    assert.doesNotMatch(text, /^Problem/m);
  });
});
