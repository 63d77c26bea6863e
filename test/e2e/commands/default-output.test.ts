/** What a log gets without --verbose. */
import assert from 'node:assert/strict';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

describe('the default output', () => {
  shareCommandProcess();
  const folder = temporaryDirectory();
  after(() => folder.remove());

  async function run(args: string, exitCode: number, linesMax: number): Promise<string> {
    const env = { SPLITBRAIN_VERBOSE: undefined, SPLITBRAIN_NO_SHRINK: undefined };
    const command = `${args} --runtime sim --time-limit 10s --rate 50`;
    const { code, stdout, stderr } = await runCommand(command.split(' '), { cwd: folder.path, env });
    const text = stderr + stdout;
    assert.equal(code, exitCode, text);
    assert.ok(text.trimEnd().split('\n').length <= linesMax, text);
    assert.match(text, /^Report +store\//m);
    return text;
  }

  it('should show a pass with many claims in 10 lines', async () => {
    assert.match(
      await run('test dynamo-kv --seed 3', 0, 10),
      /^PASS .*: checked \d+.*^Not covered \d claims/ms,
    );
  });

  it('should show one violation and its operations in 25 lines', async () => {
    const text = await run('test raft --seed 3 --variant local-reads --nemesis partition:leader', 1, 25);
    assert.equal(text.match(/✗ .* read → /g).length, 1);
    assert.doesNotMatch(text, /^Problem/m);
  });

  it('should show the operations of a failure that a search has found', async () => {
    const search = 'explore raft --variant no-dedup --workload append --seeds 20 --jobs 1 --no-shrink';
    assert.match(await run(search, 1, 25), /^Evidence .*operation$[^]*✗ .* read → /m);
  });
});
