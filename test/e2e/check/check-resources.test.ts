/** What `splitbrain check` loads, where it works, and how it ends without memory. */
import assert from 'node:assert/strict';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { choosePlacement } from '../../../harness/tasks/check/placement.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const LISTING = `
require('node:module').registerHooks({
  load(url, context, next) {
    process.getBuiltinModule('node:fs').writeSync(2, url + '\\n');
    return next(url, context);
  },
});`;
const HEAVY =
  /\/node_modules\/(?!commander\/)|\/(targets|nemesis|reports)\/|\/harness\/(platform|programs|simulator|run|store)\//;

const historyOf = (value: unknown): string =>
  ['write', 'read']
    .flatMap((f) => ['invoke', 'ok'].map((type) => `${JSON.stringify({ process: 0, type, f, value })}\n`))
    .join('');

describe('the resources of splitbrain check', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(join(scratch.path, name), content);
    return join(scratch.path, name);
  };
  const small = file('small.jsonl', historyOf(1));

  it('should include no heavy modules', async () => {
    const env = { NODE_OPTIONS: `--require "${file('listing.cjs', LISTING)}"` };
    const { code, stderr } = await splitbrain(['check', small, '--model', 'register'], { env });
    assert.equal(code, 0, stderr);
    assert.match(stderr, /checkers\/linearizable\/index\.ts/);
    assert.deepEqual(
      stderr.split('\n').filter((url) => HEAVY.test(url.replace(ROOT, '/'))),
      [],
    );
  });

  it('should include a second process only if the memory may run out', () => {
    const place = (path: string): unknown =>
      choosePlacement([{ path, kind: 'history', bytes: 0 }], { timeoutMs: 1000, memoryBytes: 1 }, false);
    const [plain, packed] = [file('plain', 'w'), file('packed', Buffer.from([0x1f, 0x8b]))];
    for (const path of [plain, packed]) truncateSync(path, 4e6);
    assert.deepEqual(place(plain), { count: 0, needsOwnProcess: false });
    for (const path of [packed, '-']) assert.deepEqual(place(path), { count: 1, needsOwnProcess: true });
  });

  it('should leave a file unknown if they run out, and suffice for the next', async () => {
    const large = file('large.jsonl', historyOf(Array<object>(1e6).fill({})));
    const { code, stdout, stderr } = await splitbrain(
      ['check', large, small, '--consistency', 'sessions', '--timeout', '1000h', '--json'],
      { env: { NODE_OPTIONS: '--max-old-space-size=48 --max-semi-space-size=1' } },
    );
    const [first, second] = stdout.split('\n', 2).map((line) => JSON.parse(line));
    assert.deepEqual([code, stderr, first.path, first.valid, second.valid], [2, '', large, 'unknown', true]);
    assert.match(first.summary, /ran out of memory\. Use a machine/);
  });
});
