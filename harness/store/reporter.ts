/** The contract of a reporter, which turns a finished run into a file. Each reporter is one file under reports/. */
import type { LogEntry } from '../history/checker.ts';
import type { OperationExchanges } from '../history/external/exchange.ts';
import type { History } from '../history/operation.ts';
import type { RunResults, TestPlan, TraceEntry } from './results.ts';

/** The `repro.json` of a failing run. */
export interface RunRepro {
  /** The file's content. It works when it is saved in the directory in which the run's command ran. */
  readonly text: string;
  /** Present in a report if the file has secrets. `text` is then empty. */
  readonly hasSecrets?: true;
  /** The command that repeats it from there. */
  readonly command: string;
  /** The size of the shrunk run. Absent if the run was not shrunk. */
  readonly shrunk?: {
    readonly operations: number;
    readonly nodes: number;
    /** In words, such as `partition: n1 | n2 n3`. The nodes are those of the shrunk run. */
    readonly faults: readonly string[];
    /** Those of `faults` that are fault settings, such as late messages (fault-count.ts). */
    readonly settings?: readonly string[];
    /** Whether shrinking finished. If so, removing any one of these faults made the failure disappear. */
    readonly finished: boolean;
    /** Present if shrinking ran out of time or was interrupted, so that a smaller failing run may exist. */
    readonly stoppedEarly?: true;
    /** The faults that shrinking has added, such as `statements:delay`. */
    readonly added?: readonly string[];
    /** Present if shrinking found no smaller run that fails. */
    readonly unchanged?: true;
    /** Present if the repro generates load on real clusters. `operations` then differs from run to run. */
    readonly recipe?: Recipe;
  };
  /** How often it failed on fresh real clusters, if that was measured. */
  readonly fails?: { readonly times: number; readonly of: number };
}

/** The settings of a run that reproduces a failure on real clusters. */
export interface Recipe {
  /** The name of the workload. */
  readonly workload: string;
  /** The number of concurrent clients. */
  readonly clients: number;
  /** Operations per second, or null for full speed. */
  readonly rate: number | null;
  /** How long the clients send operations. */
  readonly seconds: number;
  /** The number of faults in the repro. */
  readonly faults: number;
  /** Whether the run goes in steps. It then ends with its last step, and `seconds` does not apply. */
  readonly isInSteps?: boolean;
}

export interface RunRecord {
  readonly plan: TestPlan;
  readonly results: RunResults;
  readonly history: History;
  readonly logs: Readonly<Record<string, readonly LogEntry[]>>;
  /** Events between and inside nodes by time, if the run was traced. May be long: iterate once. */
  readonly trace?: Iterable<TraceEntry>;
  /** What the operations on an external system have sent and received. A long run keeps only a part. */
  readonly exchanges?: readonly OperationExchanges[];
  readonly repro?: RunRepro;
  /** Internal: set if the history comes from a file, so that nothing is known about faults. */
  readonly isHistoryFile?: true;
  /** The run of the shrunk repro, if it was stored. `results.diagnosis` describes it. */
  readonly shrunk?: RunRecord;
}

export interface Reporter {
  /** Name for `--format`. */
  readonly name: string;
  /** File name in the run's directory. */
  readonly file: string;
  /** Whether a run writes this report by itself; default: yes. `splitbrain report` writes it in any case. */
  wanted?(record: RunRecord): boolean;
  /** Further files that this report links to. Each is written with it, if that reporter wants the run. */
  readonly companions?: readonly Reporter[];
  render(record: RunRecord): string | Promise<string>;
}
