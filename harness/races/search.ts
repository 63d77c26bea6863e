import type { Cluster } from '../cluster/cluster.ts';
import type { DataInvariant } from '../external/invariants/invariant.ts';
import type { RaceFinding, RaceReport, RaceSettings } from '../history/external/races.ts';
import type { Requests } from './requests.ts';

export interface RaceSearch {
  /** A started application. Its plan has `tracesOrigins`. */
  readonly cluster: Cluster;
  /** Starts another cluster like it, without a directory, for as long as the work takes. */
  readonly withFreshCluster: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** Absent only if `settings.record` is present. */
  readonly requests: Requests | undefined;
  readonly invariants: readonly (readonly [string, DataInvariant])[];
  readonly settings: RaceSettings;
  /** When the budget began, by `performance.now()`. */
  readonly begunMs: number;
  /** The time that one request may take. */
  readonly timeoutMs: number;
  /** The run's directory. */
  readonly directory: string;
  /** Ends the search early. It then reports what it has, with a doubt. */
  readonly signal: AbortSignal;
  /** Gets a line for people. A routine one tells the progress, and replaces the one before it. */
  readonly say: (line: string, kind?: 'routine') => void;
  /** Gets each credential of the fresh clusters' users, as the first cluster's `system.listen` does for its own. */
  readonly onCredentials: (secret: readonly string[]) => void;
  /** Called as soon as a finding is confirmed. */
  readonly onFinding: (finding: RaceFinding) => void;
}

/** Rejects with a UsageError if the target's `requests` or invariants are wrong. */
export function searchRaces(_search: RaceSearch): Promise<RaceReport> {
  throw new Error('not written yet');
}
