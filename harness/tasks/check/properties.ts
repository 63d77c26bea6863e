/**
 * The table of the properties that `splitbrain check` can check. Options, help and printed verdicts follow it. Each
 * property imports its checker on demand, because loading all checkers takes longer than most checks do.
 */
import type { LinearizableResult, StalenessResult } from '../../../checkers/index.ts';
import { problemsOf } from '../../../checkers/linearizable/result.ts';
import { loadModel } from '../../../checkers/models/load.ts';
import type { History } from '../../history/operation.ts';
import * as evidence from './evidence.ts';
import { checkWhole, describeTimed } from './property.ts';
import type {
  CheckerName,
  CheckOptions,
  Consistency,
  Judgement,
  Property,
  PropertyName,
} from './property.ts';
import { resolveModel } from './reading/source.ts';
import { isolationProperty } from './isolation.ts';
import { ownProperty, workloadProperties } from './workloads.ts';

/** What a file was checked for, as `--json` prints it. */
export interface Requested {
  /** A consistency model, or one or more isolation levels. */
  readonly consistency?: string;
  readonly anomalies?: string;
  readonly checker?: string;
  /** Maelstrom's workload, if that chose the property. */
  readonly workload?: string;
}

/** One of our models, and also Elle's name for transactions that append to lists. The history tells which is meant. */
export const LIST_APPEND = 'list-append';
const REGISTERS = ['register', 'cas-register', 'kv'];

/** Consistency models, the strongest first. */
const consistencyModels: Readonly<Record<Consistency, Property>> = {
  linearizable: {
    adjective: 'linearizable',
    meaning: 'each operation takes effect at one moment between its invocation and its return',
    accepts: ['--algorithm', '--init', '--key none', '--memory', '--model', '--nil-reads', '--witness'],
    honoursTimeout: true,
    async check(source, options, { onProgress }) {
      const { decideLinearizability } = await import('../../../checkers/linearizable/index.ts');
      const result = await decideLinearizability(source.operations, {
        ...options,
        model: await resolveModel(source),
        init: source.init,
        split: options.key !== 'none',
        ...(onProgress !== undefined && { onProgress }),
      });
      return { valid: result.valid, examined: result.examined, result };
    },
    describe: ({ result }: Judgement<LinearizableResult>) => evidence.describeLinearizability(result),
    // The first check streams the file and keeps no entries. The figures of the page need them, so check again.
    async listProblems({ result }: Judgement<LinearizableResult>, history, source, options) {
      if (result.valid !== false) return problemsOf(result);
      const { linearizable } = await import('../../../checkers/linearizable/index.ts');
      const checker = linearizable(await resolveModel(source), {
        ...options,
        init: source.init,
        split: options.key !== 'none',
      });
      const { valid, problems } = await checker.check(history, { logs: {}, timeoutMs: options.timeoutMs });
      return valid === false ? problems : problemsOf(result);
    },
  },
  sequential: {
    adjective: 'sequentially consistent',
    meaning: "all operations fit one order that preserves each client's order; real time is ignored",
    accepts: ['--init', '--memory', '--model', '--nil-reads', '--witness'],
    isTimeless: true,
    async check(source, options, listener) {
      const { checkSequential } = await import('../../../checkers/weaker/sequential.ts');
      const { model } = await loadModel(await resolveModel(source));
      const { init } = source;
      return checkWhole(source, listener, (history) => checkSequential(history, { ...options, model, init }));
    },
    describe: describeTimed(evidence.describeSequential),
  },
  sessions: {
    adjective: 'session-consistent',
    meaning: 'each client gets read-your-writes, monotonic reads, monotonic writes and writes-follow-reads',
    accepts: ['--init', '--model', '--nil-reads'],
    models: REGISTERS,
    needsClients: true,
    async check(source, _, listener) {
      const { checkSessions } = await import('../../../checkers/weaker/sessions.ts');
      return checkWhole(source, listener, (history) => checkSessions(history, source));
    },
    describe: describeTimed(evidence.describeSessions),
  },
  '2-atomic': {
    adjective: '2-atomic',
    meaning: 'every read returns one of the two latest values',
    accepts: ['--init', '--model', '--nil-reads'],
    models: REGISTERS,
    async check(source, _, listener) {
      const { checkTwoAtomicity } = await import('../../../checkers/weaker/two-atomicity.ts');
      return checkWhole(source, listener, (history) => checkTwoAtomicity(history, source));
    },
    describe: describeTimed(evidence.describeTwoAtomicity),
  },
  staleness: {
    adjective: 'fresh enough',
    meaning: 'every read returns a value that was the latest at most --max-staleness before the read began',
    accepts: ['--init', '--max-staleness', '--model', '--nil-reads'],
    models: REGISTERS,
    async check(source, { maxStalenessNs = 0 }, listener) {
      const { freshness, measureStaleness } = await import('../../../checkers/weaker/staleness.ts');
      const measure = (history: History): StalenessResult => measureStaleness(history, source);
      const judgement = await checkWhole(source, listener, measure, { measuresTime: maxStalenessNs > 0 });
      return { ...judgement, valid: freshness(judgement.result, maxStalenessNs) };
    },
    describe: describeTimed(evidence.describeStaleness),
  },
};

export const PROPERTIES: Readonly<Record<PropertyName, Property>> = {
  ...consistencyModels,
  ...workloadProperties,
  isolation: isolationProperty,
  own: ownProperty,
};

export const consistencies = Object.keys(consistencyModels) as Consistency[];
export const checkers = Object.keys(workloadProperties) as CheckerName[];

type PropertyOptions = Pick<CheckOptions, 'anomalies' | 'assume' | 'checker' | 'consistency' | 'levels'>;

/** The name of the property that was requested. Undefined if it depends on the history. */
export function getPropertyName(options: PropertyOptions): PropertyName | undefined {
  const { checker, consistency, levels, anomalies, assume } = options;
  if (checker !== undefined) return toPropertyName(checker);
  const isAboutTransactions = levels !== undefined || anomalies !== undefined || assume !== undefined;
  return consistency ?? (isAboutTransactions ? 'isolation' : undefined);
}

/** Any checker that is not built in is the path of the user's own. */
function toPropertyName(checker: string): PropertyName {
  return checkers.find((name) => name === checker) ?? 'own';
}

export function getProperty({ checker, consistency = 'isolation' }: Requested): Property {
  if (checker !== undefined) return PROPERTIES[toPropertyName(checker)];
  return PROPERTIES[consistency in consistencyModels ? (consistency as Consistency) : 'isolation'];
}

/** The word for a history that passes, such as `linearizable`. */
export function getAdjective(requested: Requested): string {
  const property = getProperty(requested);
  if (property !== isolationProperty) return property.adjective;
  return requested.consistency ?? `free of ${requested.anomalies ?? 'anomalies'}`;
}

/** The option that selects this property, such as `--checker set`. */
export function formatPropertyOption(name: PropertyName): string {
  if (name === 'isolation') return 'isolation levels';
  if (name === 'own') return 'a checker of your own';
  return `${name in workloadProperties ? '--checker' : '--consistency'} ${name}`;
}
