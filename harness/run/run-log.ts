/**
 * The harness's log of one run. As the run's observer, it writes each progress line to `harness.log` before showing it.
 * It also saves the facts that a report needs if the run is killed, and collects the failures of the harness, so that a
 * failed clean-up step does not lose the verdict.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError, messageOf, MachineFailure } from '../base/errors.ts';
import { printableLines } from '../base/words.ts';
import { hideText } from '../base/secrets/hide.ts';
import type { Problem } from '../history/checker.ts';
import { RUN_FILES } from '../store/directory.ts';
import { noteFacts, type RunFacts } from '../store/running.ts';
import type { RunObserver } from './drive/request.ts';
import type { FaultRecord } from '../store/results.ts';

interface KnownFacts {
  startedMs?: number;
  watched?: readonly string[];
  readonly faults: FaultRecord[];
}

export class RunLog implements RunObserver {
  readonly problems: Problem[] = [];
  hasLostLogs = false;
  readonly live: RunObserver['live'];
  /** A copy in memory of the facts given to `saveFacts`, because a full disk loses the lines of `running.jsonl`. */
  readonly knownFacts: KnownFacts = { faults: [] };
  readonly #directory: string;
  readonly #observer: RunObserver;
  #firstFatalError: Error | undefined;

  constructor(directory: string, observer: RunObserver) {
    this.#directory = directory;
    this.#observer = observer;
    this.live = (read) => observer.live(read);
  }

  /** Writes the line to the file and shows it to the user. A `routine` line stays on screen only with `--verbose`. */
  phase(line: string, kind?: 'routine'): void {
    this.write(line);
    this.#observer.phase(hideText(line), kind);
  }

  write(line: string): void {
    try {
      appendFileSync(
        join(this.#directory, RUN_FILES.log),
        `${new Date().toISOString()} ${printableLines(hideText(line))}\n`,
      );
    } catch {
      // A full disk must not keep the cluster from being stopped. The recorder of the history reports the full disk.
    }
  }

  saveFacts(facts: RunFacts): void {
    if (facts.startedMs !== undefined) this.knownFacts.startedMs = facts.startedMs;
    if (facts.watched !== undefined) this.knownFacts.watched = facts.watched;
    // `facts.faults` has only the faults that have changed, keyed by their index in the list.
    Object.assign(this.knownFacts.faults, facts.faults);
    noteFacts(this.#directory, facts);
  }

  /**
   * Runs the action, and returns whether it succeeded. Never rejects: an error that voids the run is kept for
   * `rethrowFatalError`, and any other error becomes a problem with the title `failureTitle`.
   */
  async attempt(failureTitle: string, action: () => Promise<void> | void): Promise<boolean> {
    try {
      await action();
      return true;
    } catch (error) {
      if (error instanceof UsageError || error instanceof MachineFailure) {
        this.#firstFatalError ??= error;
        return false;
      }
      this.problems.push({ title: failureTitle, explanation: messageOf(error) });
      this.phase(`${failureTitle}: ${messageOf(error)}`);
      return false;
    }
  }

  /** A wrong target or a failed machine matters more to the user than the failures that follow from it. */
  rethrowFatalError(): void {
    if (this.#firstFatalError !== undefined) throw this.#firstFatalError;
  }
}
