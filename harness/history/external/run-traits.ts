/**
 * What stored data tells about the kind of a run: a test, or a search for races. Checks, journals and reports ask for
 * the trait that they need, and not for the kind. tasks/common/run-kinds.ts has the contract for making such runs.
 *
 * The script of the suite page imports this file, so it imports nothing that a browser lacks.
 */
import {
  RACES,
  type RaceSettings,
  describeRaceSettings,
  listFailingRaces,
  readRaceSettings,
} from './races.ts';
import type { KeptFinding } from '../../findings/finding.ts';
import type { History } from '../operation.ts';

/** The kinds beside tests. Each name is also that of a command, a checker, and a report's entry in the history. */
export const SEARCH_NAMES = [RACES] as const;

/** The fields of a plan or a scenario that identify the kind of its run. */
export interface RunKindSettings {
  /** Present if the run is a search for races, which has no clients and no faults. */
  readonly races?: RaceSettings;
  /** The directory in which `races.record` or `races.tests` runs, relative to the target's file. */
  readonly recordedIn?: string;
}

/** The fields that identify the kind of a run in journals, in verdicts of suites and in lists of runs. */
export interface RunKindMark {
  /** Present if a search for races found the failure. `seed` then names the search's shard, such as `2/3`. */
  readonly isRaces?: true;
}

export interface RunTraits {
  readonly name: 'test' | (typeof SEARCH_NAMES)[number];
  readonly mark: RunKindMark;
  /** Whether clients run a workload under faults that a seed picks. Only such a run has claims, and can be shrunk. */
  readonly hasClients: boolean;
  /** Whether a run tries all cases that it was given. Its result then repeats, and no other run covers those cases. */
  readonly isExhaustive: boolean;
  /** Present if the run is a search that reports its own findings. Each of them is a failure by itself. */
  readonly search?: {
    /** The start of the run's summary, the unknown reason without a report, and what a repro contains. */
    readonly words: Readonly<Record<'passed' | 'failed' | 'noReport' | 'repro', string>>;
    readonly describeSettings: (plan: RunKindSettings) => { facts: string[]; budgetMs: number };
    /** Undefined unless the search has failed. */
    readonly listFindings: (history: History) => readonly KeptFinding[] | undefined;
  };
}

const TEST: RunTraits = { name: 'test', mark: {}, hasClients: true, isExhaustive: false };

const RACE_SEARCH: RunTraits = {
  name: RACES,
  mark: { isRaces: true },
  hasClients: false,
  isExhaustive: true,
  search: {
    words: {
      passed: 'The search found no race',
      failed: 'The search found a bug',
      noReport: 'the search for races left no report',
      repro: 'the pairs that failed',
    },
    describeSettings: (plan) => describeRaceSettings(readRaceSettings(plan)),
    listFindings: listFailingRaces,
  },
};

export function findRunTraits(stored: RunKindSettings & { isRaces?: boolean | undefined }): RunTraits {
  return stored.races !== undefined || stored.isRaces === true ? RACE_SEARCH : TEST;
}

export function isSearchName(name: string | undefined): boolean {
  return SEARCH_NAMES.some((search) => search === name);
}
