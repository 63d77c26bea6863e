/** The contract of a property: one check that `splitbrain check` can run on a history. */
import type { Algorithm, Assumptions, Level, Progress } from '../../../checkers/index.ts';
import type { Decimal } from '../../base/decimal.ts';
import { UsageError } from '../../base/errors.ts';
import type { Examined, Problem, Validity, Verdict } from '../../history/checker.ts';
import type { History, Operation } from '../../history/operation.ts';
import type { FormatName } from '../../history/formats/read.ts';
import { formatDuration } from '../../base/time.ts';
import type { Description } from './evidence.ts';
import type { CheckSource, SourceOptions } from './reading/source.ts';

export type Consistency = 'linearizable' | 'sequential' | 'sessions' | '2-atomic' | 'staleness';

/** Checkers for workloads, for `--checker`. All names but `durability` and `subkeys` are Jepsen's or Maelstrom's. */
export type CheckerName =
  | 'set'
  | 'set-full'
  | 'counter'
  | 'total-queue'
  | 'unique-ids'
  | 'bank'
  | 'long-fork'
  | 'causal-reverse'
  | 'kafka'
  | 'broadcast'
  | 'g-set'
  | 'g-counter'
  | 'pn-counter'
  | 'echo'
  | 'subkeys'
  | 'durability';

/** `isolation` checks transactions against isolation levels. `own` is a checker from the user's module. */
export type PropertyName = Consistency | CheckerName | 'isolation' | 'own';

export type SpecialOption =
  | '--algorithm'
  | '--anomalies'
  | '--at-least-once'
  | '--group'
  | '--init'
  | '--key none'
  | '--linearizable-keys'
  | '--max-staleness'
  | '--memory'
  | '--model'
  | '--negative-balances'
  | '--nil-reads'
  | '--sequential-keys'
  | '--siblings'
  | '--total'
  | '--transaction-order'
  | '--unordered'
  | '--wfr-keys'
  | '--witness';

/** How to check a history. All of this can be sent to a thread. */
export interface CheckOptions extends SourceOptions {
  /** The model to check, unless there is a `checker`. Default: linearizability. */
  readonly consistency?: Consistency;
  /** A `CheckerName`, or the user's module: `./mine.ts`, `./mine.ts#export`. */
  readonly checker?: string;
  /** The path of the HTML page to write. */
  readonly report?: string;
  /** Isolation levels to check, instead of a consistency model. */
  readonly levels?: readonly Level[];
  /** Anomalies that a history of transactions should not have, instead of levels. */
  readonly anomalies?: readonly string[];
  /** What is known about the order of a register's values. */
  readonly assume?: Assumptions;
  readonly timeoutMs: number;
  readonly algorithm?: Algorithm;
  readonly memoryBytes?: number;
  /** Also give an order of the operations if there is one. */
  readonly witness?: boolean;
  /** If false, the check returns only the verdict. */
  readonly explain?: boolean;
  /** Milliseconds for the explanation of a violation, even if the verdict took less. */
  readonly explainMs?: number;
  /** Default: one for each core. */
  readonly threads?: number;
  /** The largest staleness that passes, in nanoseconds. The default depends on the property. */
  readonly maxStalenessNs?: number;
  /** The expected sum of all balances, for the bank checker. */
  readonly total?: Decimal;
  readonly negativeBalances?: boolean;
  /** How many keys each read of a long fork takes. */
  readonly group?: number;
  /** Whether to ignore the order of the lists that reads return. */
  readonly unordered?: boolean;
  readonly siblings?: boolean;
  /** Whether a history passes if it does so only with equal times counted as concurrent (rereading.ts). */
  readonly overlapTies?: boolean;
  /** Whether a queue may deliver an element again. */
  readonly atLeastOnce?: boolean;
}

export interface ReadFile {
  readonly format: FormatName;
  /** What the user should know about how the file was understood, one sentence each. */
  readonly notes: readonly string[];
}

export interface CheckListener {
  readonly onBatch?: (entries: History) => void;
  readonly onProgress?: (progress: Progress) => void;
  /** Called after the file is read, before a check that cannot stop at the time limit by itself. */
  readonly onRead?: (file: ReadFile) => void;
  /** Called when the verdict is known and the page is still to be written, which the time limit does not cover. */
  readonly onChecked?: () => void;
}

export interface Judgement<Result = unknown> {
  /** The verdict. It is `unknown` if too few operations were judged, whatever `result` says. */
  readonly valid: Validity;
  /** Which operations were judged, and which were left out. Absent if the check was killed at the time limit. */
  readonly examined?: Examined | undefined;
  /** Why the verdict is not that of `result`: evidence is lacking, or a rule for every history is broken. */
  readonly withheld?: string;
  readonly result: Result;
}

/** The judgement of a check that cannot stop at the time limit by itself. `result` is null if its thread was ended. */
export interface TimedJudgement<Result = unknown> extends Judgement<Result | null> {
  readonly summary: string;
  readonly tookMs: number;
}

interface Remarks {
  readonly notes?: readonly string[];
  /** Turns a pass into an unknown verdict, with this reason. */
  readonly whyUnsureOfPass?: string | undefined;
}

export interface Property {
  /** Describes a history that passes, such as `linearizable`. One that fails gets "NOT" before it. */
  readonly adjective: string;
  /** The line that the help shows. Empty for properties that the help does not list. */
  readonly meaning: string;
  readonly accepts: readonly SpecialOption[];
  /** The models that the check supports; the user need not name one. If absent, the check needs a model. */
  readonly models?: readonly string[];
  /** The check needs only the order of each client's own operations. Other checks need real-time order. */
  readonly isTimeless?: true;
  /** The check needs the order of each client's operations as well as real-time order. */
  readonly needsClients?: true;
  /** The history consists of transactions, and may lack invocations. */
  readonly isAboutTransactions?: true;
  /**
   * The check stops at the time limit by itself, or takes about as long as reading the file. So it can run in the
   * calling thread.
   */
  readonly honoursTimeout?: true;
  check(source: CheckSource, options: CheckOptions, listener: CheckListener): Promise<Judgement & Remarks>;
  describe(judgement: Judgement, witness: boolean): Description;
  /** The problems for a page. Default: one problem, made of the description. */
  listProblems?(
    judgement: Judgement,
    history: History,
    source: CheckSource,
    options: CheckOptions,
  ): readonly Problem[] | Promise<readonly Problem[]>;
}

export function overrule<Checked extends Judgement>(
  judgement: Checked,
  valid: Validity,
  summary: string,
): Checked {
  return { ...judgement, valid, withheld: summary, ...('summary' in judgement && { summary }) };
}

/** The same source, which also passes each batch of entries to `onBatch` while it is read. */
export function observeEntries(source: CheckSource, onBatch: CheckListener['onBatch']): CheckSource {
  if (onBatch === undefined) return source;
  const observe = async function* (): CheckSource['operations'] {
    for await (const batch of source.operations) {
      onBatch(batch);
      yield batch;
    }
  };
  return { ...source, operations: observe() };
}

/** For checks that need the whole history and cannot stop early. With `measuresTime`, times need a known unit. */
export async function checkWhole<Result extends Pick<Verdict, 'valid' | 'summary' | 'examined'>>(
  source: CheckSource,
  { onRead }: CheckListener,
  check: (history: History) => Result | Promise<Result>,
  { measuresTime = false } = {},
): Promise<TimedJudgement<Result> & Judgement<Result> & Remarks> {
  const history: Operation[] = [];
  for await (const batch of source.operations) for (const operation of batch) history.push(operation);
  onRead?.({ format: source.format, notes: source.notes() });
  const whyUnsureOfPass = measuresTime ? checkTimeUnit(source, history) : undefined;
  const begun = performance.now();
  const result = await check(history);
  const tookMs = performance.now() - begun;
  const { valid, examined, summary } = result;
  return { valid, examined, result, summary, tookMs, whyUnsureOfPass };
}

/** The smallest plausible mean time between two entries. */
const MEAN_GAP_NS_MIN = 10_000;

/**
 * Returns a warning if the times were probably read in the wrong unit: milliseconds that are read as nanoseconds make
 * reads look a million times fresher. Throws a UsageError if the history has no times.
 */
function checkTimeUnit(source: CheckSource, history: History): string | undefined {
  if (!source.info.isTimed) {
    throw new UsageError(
      `${source.path}: the entries have no times, so staleness cannot be measured; ` +
        'with --max-staleness 0, the order of the entries decides, and any stale read counts',
    );
  }
  const tookNs = (history.at(-1)?.time ?? 0) - (history.at(0)?.time ?? 0);
  const hasUnit = source.format === 'jsonl' || source.info.isUnitKnown;
  if (hasUnit || tookNs >= MEAN_GAP_NS_MIN * history.length) return undefined;
  return (
    `The times were read as nanoseconds, so the history lasts only ${tookNs} ns, and staleness may look too small. ` +
    'Put their unit into the name of their field, as in time_ms or time_ns, and select it with --field time=<name>.'
  );
}

export function describeTimed<Result>(evidence: (result: Result, witness: boolean) => readonly string[]) {
  return ({ result, summary, tookMs }: TimedJudgement<Result>, witness: boolean): Description => {
    const measured = formatDuration(tookMs);
    return {
      summary,
      measured,
      brief: `(${measured})  ${summary}`,
      evidence: () => (result === null ? [] : evidence(result, witness)),
    };
  };
}
