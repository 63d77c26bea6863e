/** A target with a login, whose operations pass an id through `state`: found, shrunk, replayed, and corrected. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { listDifferences, transcribe } from '../../../tools/determinism/transcript.ts';

const TARGET = join(ROOT, 'test/fixtures/external/members/target.ts');
const PAID_TWICE = /"paid once" is violated/;

describe('an application with sessions and state', function () {
  this.timeout(600_000);
  const folder = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });
  after(folder.remove);
  async function run(...args) {
    const { stdout, stderr } = await splitbrain([...args, '--json'], { cwd: folder.path });
    assert.notEqual(stdout, '', stderr);
    return JSON.parse(stdout);
  }
  const simulate = (param) =>
    transcribe({ target: TARGET, seed: 1, options: { param, nemesis: 'none', timeLimit: '1s', rate: '30' } });

  it('should shrink to the operation that makes the id and two that use it, and replay them anywhere', async () => {
    // With one client, the order of the operations does not depend on the speed of real processes.
    const flags = '--runtime sim --runs 1 --jobs 1 --nemesis none --concurrency 1 --time-limit 1s --rate 20';
    const [found] = (await run('explore', TARGET, ...flags.split(' '), '--shrink-budget', '8m')).found;
    for (const runtime of ['sim', 'process']) {
      const { results, directory } = await run('replay', found.repro, '--runtime', runtime, '--times', '1');
      assert.match(results.summary, PAID_TWICE);
      const history = readFileSync(join(directory, 'history.jsonl'), 'utf8');
      assert.deepEqual(history.match(/(?<="invoke","f":")\w+/g), ['order', 'pay', 'pay']);
    }
  });

  it('should pass once it is corrected, and repeat', async () => {
    const first = await simulate('checks=true');
    assert.equal(first.valid, true, first.objections.join('\n'));
    assert.match(first.lines.history.join(), /"type":"fail".{0,80}status 409/);
    assert.deepEqual(listDifferences(first, await simulate('checks=true')), []);
  });

  it('should not pass if its user is not logged in', async () => {
    const { valid, objections, lines } = await simulate('checks=true,login=bob');
    assert.match(lines.history.join(), /status 401/);
    assert.equal(valid, 'unknown');
    assert.match(objections.join(), /stats: No order succeeded/);
  });
});
