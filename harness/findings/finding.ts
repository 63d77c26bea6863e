/** The types of findings, and the ways to match them. Stored files have names, which are decoded into keys. */
import { type FindingKey, type Triggers, covers, formatFailure, parseName, withoutPlace } from './key.ts';

export interface Finding {
  readonly key: FindingKey;
  /** The finding from which this one follows. Reports show it under its cause, but it needs its own known failure. */
  readonly cause?: FindingKey | undefined;
}

/** A finding of a search for races, with what a regression needs to repeat it. */
export interface KeptFinding extends Finding {
  /** A pair of requests that shows the finding, or one request whose connection is broken. */
  readonly requests: readonly string[];
  /** The tables that these requests must change for the repetition to count. */
  readonly tables: readonly string[];
}

/** How often a search has seen a failure, and under which faults. */
export interface Sightings {
  /** The number of runs that showed the failure. */
  readonly runs: number;
  /** The seeds of those runs. */
  readonly seeds?: readonly string[] | undefined;
  /** The fault kinds that the failure needs, such as `statements:reply`. Empty if it occurs without faults. */
  readonly needs: readonly string[];
  /** Present if several different sets of faults trigger the failure. `needs` then has the faults of all sets. */
  readonly triggers?: Triggers | undefined;
  /** The other failures that have the same cause. */
  readonly also?: readonly string[] | undefined;
  /** True if reruns have confirmed `needs`. Otherwise `needs` only lists the faults that all failing runs had. */
  readonly isProved: boolean;
  /** How long the search had run when the failure first occurred. */
  readonly afterMs: number;
}

/** What the stored example of a symptom tells about its cause. */
export interface Clues {
  /** The line of code that has raised the failure, as `file:line`. */
  readonly codeLine?: string | undefined;
  /** Present if shrinking has found a repro in which every fault is necessary. */
  readonly smallest?:
    | {
        /** All failures that the repro shows. */
        readonly failures: readonly string[];
        /** The kinds of its faults, as in `needs`. */
        readonly faults: readonly string[];
        /** Whether it needs more than those faults, such as lost messages or clients that give up early. */
        readonly needsSettings?: boolean | undefined;
      }
    | undefined;
}

/** What is known of the faults that cause a symptom. */
export type NeededFaults = Pick<Sightings, 'needs' | 'triggers' | 'isProved'> & Pick<Clues, 'smallest'>;

export type Symptom = Finding & Sightings & Clues;

/** The reasons to believe that two symptoms have one cause, the strongest first. */
export const EVIDENCE = ['repro', 'line', 'faults', 'runs'] as const;

/** Why a symptom belongs to its finding: one shrunk repro, the same line, the same faults, or the same runs. */
export type Evidence = (typeof EVIDENCE)[number];

export function decodeFinding(name: string, cause?: string): Finding {
  return { key: parseName(name), cause: cause === undefined ? undefined : parseName(cause) };
}

/** Whether a user's name matches this finding. `faults` are the run's confirmed faults, as `family:kind`. */
export function isNamed(finding: Finding, name: string, faults?: readonly string[]): boolean {
  return covers(parseName(name, 'user'), finding.key, faults);
}

export function isKnownFailure(known: readonly string[], name: string, faults?: readonly string[]): boolean {
  const finding = decodeFinding(name);
  return known.some((knownName) => isNamed(finding, knownName, faults));
}

/** Whether another run has shown the same finding under this key, perhaps with other code. */
export function isSameFinding(finding: Finding, other: FindingKey): boolean {
  return formatFailure(withoutPlace(finding.key)) === formatFailure(withoutPlace(other));
}

/**
 * Groups the findings by the root of their chain of causes, in the order of each group's first finding. A group is
 * sorted by `rank`, and among equal ranks the cause comes before the findings that follow from it.
 */
export function groupByCause<Found extends Finding>(
  findings: readonly Found[],
  rank: (finding: Found) => number = () => 0,
): Found[][] {
  const causes = new Map(findings.map(({ key, cause }) => [formatFailure(key), cause]));
  const findRoot = ({ key }: Finding): string => {
    // The loop also visits the names that it adds, and ends when a name repeats.
    const chain = new Set([formatFailure(key)]);
    for (const name of chain) {
      const cause = causes.get(name);
      if (cause === undefined) return name;
      chain.add(formatFailure(cause));
    }
    // Two findings can each name the other as their cause. The first name of the cycle then serves as the root.
    return [...chain].sort()[0];
  };
  const follows = ({ cause }: Finding): number => Number(cause !== undefined);
  return [...Map.groupBy(findings, findRoot).values()].map((group) =>
    group.sort((a, b) => rank(a) - rank(b) || follows(a) - follows(b)),
  );
}
