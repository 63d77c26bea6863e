/** What a search has found, as data, and the words for it that the terminal and the page share. */
import { describeFaultCount } from '../../harness/store/fault-count.ts';
import { quoted } from '../../harness/base/shell.ts';
import { formatCount, formatList, plural } from '../../harness/base/words.ts';
import type { CodePlace } from '../../harness/history/code-place.ts';
import { attribute } from '../../harness/history/failure-name.ts';
import { parseName } from '../../harness/findings/key.ts';
import type { Clues, Evidence, NeededFaults, Sightings } from '../../harness/findings/finding.ts';
import type { Recipe } from '../../harness/store/reporter.ts';
import type { Gate, GateFinding } from '../../harness/suite/gate.ts';

/** One way in which a bug shows: the failures that have the same name and need the same faults. */
export interface SearchSymptom extends Sightings, Clues {
  /** A name that is unique in the search. You can pass it to `--known-failure`. */
  readonly name: string;
  /** The name of the failure, without the faults. */
  readonly failure: string;
  /** The failure with the smallest repro. Absent if that run could not be saved. */
  readonly example?: FoundFailure | undefined;
  /** Why the symptom belongs to its finding. Absent for the finding's first symptom. */
  readonly evidence?: Evidence | undefined;
}

/** A bug that a search has found. Its runs are those of all its symptoms, and the rest describes the first symptom. */
export interface SearchFinding extends SearchSymptom {
  /** All symptoms of the bug. The symptom that explains it best comes first. */
  readonly symptoms: readonly SearchSymptom[];
  /** The names of other findings that may be the same bug, although the evidence does not decide. */
  readonly mayBeOneWith: readonly string[];
}

export interface FoundFailure {
  /** The name of the checker that found the failure. */
  readonly kind: string;
  /** The run's failures, as names for `--known-failure`. The failure that decided the verdict comes first. */
  readonly names?: readonly string[] | undefined;
  /** The checker's description of the failure. */
  readonly summary: string;
  /** The first sentence of the run's report. */
  readonly sentence?: string;
  /** The operations that prove the failure, as the lines of a table. */
  readonly evidence?: readonly string[];
  /** What the operation that violates the property has sent and received, as lines. */
  readonly exchanges?: readonly string[];
  /** Why the target's client may have caused the failure. */
  readonly clientHint?: string;
  /** Sentences about the faults at the time of the failure. Absent if shrinking has found a smaller run. */
  readonly cause?: readonly string[];
  /** The line of code at which the failure was detected. */
  readonly place?: CodePlace | undefined;
  /** A sentence that names the event after which nearly all reruns fail. */
  readonly certain?: string;
  /** The path of the run's repro. Present only if the simulator can replay it. */
  readonly repro?: string;
  /** The seed of the run that failed. */
  readonly seed: string;
  /** The number of runs that the search needed to find the failure. */
  readonly after: number;
  /** The directory in which the run is stored. */
  readonly directory: string;
  /** The path of the report. Absent if a replay would crash the process that writes the report. */
  readonly report?: string;
  /** The `splitbrain replay` command that repeats the failure. */
  readonly command: string;
  /** True if the same scenario did not fail when it ran again. */
  readonly unrepeatable?: boolean;
  /** The search's random choices other than faults, such as options. Shrinking removes the irrelevant choices. */
  readonly drawn?: readonly string[];
  /** The size of the run after shrinking, and the effort of shrinking. Absent if the run was not shrunk. */
  readonly shrunk?: {
    readonly operations: number;
    readonly faults: number;
    /** The fault settings that are left, such as late messages. `faults` does not count them. */
    readonly settings?: readonly string[];
    /** Descriptions of the faults: `n2 killed`. */
    readonly broken: readonly string[];
    readonly nodes: number;
    readonly tried: number;
    readonly tookMs: number;
    /** True if no simpler scenario fails, false if time ran out before that was certain. */
    readonly finished: boolean;
    /** On real clusters: how often it failed. */
    readonly fails?: { readonly times: number; readonly of: number };
    /** Present if no smaller run failed. */
    readonly unchanged?: true;
    /** Present if the repro generates load instead of listing operations. */
    readonly recipe?: Recipe;
  };
  /** The `splitbrain shrink` command that continues shrinking. Present if shrinking ran out of time. */
  readonly further?: string;
}

type ReproSize = Pick<
  NonNullable<FoundFailure['shrunk']>,
  'operations' | 'faults' | 'settings' | 'unchanged' | 'recipe'
>;

/** `needs kill and pause`. Without a proof it says only what was seen. */
export function describeNeeds(finding: NeededFaults): string {
  // Each trigger is a set of faults that is enough for the failure.
  const { needs, triggers = [needs], isProved, smallest } = finding;
  if (needs.length === 0) {
    if (isProved) return 'needs no fault';
    if (smallest === undefined) return 'may need no fault (not proved)';
    // The runs had no fault in common, so only the smallest repro says which faults are needed.
    return smallest.faults.length > 0
      ? `its repro needs ${formatList(smallest.faults)}`
      : 'needs no injected fault';
  }
  const faults = triggers.map((trigger) => formatList(trigger)).join(', or ');
  return isProved ? `needs ${faults}` : `may need ${faults} (not proved)`;
}

/** The sentence of the saved run. It names its check if another check failed first in that rerun. */
export function describeExample({ failure, example }: SearchSymptom): string | undefined {
  return example && attribute(example.sentence ?? example.summary, example.kind, parseName(failure).check);
}

/** The size of the smallest repro: `2 operations, 1 fault`. */
export function describeSize({ shrunk }: { readonly shrunk?: ReproSize | undefined }): string {
  if (shrunk === undefined || shrunk.unchanged) return 'not shrunk';
  if (shrunk.recipe !== undefined) return 'a recipe';
  const { operations, faults: injected, settings = [] } = shrunk;
  return `${plural(operations, 'operation')}, ${describeFaultCount({ injected, settings })}`;
}

/** The findings of a suite that get an entry: one for each cause. */
export function listCauses({ findings }: Gate): GateFinding[] {
  return findings.filter(({ shownUnder }) => shownUnder === undefined);
}

const EVIDENCE_WORDS: Readonly<Record<Evidence, string>> = {
  repro: 'one shrunk repro shows both',
  line: 'the same line of code',
  faults: 'the same necessary faults',
  runs: 'the same runs',
};

export function describeEvidence(evidence: Evidence): string {
  return EVIDENCE_WORDS[evidence];
}

/** The finding's other symptoms, and the findings that may be the same bug. */
export function describeFollowers({ followers = [], mayBeOneWith = [] }: GateFinding): string[] {
  const more = mayBeOneWith.length > 1 ? `, and ${plural(mayBeOneWith.length - 1, 'more finding')}` : '';
  return [
    ...followers.map(({ failure, name = failure, sentence }) => `Same cause: ${name}: ${sentence}`),
    ...(mayBeOneWith.length === 0 ? [] : [`May be the same bug as: ${mayBeOneWith[0]}${more}`]),
  ];
}

export function describeShare({ runs }: Pick<Sightings, 'runs'>, runCount: number): string {
  return `${formatCount(runs)} of ${plural(runCount, 'run')}`;
}

/** `finding 2`, `findings 2 and 3`. Undefined if no other finding may be the same bug. */
export function nameSimilar(
  { mayBeOneWith }: SearchFinding,
  findings: readonly SearchFinding[],
): string | undefined {
  const numbers = findings.flatMap(({ name }, index) =>
    mayBeOneWith.includes(name) ? String(index + 1) : [],
  );
  if (numbers.length === 0) return undefined;
  return `${numbers.length === 1 ? 'finding' : 'findings'} ${formatList(numbers)}`;
}

export function formatKnownFlags({ symptoms }: SearchFinding): string {
  return symptoms.map(({ name }) => `--known-failure ${quoted(name)}`).join(' ');
}
