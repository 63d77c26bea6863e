/** The verdict of a suite as data. `gate.json` holds it, and the terminal, the page, Markdown and JUnit show it. */
import type { AssertionCount } from '../explore/coverage/tally.ts';
import type { Validity } from '../history/checker.ts';
import type { CodePlace } from '../history/code-place.ts';
import type { NeededFaults } from '../findings/finding.ts';
import type { RunKindMark } from '../history/external/run-traits.ts';

/** The worst state first. `word` labels an entry, `counted` follows a number of entries, and `valid` is the verdict. */
export const ENTRY_STATES = {
  failed: { word: 'FAIL', counted: 'failed', valid: false },
  missed: { word: 'NOT CAUGHT', counted: 'not caught', valid: false },
  expired: { word: 'EXPIRED', counted: 'with an expired known failure', valid: false },
  refused: { word: 'REFUSED', counted: 'refused', valid: 'unknown' },
  harness: { word: 'HARNESS', counted: 'with an error in splitbrain', valid: 'unknown' },
  unknown: { word: 'UNKNOWN', counted: 'unknown', valid: 'unknown' },
  old: { word: 'OLD', counted: 'with old failures', valid: true },
  known: { word: 'KNOWN', counted: 'with known failures', valid: true },
  caught: { word: 'CAUGHT', counted: 'caught as expected', valid: true },
  passed: { word: 'PASS', counted: 'passed', valid: true },
} as const;

/** The result of a suite's entry, such as `passed`, `failed` or `unknown`. */
export type EntryState = keyof typeof ENTRY_STATES;

export interface EntryVerdict {
  /** The entry's name, which is unique in the suite. */
  readonly name: string;
  /** The entry's result, such as `passed`, `failed` or `unknown`. */
  readonly state: EntryState;
  /** The reason for the state, in a sentence or two. */
  readonly words: string;
  /** The number of runs with each verdict. `noTime` counts the runs that did not fit into the budget. */
  readonly runs: Readonly<Record<'passed' | 'failed' | 'unknown' | 'noTime', number>>;
  /** The number of leader changes in all runs together. Absent if no node was seen to lead. */
  readonly leaderChanges?: number;
  /** The faults that were not tested because the budget ran out, as fault types or as `type:kind`. */
  readonly unreachedFaults?: readonly string[];
  /** The claims that no run of the entry tested. */
  readonly untested: readonly string[];
  /** Remarks from the entry's runs that did not change a verdict. */
  readonly notes?: readonly string[];
  /** The number of successful operations in all runs of the entry, by operation name. */
  readonly succeeded: Readonly<Record<string, number>>;
  /** The node program's assertions, rarest first. Each has the number of the suite's runs that reached it. */
  readonly assertions?: readonly AssertionCount[];
  /** The real time of all runs of the entry, in milliseconds. */
  readonly ms: number;
  /** Seeds of runs with a blocking failure. */
  readonly seeds: readonly string[];
  /** The command that repeats a run whose verdict is unknown. */
  readonly command?: string | undefined;
}

/** A failed run in words. Only a stored run has more than the sentence. */
export interface Telling {
  /** The violated claim as a sentence, such as `raft violated its claim "linearizable".` */
  readonly claim?: string | undefined;
  /** What went wrong, in one sentence. */
  readonly sentence: string;
  /** Sentences about the cause, such as the faults that were active at the time. */
  readonly cause?: readonly string[] | undefined;
  /** A sentence that names the event after which nearly all reruns fail. */
  readonly event?: string | undefined;
  /** The size of the shrunk run in words, with settings such as late messages. Absent if the run was not shrunk. */
  readonly shrunkSize?: string | undefined;
  /** The line of code at which the failure was detected. */
  readonly place?: CodePlace | undefined;
}

/** The runs of one target that failed in the same way, in all entries and shards. */
export interface GateFinding extends Telling, RunKindMark {
  /** The `name` of the target that failed. */
  readonly targetName: string;
  /** The variant that failed. Absent for the target itself. */
  readonly variant?: string | undefined;
  /** The checker and the kind of problem, such as `linearizable: stale read`. A detail in brackets may follow. */
  readonly failure: string;
  /** The name for `knownFailures`, such as `linearizable: stale read under kill`. Present only with `keepGoing`. */
  readonly name?: string;
  /** The faults that the failure needs, and whether reruns have confirmed that. */
  readonly faults?: NeededFaults;
  /** Other kinds of failure that occurred in the same runs. */
  readonly also: readonly string[];
  /** Another finding with the same cause and status. If present, reports show this finding under that finding. */
  readonly shownUnder?: string;
  /** The findings that reports show under this finding, because they have the same cause. */
  readonly followers?: readonly Pick<GateFinding, 'failure' | 'name' | 'sentence'>[];
  /** The names of other findings that may be the same bug, although the evidence does not decide. */
  readonly mayBeOneWith?: readonly string[];
  /**
   * `new` or `old`: the result of a comparison with the base commit. `failed`: there was no comparison. `known`: the
   * failure is in `knownFailures`. `caught`: the entry expected the failure.
   */
  readonly status: 'failed' | 'new' | 'old' | 'known' | 'caught';
  /** Whether the finding fails the gate. */
  readonly blocks: boolean;
  /** The reason for the status. It can be empty. */
  readonly note: string;
  /** For each known failure in these runs, a sentence with its share of the runs in the entry where that is highest. */
  readonly shares?: readonly string[];
  /** The number of runs that failed in this way, or in the way of a follower. */
  readonly runs: number;
  /** The names of the entries that had such runs. */
  readonly entries: readonly string[];
  /** The seed of the run with the smallest repro. The fields that describe a single run refer to this run. */
  readonly seed: string;
  /** The run's directory, relative to the results directory. */
  readonly directory?: string | undefined;
  /** The path of the run's report, relative to the working directory. */
  readonly report?: string | undefined;
  /** The path of the run's repro. Present only if the simulator can replay it. */
  readonly repro?: string | undefined;
  /** The size of the run after shrinking. Absent if the run was not shrunk. */
  readonly shrunk?: Readonly<Record<'operations' | 'faults' | 'nodes', number>> | undefined;
  /** The command that repeats the failure. Its paths are relative to the working directory. */
  readonly command?: string | undefined;
}

/** The result of a suite, as `gate.json` stores it. */
export interface Gate {
  /** The verdict of the whole suite. Only `true` lets a merge through. */
  readonly valid: Validity;
  /** The exit code of `splitbrain suite`: 0 for a pass, 1 for a failure, and higher for an unknown verdict. */
  readonly exitCode: number;
  /** The one-line summary with which the suite's reports begin. */
  readonly headline: string;
  /** The result of each entry, the worst first. */
  readonly entries: readonly EntryVerdict[];
  /** The distinct failures. The findings that fail the gate come first. */
  readonly findings: readonly GateFinding[];
  /** Messages about shards that are missing, incomplete or from another suite. Any such problem prevents a pass. */
  readonly problems: readonly string[];
  /** Remarks that change no verdict. */
  readonly notes: readonly string[];
  /** The claims that no entry tested, although the suite has entries for their target and variant. */
  readonly untested?: readonly string[] | undefined;
  /** Remarks about assertions that no run reached. They are also in `notes`. */
  readonly unreached?: readonly string[] | undefined;
  /** A summary of the number of runs, their total time, and the runs that did not fit into the budget. */
  readonly effort: string;
  /** A sentence that names the commit and the source of the seeds. */
  readonly origin: string;
  /** The profile that `--profile` selected. */
  readonly profile?: string | undefined;
  /** The suite's seed. With `seeds: 'fresh'`, each shard may have picked a different seed. */
  readonly seeds: readonly string[];
}
