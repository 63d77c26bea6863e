/**
 * Reports a run in which a simulated node never yields. This process is stuck in the node's loop and about to be ended
 * (simulator/guard/run-away.ts). So it notes the failure in the run's directory, and starts `splitbrain report`.
 */
import { spawn } from 'node:child_process';
import { writeSync } from 'node:fs';
import { framesIn } from '../../base/stack.ts';
import { printableLines } from '../../base/words.ts';
import { placeLines } from '../../history/code-place.ts';
import { placeAt } from '../../platform/read-place.ts';
import { formatAnnotations } from './annotations.ts';
import { isAlive, markOf } from '../../platform/owner.ts';
import { onRunAway } from '../../simulator/guard/run-away.ts';
import { RUN_AWAY } from '../../explore/evaluate/death.ts';
import { isRunning } from '../../store/load.ts';
import { noteFacts } from '../../store/running.ts';

const STDERR = 2;
/** How long to wait for the report. The watchdog kills this process soon after; a slower report still finishes. */
const WAIT_MS = 7000;
const POLL_MS = 50;

/** From this call on, a node that never yields fails the run in this directory, unless the run has ended. */
export function reportRunAways(directory: string): void {
  onRunAway(({ summary, stack }) => {
    const trace = [summary, ...stack].join('\n    at ');
    // The stack comes from the debugger and not from user text, so its files are safe to read.
    const frame = framesIn(trace).at(0);
    const place = frame && placeAt(frame);
    writeSync(STDERR, `\nsplitbrain: ${[printableLines(trace), ...placeLines(place)].join('\n')}\n`);
    writeSync(STDERR, formatAnnotations([{ title: RUN_AWAY, sentence: summary, place }]));
    if (!isRunning(directory)) return;
    noteFacts(directory, { fatal: { kind: RUN_AWAY, summary } });
    const [node, launcher] = process.argv;
    const { pid } = spawn(node, [launcher, 'report', directory], { stdio: ['ignore', STDERR, STDERR] });
    if (pid !== undefined) waitFor(markOf(pid));
  });
}

/** Blocks until a process ends. It cannot use the event loop, which is stuck. */
function waitFor(mark: string): void {
  const deadline = performance.now() + WAIT_MS;
  const neverNotified = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  while (isAlive(mark) && performance.now() < deadline) Atomics.wait(neverNotified, 0, 0, POLL_MS);
}
