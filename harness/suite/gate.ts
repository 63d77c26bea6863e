/** The verdict of a suite as data. `gate.json` holds it, and the terminal, the page, Markdown and JUnit show it. */
import type { AssertionCount } from '../explore/coverage/tally.ts';
import type { Validity } from '../history/checker.ts';
import type { CodePlace } from '../history/code-place.ts';
import type { Sightings } from '../history/findings/finding.ts';
import type { RunKindMark } from '../history/external/run-traits.ts';

/** The worst state first. `valid` is the verdict that the state gives the gate. */
export const ENTRY_STATES = {
  failed: { word: 'FAIL', valid: false },
  missed: { word: 'NOT CAUGHT', valid: false },
  expired: { word: 'EXPIRED', valid: false },
  refused: { word: 'REFUSED', valid: 'unknown' },
  harness: { word: 'HARNESS', valid: 'unknown' },
  unknown: { word: 'UNKNOWN', valid: 'unknown' },
  old: { word: 'OLD', valid: true },
  known: { word: 'KNOWN', valid: true },
  caught: { word: 'CAUGHT', valid: true },
  passed: { word: 'PASS', valid: true },
} as const;

export type EntryState = keyof typeof ENTRY_STATES;

export interface EntryVerdict {
  /** Unique in its suite. */
  readonly name: string;
  readonly state: EntryState;
  /** The reason for the state, in a sentence or two. */
  readonly words: string;
  readonly runs: Readonly<Record<'passed' | 'failed' | 'unknown' | 'noTime', number>>;
  /** Over all runs. Absent if no node was seen to lead. */
  readonly leaderChanges?: number;
  /** The faults that only runs beyond the budget would have tested: whole families, and then `family:kind`. */
  readonly unreachedFaults?: readonly string[];
  /** The claims that none of its runs has tested. */
  readonly untested: readonly string[];
  /** What its runs have noted without a change of their verdicts, if anything. */
  readonly notes?: readonly string[];
  /** Successful operations of all its runs, by function. */
  readonly succeeded: Readonly<Record<string, number>>;
  /** The assertions of its node program, with the runs of the whole suite that reached them. Rarest first. */
  readonly assertions?: readonly AssertionCount[];
  /** Real time of all its runs. */
  readonly ms: number;
  /** Seeds of runs with a blocking failure. */
  readonly seeds: readonly string[];
  /** The command that repeats a run without a verdict. */
  readonly command?: string | undefined;
}

/** A failed run in words. Only a stored run has more than the sentence. */
export interface Telling {
  /** `raft violated its claim "linearizable".` */
  readonly claim?: string | undefined;
  readonly sentence: string;
  readonly cause?: readonly string[] | undefined;
  /** The sentence about the event after which nearly all reruns fail. */
  readonly event?: string | undefined;
  readonly place?: CodePlace | undefined;
}

/** The runs of one target that failed in the same way, in all entries and shards. */
export interface GateFinding extends Telling, RunKindMark {
  readonly targetName: string;
  readonly variant?: string | undefined;
  /** Checker, kind of problem, and for some kinds a message or a place in brackets. */
  readonly failure: string;
  /** Present if a search that keeps going has found it: `failure` with its faults, as `knownFailures` takes it. */
  readonly name?: string;
  readonly faults?: Pick<Sightings, 'needs' | 'triggers' | 'isProved'>;
  /** Other kinds that the same runs have shown. */
  readonly also: readonly string[];
  /** Present if reports show it under that other finding, which has the same cause and the same status. */
  readonly shownUnder?: string;
  /** The findings that reports show under this one. */
  readonly followers?: readonly Pick<GateFinding, 'failure' | 'sentence'>[];
  /** `failed`: it was not tried on a base. */
  readonly status: 'failed' | 'new' | 'old' | 'known' | 'caught';
  readonly blocks: boolean;
  /** The reason for the status; empty if there is none. */
  readonly note: string;
  readonly runs: number;
  readonly entries: readonly string[];
  /** This field, the following ones and those of `Telling` describe the run with the smallest repro. */
  readonly seed: string;
  /** Relative to the store. */
  readonly directory?: string | undefined;
  /** This path and those in the command are relative to the working directory. */
  readonly report?: string | undefined;
  /** Present if the simulator can replay it. */
  readonly repro?: string | undefined;
  readonly shrunk?: Readonly<Record<'operations' | 'faults' | 'nodes', number>> | undefined;
  readonly command?: string | undefined;
}

export interface Gate {
  readonly valid: Validity;
  readonly exitCode: number;
  readonly headline: string;
  /** The worst first. */
  readonly entries: readonly EntryVerdict[];
  /** Those that block come first. */
  readonly findings: readonly GateFinding[];
  /** Shards that are missing, cut off or foreign. Each makes the gate red. */
  readonly problems: readonly string[];
  /** Remarks that change no verdict. */
  readonly notes: readonly string[];
  /** The claims that no entry of their target and variant has tested. */
  readonly untested?: readonly string[] | undefined;
  /** Those of the notes that are about assertions that no run has reached. */
  readonly unreached?: readonly string[] | undefined;
  /** In words: the runs, the time that they took, and the runs that did not fit into the budget. */
  readonly effort: string;
  /** The commit, and where the seeds came from. */
  readonly origin: string;
  readonly profile?: string | undefined;
  /** A single seed, unless shards have drawn fresh ones. */
  readonly seeds: readonly string[];
}
