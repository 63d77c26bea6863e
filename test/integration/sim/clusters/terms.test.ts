/** A server whose bugs show only in the terms that `leads` returns. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';

const cwd = join(ROOT, 'test/fixtures/cases/terms');
const TWO_LEADERS = /n2 led term 2 at [\d.]+ s, and then n1 led term 2/;

describe("the terms of a server's leaders", () => {
  const store = temporaryDirectory();
  after(store.remove);
  shareCommandProcess();

  async function command(words, code) {
    const { stdout, stderr, ...ended } = await runCommand(words, { cwd });
    assert.equal(ended.code, code, stdout + stderr);
    return (stdout + stderr).replaceAll(/\s+/g, ' ');
  }
  function test(flags, code) {
    const line = `test ./target.ts --runtime sim --time-limit 5s --rate 30 --seed 1 --no-shrink ${flags}`;
    return command([...line.split(' '), '--out', store.path], code);
  }

  it('should stop the run of a node that votes twice, and fail it again from its files', async () => {
    const output = await test('--schedule partitions.json --param bug=votes-twice --fail-fast', 1);
    assert.match(output, TWO_LEADERS);
    assert.match(output, /n1 leads term 2, after n2 led term 2/);
    assert.match(await command(['check', join(store.path, 'latest')], 1), TWO_LEADERS);
  });

  it('should not count a write for a node if its client has also asked other nodes', async () => {
    const output = await test('--schedule restart.json --param claimed=true,reroutes=true', 0);
    // The client asks n1 first, so the one term that another node leads has no write.
    assert.match(output, /2 terms with a write/);
  });

  it('should pass the correct server, with the claim', async () => {
    assert.match(await test('--schedule restart.json --param claimed=true', 0), /3 terms with a write/);
  });

  it('should fail a node that forgets its term only if the target has the claim', async () => {
    const flags = '--schedule restart.json --fail-fast --param bug=forgets-term';
    assert.match(await test(flags, 0), TWO_LEADERS);
    assert.match(await test(`${flags},claimed=true`, 1), /violated its claim "one leader a term"/);
  });
});
