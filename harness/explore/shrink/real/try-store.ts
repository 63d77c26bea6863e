/**
 * Makes the runs of shrinking on real clusters (tries.ts) in a temporary directory, without reports. One run of one
 * scenario is a *try*. Only the directories of tries that fail are kept, because the report will show the try with
 * which shrinking ends.
 */
import { cpSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Runtime } from '../../../cluster/cluster.ts';
import { type Kind, findKind } from '../../../run/kind.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { Testbed } from '../../../run/testbed.ts';
import { writeRun } from '../../../run/write-run.ts';
import { discardDisks } from '../../../store/directory.ts';
import type { RunRecord } from '../../../store/reporter.ts';
import type { Outcome } from '../../evaluate/evaluate.ts';
import { readTry } from './read-try.ts';
import type { Try } from './try-runner.ts';

export interface RecordedTry {
  /** It says that its cluster was fresh. A caller that has passed the runtime of a used cluster must correct that. */
  readonly tried: Try;
  readonly record: RunRecord;
}

export class TryStore {
  readonly directory = mkdtempSync(join(tmpdir(), 'splitbrain-shrink-'));
  readonly testbed: Testbed;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #kind: Kind['name'];
  readonly #failedDirectories = new Map<Outcome, string>();

  constructor(testbed: Testbed, runtime: Runtime, signal: AbortSignal) {
    this.testbed = testbed;
    this.#runtime = runtime;
    this.#signal = signal;
    this.#kind = findKind(testbed.target, runtime).name;
  }

  /** @param runtime by default the real runtime, which starts a cluster for this try alone */
  async run(scenario: Scenario, runtime = this.#runtime): Promise<RecordedTry> {
    const store = join(this.directory, 'store');
    try {
      const run = await writeRun(scenario, this.testbed, {
        store,
        runtime,
        reporters: [],
        signal: this.#signal,
      });
      const tried = await readTry(scenario, run, this.#kind, this.#runtime);
      if (tried.outcome.valid === false) {
        const directory = join(this.directory, `failed-${this.#failedDirectories.size}`);
        discardDisks(run.directory, scenario.nodes);
        renameSync(run.directory, directory);
        this.#failedDirectories.set(tried.outcome, directory);
      }
      return { tried, record: run.record };
    } finally {
      rmSync(store, { recursive: true, force: true });
    }
  }

  /** Copies the directory of the try that failed with this outcome. Returns false if there is no such try. */
  copyFailedRun(outcome: Outcome, destination: string): boolean {
    const directory = this.#failedDirectories.get(outcome);
    if (directory !== undefined) cpSync(directory, destination, { recursive: true });
    return directory !== undefined;
  }

  removeAll(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
