/**
 * What `splitbrain check` can ask of a history: a table with one entry for each property. `--consistency` asks whether
 * the system satisfies a model, and `--checker` asks a checker for a workload. The command's options, its help text and
 * the printed verdicts follow the table. So a new property is a name in property.ts, an entry here and, if its result
 * holds evidence, the words for it in evidence.ts.
 *
 * Linearizability is checked while the file is read: only calls are kept, not text or entries, and the search keeps to
 * the time limit.
 *
 * Each property imports its checker when it is checked. Loading all checkers takes longer than most checks do.
 */
import { dirname } from 'node:path';
import type { LinearizableResult, StalenessResult } from '../../../checkers/index.ts';
import { problemsOf } from '../../../checkers/linearizable/result.ts';
import { loadModel } from '../../../checkers/models/load.ts';
import { UsageError } from '../../base/errors.ts';
import type { LeftOut, Problem } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import type { History, Operation } from '../../history/operation.ts';
import { TIME_UP } from '../../history/time-up.ts';
import * as evidence from './evidence.ts';
import {
  checkWhole,
  observeEntries,
  overrule,
  describeTimed,
  type Judgement,
  type CheckerName,
  type CheckListener,
  type CheckOptions,
  type Consistency,
  type Property,
  type PropertyName,
  type ReadFile,
  type TimedJudgement,
} from './property.ts';
import { locateHistory } from './files.ts';
import { Outcomes } from './maelstrom-outcomes.ts';
import { findRule } from './maelstrom-runs.ts';
import { checkWithResponses } from './responses.ts';
import { JEPSEN_FORMATS } from './reading/transforms.ts';
import { withReadings } from './reading/rereading.ts';
import { nameHints, rethrowWithNameHint } from './reading/function-names.ts';
import { resolveModel, type CheckSource } from './reading/source.ts';
import { isolationProperty } from './isolation.ts';
import { ownProperty, workloadProperties } from './workloads.ts';
import { canReadTwice } from '../../history/formats/input.ts';

interface Requested {
  /** A consistency model, or one or more isolation levels. */
  readonly consistency?: string;
  /** Anomalies, if the user asked for these. */
  readonly anomalies?: string;
  readonly checker?: string;
  /** Maelstrom's workload, if that chose the property. */
  readonly workload?: string;
}

/** What the page of `--report` needs beside the verdict. */
export interface Shown {
  readonly history: History;
  readonly isTimed: boolean;
  readonly explain: () => readonly Problem[] | Promise<readonly Problem[]>;
}

/** One checked file, as `--json` prints it. `shown` is present with `--report`, until the page is written. */
export type Checked = ReadFile & Judgement & Requested & { readonly path: string; readonly shown?: Shown };

/** One of our models, and also Elle's name for transactions that append to lists. The history tells which is meant. */
export const LISTS = 'list-append';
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
      return {
        valid: result.valid,
        examined: result.examined,
        result,
        notes: await compareWithKnossos(source, options, result),
      };
    },
    describe: ({ result }: Judgement<LinearizableResult>) => evidence.describeLinearizability(result),
    // The check of a file keeps no entries, so the figures and the walk need a second check.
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
      const judgement = await checkWhole(source, listener, measure, maxStalenessNs > 0);
      return { ...judgement, valid: freshness(judgement.result, maxStalenessNs) };
    },
    describe: describeTimed(evidence.describeStaleness),
  },
};

/** The least time for the second check of `compareWithKnossos`. */
const RECHECK_MS_MIN = 1000;

/**
 * Says so if a violation rests on reads of nil alone, which Knossos allows in any state. Only a second check without
 * these reads can show that, so there is no note for a pipe, or if that check takes much longer than the first.
 */
async function compareWithKnossos(
  { path, format, model }: CheckSource,
  options: CheckOptions,
  { valid, keys, tookMs }: LinearizableResult,
): Promise<readonly string[]> {
  const isKnossos = JEPSEN_FORMATS.includes(format) && (model === 'register' || model === 'cas-register');
  if (valid !== false || !isKnossos || options.explain === false || options.nilReads !== undefined) return [];
  const blamesNil = keys.every(
    (key) => key.valid !== false || [...key.core, ...key.stuck].some(({ text }) => text === 'read → nil'),
  );
  const timeoutMs = Math.min(options.timeoutMs - tookMs, Math.max(RECHECK_MS_MIN, 2 * tookMs));
  if (!blamesNil || timeoutMs <= 0 || !(await canReadTwice(path))) return [];
  const { result } = await checkFile(path, { ...options, timeoutMs, nilReads: 'unknown', explain: false });
  if ((result as LinearizableResult).valid !== true) return [];
  return [
    'without its reads of nil, the history is linearizable. Knossos lets a read of nil match any value, so it ' +
      'does not see this violation. If nil means that a read got no response, add --nil-reads unknown',
  ];
}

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
  const isAboutTransactions = levels !== undefined || anomalies !== undefined || assume !== undefined;
  return checker === undefined
    ? (consistency ?? (isAboutTransactions ? 'isolation' : undefined))
    : nameChecker(checker);
}

function nameChecker(checker: string): PropertyName {
  return checkers.find((name) => name === checker) ?? 'own';
}

export function getProperty({ checker, consistency = 'isolation' }: Requested): Property {
  if (checker !== undefined) return PROPERTIES[nameChecker(checker)];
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

/**
 * Checks the history in this file, in this run's directory or, for `-`, on standard input. Throws a UsageError if it
 * cannot be read or the property does not fit it.
 */
export async function checkFile(
  path: string,
  given: Partial<CheckOptions> = {},
  listener: CheckListener = {},
): Promise<Checked> {
  const options = { timeoutMs: 60_000, ...given };
  const isChosen =
    (getPropertyName(options) ?? options.model ?? options.algorithm ?? options.witness) !== undefined;
  const found = isChosen ? undefined : await locateHistory(path);
  const run = found?.recordedBy === 'jepsen' ? findRule(dirname(found.file)) : undefined;
  if (run === undefined) return checkHistory(path, options, listener);
  const { workload, rule, note, availability } = run;
  if (rule.checker !== undefined && options.init !== undefined)
    throw new UsageError(
      `${path}: --init has no effect with Maelstrom's workload ${workload}; remove the option`,
    );
  const outcomes = new Outcomes();
  const checked = await checkHistory(
    path,
    { ...options, ...rule },
    { ...listener, onBatch: (batch) => batch.forEach((entry) => outcomes.add(entry)) },
  );
  return { ...outcomes.judge(checked, availability), workload, notes: [note, ...checked.notes] };
}

function checkHistory(path: string, options: CheckOptions, listener: CheckListener): Promise<Checked> {
  const requested = getPropertyName(options);
  // These options apply only to histories of single operations.
  const { model, algorithm, witness } = options;
  const mayBeTransactions =
    requested === undefined &&
    (algorithm ?? witness) === undefined &&
    (model === undefined || model === LISTS);
  const mayLackInvocations = mayBeTransactions || requested === 'isolation';
  const { isTimeless = false, needsClients = isTimeless } = PROPERTIES[requested ?? 'linearizable'];
  return withReadings(path, { ...options, mayLackInvocations, needsClients }, async (source, reading) => {
    const isTransactional = mayBeTransactions && (await source.holdsTransactions());
    const name = isTransactional ? 'isolation' : (requested ?? 'linearizable');
    const property = PROPERTIES[name];
    const { format } = source;
    if (source.info.timeless && property.isTimeless === undefined) {
      throw new UsageError(
        `${path}: a ${format} history has no times, and ${formatPropertyOption(name)} needs them; ` +
          'use --consistency sequential',
      );
    }
    const history: Operation[] = [];
    const keepEntries = (from: CheckSource): CheckSource =>
      options.report === undefined
        ? from
        : observeEntries({ ...from, readSteps: undefined }, (batch) =>
            batch.forEach((entry) => history.push(entry)),
          );
    const checkProperty = async (from: CheckSource): ReturnType<Property['check']> => {
      if (from.model !== 'etcd') return property.check(from, reading, listener);
      const { checkEtcdReport } = await import('./etcd-report.ts');
      return checkEtcdReport(from, reading, (part, changed) => property.check(part, changed, listener));
    };
    const check = (from: CheckSource): ReturnType<Property['check']> =>
      checkProperty(observeEntries(keepEntries(from), listener.onBatch)).catch(rethrowWithNameHint);
    // The check of isolation compares responses itself, and a user's checker gives them its own meaning.
    const {
      notes = [],
      doubt: ownDoubt,
      ...found
    } = await (name === 'isolation' || name === 'own'
      ? check(source)
      : checkWithResponses(source, reading, check));
    const weighed = weighEvidence(found, source.leftOut());
    const doubt = source.findDoubt(found.valid) ?? (found.valid === true ? ownDoubt : undefined);
    const judgement = doubt === undefined ? weighed : overrule(weighed, 'unknown', doubt);
    const explain: Shown['explain'] = () => property.listProblems?.(found, history, source, reading) ?? [];
    const hints = 'summary' in judgement ? nameHints(String(judgement.summary)) : [];
    // A check's notes on a violation would contradict the reason why it is withheld.
    const isExcused = found.valid === false && doubt !== undefined;
    const all = [
      ...(isExcused ? [] : notes),
      ...hints,
      ...source.notes(judgement, property.isAboutTransactions),
    ];
    return {
      path,
      format,
      notes: all,
      ...describeRequest(name, options),
      ...judgement,
      ...(options.report !== undefined && { shown: { history, isTimed: source.info.isTimed, explain } }),
    };
  });
}

/** Withholds a judgement that has too little evidence. `unread`: operations of the file that the check did not get. */
function weighEvidence(judgement: Judgement, unread: readonly LeftOut[]): Judgement {
  if (judgement.examined === undefined) return judgement;
  const examined = { ...judgement.examined, leftOut: [...unread, ...(judgement.examined.leftOut ?? [])] };
  const { valid, summary } = requireEvidence({ valid: judgement.valid, summary: '', problems: [], examined });
  if (valid === judgement.valid) return { ...judgement, examined };
  return overrule({ ...judgement, examined }, valid, summary);
}

/** The result for a file whose check was ended because it did not keep to the time limit. */
export function createTimeoutResult(
  path: string,
  file: ReadFile,
  options: CheckOptions,
): Checked & TimedJudgement {
  const summary = `The check was stopped because ${TIME_UP}.`;
  const requested = describeRequest(getPropertyName(options) ?? 'linearizable', options);
  return { path, ...file, ...requested, valid: 'unknown', result: null, summary, tookMs: options.timeoutMs };
}

function describeRequest(name: PropertyName, { checker, levels, anomalies }: CheckOptions): Requested {
  if (checker !== undefined) return { checker };
  if (name !== 'isolation') return { consistency: name };
  if (anomalies !== undefined) return { anomalies: anomalies.join() };
  return { consistency: levels?.join() ?? 'strict-serializable' };
}
