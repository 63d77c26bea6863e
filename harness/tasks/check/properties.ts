/**
 * The table of the properties that `splitbrain check` can check, and the function that checks one file. Options, help
 * and printed verdicts follow the table. Each property imports its checker on demand, because loading all checkers
 * takes longer than most checks do.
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
import { MaelstromOutcomes } from './maelstrom-outcomes.ts';
import { findRule } from './maelstrom-runs.ts';
import { checkWithResponses } from './responses.ts';
import { JEPSEN_FORMATS } from './reading/transforms.ts';
import { withReadings } from './reading/rereading.ts';
import { findNameHints, rethrowWithNameHint } from './reading/function-names.ts';
import { resolveModel, type CheckSource } from './reading/source.ts';
import { isolationProperty } from './isolation.ts';
import { ownProperty, workloadProperties } from './workloads.ts';
import { canReadTwice } from '../../history/formats/input.ts';

interface Requested {
  /** A consistency model, or one or more isolation levels. */
  readonly consistency?: string;
  readonly anomalies?: string;
  readonly checker?: string;
  /** Maelstrom's workload, if that chose the property. */
  readonly workload?: string;
}

/** What the page of `--report` needs beside the verdict. */
export interface PageInput {
  readonly history: History;
  readonly isTimed: boolean;
  readonly explain: () => readonly Problem[] | Promise<readonly Problem[]>;
}

/** One checked file, as `--json` prints it. `shown` is present with `--report`, until the page is written. */
export type Checked = ReadFile &
  Judgement &
  Requested & { readonly path: string; readonly shown?: PageInput };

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
      return {
        valid: result.valid,
        examined: result.examined,
        result,
        notes: await compareWithKnossos(source, options, result),
      };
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
      const judgement = await checkWhole(source, listener, measure, maxStalenessNs > 0);
      return { ...judgement, valid: freshness(judgement.result, maxStalenessNs) };
    },
    describe: describeTimed(evidence.describeStaleness),
  },
};

const RECHECK_MS_MIN = 1000;

/**
 * Returns a note if the violation depends only on reads of nil, which Knossos accepts in any state. That needs a second
 * check without those reads, so there is no note for a pipe, or if the second check takes too long.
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
  if (checker !== undefined) return toPropertyName(checker);
  const isAboutTransactions = levels !== undefined || anomalies !== undefined || assume !== undefined;
  return consistency ?? (isAboutTransactions ? 'isolation' : undefined);
}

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
  const hasUserChosen =
    (getPropertyName(options) ?? options.model ?? options.algorithm ?? options.witness) !== undefined;
  const found = hasUserChosen ? undefined : await locateHistory(path);
  const run = found?.recordedBy === 'jepsen' ? findRule(dirname(found.file)) : undefined;
  if (run === undefined) return checkHistory(path, options, listener);
  const { workload, rule, note, availability } = run;
  if (rule.checker !== undefined && options.init !== undefined)
    throw new UsageError(
      `${path}: --init has no effect with Maelstrom's workload ${workload}; remove the option`,
    );
  const outcomes = new MaelstromOutcomes();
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
    (model === undefined || model === LIST_APPEND);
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
    const keepBatch = (batch: History): void => batch.forEach((entry) => history.push(entry));
    const check = (from: CheckSource): ReturnType<Property['check']> => {
      // The page of `--report` needs all entries, and the fast path `readSteps` does not produce any.
      const kept =
        options.report === undefined ? from : observeEntries({ ...from, readSteps: undefined }, keepBatch);
      return runProperty(property, observeEntries(kept, listener.onBatch), reading, listener).catch(
        rethrowWithNameHint,
      );
    };
    // The check of isolation compares responses itself, and a user's checker gives them its own meaning.
    const comparesResponses = name !== 'isolation' && name !== 'own';
    const checked = await (comparesResponses ? checkWithResponses(source, reading, check) : check(source));
    const { notes: checkNotes = [], whyUnsureOfPass, ...found } = checked;
    const weighed = withholdWithoutEvidence(found, source.leftOut());
    const whyUnsure = source.whyUnsure(found.valid) ?? (found.valid === true ? whyUnsureOfPass : undefined);
    const judgement = whyUnsure === undefined ? weighed : overrule(weighed, 'unknown', whyUnsure);
    const explain: PageInput['explain'] = () =>
      property.listProblems?.(found, history, source, reading) ?? [];
    const nameHints = 'summary' in judgement ? findNameHints(String(judgement.summary)) : [];
    // The check's notes explain the violation, which would contradict the reason why it is withheld.
    const isViolationWithheld = found.valid === false && whyUnsure !== undefined;
    const sourceNotes = source.notes(judgement, property.isAboutTransactions);
    return {
      path,
      format,
      notes: [...(isViolationWithheld ? [] : checkNotes), ...nameHints, ...sourceNotes],
      ...describeRequest(name, options),
      ...judgement,
      ...(options.report !== undefined && { shown: { history, isTimed: source.info.isTimed, explain } }),
    };
  });
}

async function runProperty(
  property: Property,
  source: CheckSource,
  options: CheckOptions,
  listener: CheckListener,
): ReturnType<Property['check']> {
  if (source.model !== 'etcd') return property.check(source, options, listener);
  const { checkEtcdReport } = await import('./etcd-report.ts');
  return checkEtcdReport(source, options, (part, changed) => property.check(part, changed, listener));
}

/** `unread` lists the operations of the file that were skipped before the check. */
function withholdWithoutEvidence(judgement: Judgement, unread: readonly LeftOut[]): Judgement {
  if (judgement.examined === undefined) return judgement;
  const examined = { ...judgement.examined, leftOut: [...unread, ...(judgement.examined.leftOut ?? [])] };
  const { valid, summary } = requireEvidence({ valid: judgement.valid, summary: '', problems: [], examined });
  if (valid === judgement.valid) return { ...judgement, examined };
  return overrule({ ...judgement, examined }, valid, summary);
}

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
