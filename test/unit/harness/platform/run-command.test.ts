/** Runs programs and waits for their end. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { lastLines } from '../../../../harness/cluster/not-started.ts';
import { runCommand } from '../../../../harness/platform/run-command.ts';
import { until } from '../../../support/until.ts';
import { FakeClock } from '../../../support/clock.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const TIMEOUT_MS = 60_000;

describe('docker command', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  it('should return the exit code and the complete output', async () => {
    const result = await runCommand('sh', ['-c', 'echo "$WORD"; echo err >&2; exit 3'], {
      timeoutMs: TIMEOUT_MS,
      environment: { WORD: 'out' },
    });
    assert.equal(result.code, 3);
    assert.deepEqual(result.output.trim().split('\n').sort(), ['err', 'out']);
  });

  it('should report a missing program', async () => {
    const result = await runCommand('/no/such/program', [], { timeoutMs: TIMEOUT_MS });
    assert.equal(result.code, 127);
    assert.match(result.output, /ENOENT/);
  });

  it('should end a program with its children, even if the program waits for them', async () => {
    const stop = new AbortController();
    // On a clock that stands still, neither the timeout nor SIGKILL can end the program.
    using _clock = new FakeClock();
    const started = join(scratch.path, 'started');
    const script = 'trap "" TERM; (trap - TERM; : > "$0"; exec sleep 100); echo "cleaned up after $?"';
    const running = runCommand('sh', ['-c', script, started], { timeoutMs: TIMEOUT_MS, signal: stop.signal });
    await until(() => existsSync(started));
    stop.abort();
    assert.match((await running).output, /cleaned up after 143/);
  });

  it('should end a program that takes too long', async () => {
    const result = await runCommand('sleep', ['30'], { timeoutMs: 100 });
    assert.equal(result.code, 124);
  });

  it('should shorten a text to its last lines', () => {
    assert.equal(lastLines('a\nb\nc\n', 2), 'b\nc');
    assert.equal(lastLines('a\n', 2), 'a');
  });
});
