/**
 * The run's own log, shown to the user and written to `harness.log`. It also keeps the harness's failures, and the
 * facts that a report needs if the run is killed.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError, messageOf } from '../base/errors.ts';
import { printableLines } from '../base/words.ts';
import type { Problem } from '../history/checker.ts';
import { RUN_FILES } from '../store/directory.ts';
import { noteFacts, type RunFacts } from '../store/running.ts';
import type { RunObserver } from './drive/request.ts';
import type { FaultRecord } from '../store/results.ts';
import { hidePasswords } from '../base/passwords.ts';

export class RunLog implements RunObserver {
  readonly problems: Problem[] = [];
  hasLostLogs = false;
  readonly live: RunObserver['live'];
  /** The noted facts are also kept in memory, because a full disk loses the lines of `running.jsonl`. */
  readonly noted: { startedMs?: number; watched?: readonly string[]; readonly faults: FaultRecord[] } = {
    faults: [],
  };
  readonly #directory: string;
  readonly #observer: RunObserver;
  #refusal: UsageError | undefined;

  constructor(directory: string, observer: RunObserver) {
    this.#directory = directory;
    this.#observer = observer;
    this.live = (read) => observer.live(read);
  }

  phase(line: string, kind?: 'routine'): void {
    this.write(line);
    this.#observer.phase(hidePasswords(line), kind);
  }

  /** Writes the line to the file without showing it. */
  write(line: string): void {
    try {
      appendFileSync(
        join(this.#directory, RUN_FILES.log),
        `${new Date().toISOString()} ${printableLines(hidePasswords(line))}\n`,
      );
    } catch {
      // A full disk must not keep the cluster from being stopped; the recorder of the history reports it.
    }
  }

  note(facts: RunFacts): void {
    if (facts.startedMs !== undefined) this.noted.startedMs = facts.startedMs;
    if (facts.watched !== undefined) this.noted.watched = facts.watched;
    Object.assign(this.noted.faults, facts.faults);
    noteFacts(this.#directory, facts);
  }

  /** Tells whether the action succeeds. A failure becomes a problem with this title, and the run goes on. */
  async attempt(title: string, action: () => Promise<void> | void): Promise<boolean> {
    try {
      await action();
      return true;
    } catch (error) {
      if (error instanceof UsageError) {
        this.#refusal ??= error;
        return false;
      }
      this.problems.push({ title, explanation: messageOf(error) });
      this.phase(`${title}: ${messageOf(error)}`);
      return false;
    }
  }

  /** Throws if an action failed because the target is wrong. That error outranks all its consequences. */
  throwRefusal(): void {
    if (this.#refusal !== undefined) throw this.#refusal;
  }
}
