/**
 * Two files that exist only until a run's results are written. Both make sure that the run gets a report.
 *
 * `running.jsonl` has the facts that are in no other file until then: the harness that owns the run, the start of its
 * clock, and its faults with their probes. Each fact is appended when it is known, so it survives SIGKILL.
 *
 * `.reserve` holds disk space, and is deleted to make room for the reports.
 */
import { randomBytes } from 'node:crypto';
import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ViolatedInvariant } from '../history/external/background.ts';
import type { Failure, FaultRecord } from './results.ts';
import { RUN_FILES } from './directory.ts';
import { hideInTexts } from '../base/secrets/hide.ts';

/** One line of `running.jsonl`, or all of them together. Later lines override earlier ones. */
export interface RunFacts {
  /** The mark of the harness process (platform/owner.ts). */
  readonly owner?: string;
  readonly startedMs?: number;
  readonly watched?: readonly string[];
  /** By their index in the order of injection. */
  readonly faults?: Readonly<Record<number, FaultRecord>>;
  /** It goes to `violated.jsonl`, which is kept after the run. */
  readonly violated?: ViolatedInvariant;
  /** The test came to its end, and the logs were collected. Only the checks remain. */
  readonly recorded?: true;
  /** The failure of a simulated node that ended the harness's process. */
  readonly fatal?: Failure;
}

/** Sizes of `.reserve` to try. The largest fits the reports of a usual run, the smallest a page without a history. */
const RESERVES_KIB = [1024, 512, 256];

export function noteFacts(directory: string, facts: RunFacts): void {
  try {
    // The line begins with its line break, so that a torn line before it does not spoil it.
    const file = facts.violated === undefined ? RUN_FILES.running : RUN_FILES.violated;
    appendFileSync(join(directory, file), `\n${JSON.stringify(hideInTexts(facts.violated ?? facts))}`);
  } catch {
    // A full disk must not keep a fault from being healed; the recorder of the history reports it.
  }
}

export function reserveDiskSpace(directory: string): void {
  for (const kib of RESERVES_KIB) {
    try {
      // Zeros would take no room on a file system that compresses.
      writeFileSync(join(directory, RUN_FILES.reserve), randomBytes(kib * 1024));
      return;
    } catch {
      releaseDiskSpace(directory);
    }
  }
}

export function releaseDiskSpace(directory: string): void {
  rmSync(join(directory, RUN_FILES.reserve), { force: true });
}
