import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { realClock } from '../../../../harness/node/clock.ts';
import { openNode } from '../../../../harness/node/embedded.ts';
import { DIED_AT_MOMENT, DYING_OF_FAULT } from '../../../../harness/node/fault-state.ts';
import { NodeFaults } from '../../../../harness/node/faults.ts';
import { createLog } from '../../../../harness/node/log.ts';
import type { NodeLog, NodeProgram } from '../../../../harness/node/program.ts';
import { silentExitLine } from '../../../../harness/programs/silent-exit.ts';

/** The log of a node whose program calls `duringStart` just before its start ends. */
async function readLogOfStart(duringStart: (faults: NodeFaults, log: NodeLog) => void): Promise<string> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'splitbrain-embedded-'));
  const addresses = { host: '127.0.0.1', peerPort: 0, clientPort: 0, peers: {} };
  const config = { id: 'n1', seed: '1', options: {}, dataDirectory: directory.path, ...addresses };
  const lines: string[] = [];
  const log = createLog('n1', realClock, (line) => lines.push(line));
  const faults = new NodeFaults(
    config,
    () => undefined,
    () => log.info(DYING_OF_FAULT),
  );
  const program: NodeProgram = {
    start() {
      duringStart(faults, log);
      return { status: () => ({}) };
    },
  };
  const stop = await openNode(program, { config, log, faults });
  await stop();
  return lines.join('');
}

describe('the start of a real node', () => {
  it('should be logged, so that a later exit without a reason fails the run', async () => {
    const log = await readLogOfStart(() => undefined);
    assert.match(log, /"event":"started"/);
    assert.match(silentExitLine(log, 'signal SIGKILL'), /exited-by-itself/);
  });

  it('should not hide the reason why the node dies in an ambush during that start', async () => {
    // An ambush takes these two steps at once, and kills the process in a later turn of the event loop.
    const log = await readLogOfStart((faults, nodeLog) => {
      faults.gate.cut();
      nodeLog.info(DIED_AT_MOMENT, { ambush: 1, moment: 'began to recover' });
    });
    assert.equal(silentExitLine(log, 'signal SIGKILL'), '');
  });

  it('should not hide that the node was told to run out of memory during that start', async () => {
    const log = await readLogOfStart((faults) => {
      // The allocations would begin in the next turn of the event loop, and end this process.
      const { mock: immediate } = mock.method(globalThis, 'setImmediate', () => undefined);
      faults.handlers(undefined)['_/eat']({ limitMiB: 100 });
      immediate.restore();
    });
    assert.equal(silentExitLine(log, 'signal SIGKILL'), '');
  });
});
