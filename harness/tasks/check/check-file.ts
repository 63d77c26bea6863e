/** Checks one history: chooses its property, runs the check, and withholds a verdict that the file does not support. */
import { dirname } from 'node:path';
import type { LinearizableResult } from '../../../checkers/index.ts';
import { UsageError } from '../../base/errors.ts';
import type { LeftOut, Problem } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import { canReadTwice } from '../../history/formats/input.ts';
import type { History, Operation } from '../../history/operation.ts';
import { locateHistory } from './files.ts';
import { MaelstromOutcomes } from './maelstrom-outcomes.ts';
import { findRule } from './maelstrom-runs.ts';
import {
  LIST_APPEND,
  PROPERTIES,
  type Requested,
  formatPropertyOption,
  getPropertyName,
} from './properties.ts';
import { observeEntries, overrule } from './property.ts';
import type { CheckListener, CheckOptions, Judgement, Property, PropertyName, ReadFile } from './property.ts';
import { findNameHints, rethrowWithNameHint } from './reading/function-names.ts';
import { withReadings } from './reading/rereading.ts';
import type { CheckSource } from './reading/source.ts';
import { JEPSEN_FORMATS } from './reading/transforms.ts';
import { checkWithResponses } from './responses.ts';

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

type PropertyResult = Awaited<ReturnType<Property['check']>>;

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
  const maelstromRun = found?.recordedBy === 'jepsen' ? findRule(dirname(found.file)) : undefined;
  if (maelstromRun === undefined) return checkHistory(path, options, listener);
  // The directory of a Maelstrom run names its workload, which determines the check.
  const { workload, rule, note, availability } = maelstromRun;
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
  const { model, algorithm, witness } = options;
  const isForSingleOperations =
    (algorithm ?? witness) !== undefined || (model !== undefined && model !== LIST_APPEND);
  const mayBeTransactions = requested === undefined && !isForSingleOperations;
  const mayLackInvocations = mayBeTransactions || requested === 'isolation';
  // A check that ignores real time has only the order of each client's operations to go by.
  const { isTimeless = false, needsClients = isTimeless } = PROPERTIES[requested ?? 'linearizable'];
  return withReadings(path, { ...options, mayLackInvocations, needsClients }, async (source, reading) => {
    const isTransactional = mayBeTransactions && (await source.holdsTransactions());
    const name = isTransactional ? 'isolation' : (requested ?? 'linearizable');
    return checkSource(name, source, reading, listener);
  });
}

async function checkSource(
  name: PropertyName,
  source: CheckSource,
  options: CheckOptions,
  listener: CheckListener,
): Promise<Checked> {
  const property = PROPERTIES[name];
  const { path, format, info } = source;
  if (info.timeless && !property.isTimeless)
    throw new UsageError(
      `${path}: a ${format} history has no times, and ${formatPropertyOption(name)} needs them; ` +
        'use --consistency sequential',
    );
  const hasPage = options.report !== undefined;
  const history: Operation[] = [];
  const keepBatch = (batch: History): void => batch.forEach((entry) => history.push(entry));
  const check = (input: CheckSource): Promise<PropertyResult> => {
    // The page needs all entries, and the fast path `readSteps` does not produce any.
    const kept = hasPage ? observeEntries({ ...input, readSteps: undefined }, keepBatch) : input;
    const observed = observeEntries(kept, listener.onBatch);
    return runProperty(property, observed, options, listener).catch(rethrowWithNameHint);
  };
  // The check of isolation compares responses itself, and a user's checker gives them its own meaning.
  const comparesResponses = name !== 'isolation' && name !== 'own';
  const checked = await (comparesResponses ? checkWithResponses(source, options, check) : check(source));
  const { notes, judgement } = withholdIfUnsure(checked, source, property);
  const explain: PageInput['explain'] = () =>
    property.listProblems?.(checked, history, source, options) ?? [];
  const page = hasPage && { shown: { history, isTimed: info.isTimed, explain } };
  return { path, format, notes, ...describeRequest(name, options), ...judgement, ...page };
}

/** Makes the verdict unknown if the check examined too little, or if the file may have been misread. */
function withholdIfUnsure(
  { notes: checkNotes = [], whyUnsureOfPass, ...found }: PropertyResult,
  source: CheckSource,
  property: Property,
): { judgement: Judgement; notes: string[] } {
  const weighed = withholdWithoutEvidence(found, source.leftOut());
  const whyUnsure = source.whyUnsure(found.valid) ?? (found.valid === true ? whyUnsureOfPass : undefined);
  const judgement = whyUnsure === undefined ? weighed : overrule(weighed, 'unknown', whyUnsure);
  const nameHints = 'summary' in judgement ? findNameHints(String(judgement.summary)) : [];
  // The check's notes explain the violation, which would contradict the reason why it is withheld.
  const isViolationWithheld = found.valid === false && whyUnsure !== undefined;
  const sourceNotes = source.notes(judgement, property.isAboutTransactions);
  return { judgement, notes: [...(isViolationWithheld ? [] : checkNotes), ...nameHints, ...sourceNotes] };
}

async function runProperty(
  property: Property,
  source: CheckSource,
  options: CheckOptions,
  listener: CheckListener,
): Promise<PropertyResult> {
  if (source.model === 'etcd') {
    const { checkEtcdReport } = await import('./etcd-report.ts');
    return checkEtcdReport(source, options, (part, changed) => property.check(part, changed, listener));
  }
  const found = await property.check(source, options, listener);
  if (property !== PROPERTIES.linearizable) return found;
  return { ...found, notes: await compareWithKnossos(source, options, found.result as LinearizableResult) };
}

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
  const knossosApplies =
    JEPSEN_FORMATS.includes(format) && (model === 'register' || model === 'cas-register');
  if (valid !== false || !knossosApplies || options.explain === false || options.nilReads !== undefined)
    return [];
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

/** `unread` lists the operations of the file that were skipped before the check. */
function withholdWithoutEvidence(judgement: Judgement, unread: readonly LeftOut[]): Judgement {
  if (judgement.examined === undefined) return judgement;
  const examined = { ...judgement.examined, leftOut: [...unread, ...(judgement.examined.leftOut ?? [])] };
  const { valid, summary } = requireEvidence({ valid: judgement.valid, summary: '', problems: [], examined });
  if (valid === judgement.valid) return { ...judgement, examined };
  return overrule({ ...judgement, examined }, valid, summary);
}

export function describeRequest(name: PropertyName, { checker, levels, anomalies }: CheckOptions): Requested {
  if (checker !== undefined) return { checker };
  if (name !== 'isolation') return { consistency: name };
  if (anomalies !== undefined) return { anomalies: anomalies.join() };
  return { consistency: levels?.join() ?? 'strict-serializable' };
}
