/** Reads the options of `splitbrain check`, and refuses those that have no effect. */
import { exactNumber, type Decimal } from '../../base/decimal.ts';
import { defined } from '../../base/json.ts';
import type { Algorithm, Assumptions } from '../../../checkers/index.ts';
import { anomalyNames } from '../../../checkers/isolation/anomalies.ts';
import { levelNamed } from '../../../checkers/isolation/level-names.ts';
import { levels as isolationLevels, type Level } from '../../../checkers/isolation/levels.ts';
import { listWords } from '../../base/words.ts';
import { didYouMean, UsageError } from '../../base/errors.ts';
import { LIMITS, within } from '../../base/limits.ts';
import { FIELDS, type Field, type FieldNames } from '../../history/formats/fields/vocabulary.ts';
import { formatNamed } from '../../history/formats/read.ts';
import { NANOS_PER_MS, parseDuration } from '../../base/time.ts';
import { nameIn, nameOptionsOf } from '../../tasks/check/function-names.ts';
import type { CheckOptions, QuestionName, SpecialOption } from '../../tasks/check/property.ts';
import { checkers, consistencies, nameOf, optionFor, QUESTIONS } from '../../tasks/check/properties.ts';
import { requireWhole } from '../../tasks/check/source.ts';

type PlainOptions =
  | 'model'
  | 'init'
  | 'key'
  | 'onlyKey'
  | 'order'
  | 'checker'
  | 'negativeBalances'
  | 'unordered'
  | 'siblings'
  | 'atLeastOnce';

export interface CheckArguments extends Pick<CheckOptions, PlainOptions> {
  readonly consistency?: string;
  readonly anomalies?: string;
  readonly field?: readonly string[];
  readonly rename?: readonly string[];
  readonly ignore?: readonly string[];
  readonly wfrKeys?: boolean;
  readonly sequentialKeys?: boolean;
  readonly linearizableKeys?: boolean;
  readonly transactionOrder?: string;
  readonly total?: string;
  readonly group?: string;
  readonly format?: string;
  readonly algorithm?: Algorithm;
  readonly memory?: string;
  readonly witness?: boolean;
  readonly maxStaleness?: string;
  readonly timeout: string;
  readonly json?: boolean;
}

/** Reads the options. Throws a UsageError that names the option at fault, before any file is read. */
export function optionsOf(given: CheckArguments): CheckOptions {
  const { model, init, key, onlyKey, order, checker, negativeBalances, unordered, siblings } = given;
  const { format, algorithm, memory, witness, timeout, total, group, atLeastOnce } = given;
  const asked = { ...questionIn(given), ...(checker !== undefined && { checker }) };
  refuseMisplaced(given, nameOf(asked) ?? 'linearizable');
  const maxStaleness = given.maxStaleness ?? (given.checker === undefined ? '0' : undefined);
  const timeoutMs = durationOf('--timeout', timeout);
  if (timeoutMs === 0) throw new UsageError('--timeout: expected a time longer than 0');
  if (init !== undefined) requireWhole('--init', init);
  return {
    ...asked,
    ...nameOptionsOf(given.rename, given.ignore),
    ...defined({
      model,
      init,
      key,
      onlyKey,
      order,
      negativeBalances,
      unordered,
      siblings,
      atLeastOnce,
      algorithm,
      witness,
    }),
    ...(given.field !== undefined && { fields: fieldsIn(given.field) }),
    ...(format !== undefined && { format: formatNamed(format) }),
    ...(memory !== undefined && { memoryBytes: parseMemory(memory) }),
    ...(maxStaleness !== undefined && {
      maxStalenessNs: NANOS_PER_MS * durationOf('--max-staleness', maxStaleness),
    }),
    ...(total !== undefined && { total: parseTotal(total) }),
    ...(group !== undefined && {
      group: numberOf('--group', group, 'the number of keys in a read, such as 2'),
    }),
    timeoutMs,
  };
}

/** Reads `--field`, which may be repeated and may be a list. */
function fieldsIn(texts: readonly string[]): FieldNames {
  const fields: Partial<Record<Field, string>> = {};
  for (const item of texts.flatMap((text) => text.split(','))) {
    const parts = item.split('=').map(nameIn);
    if (parts.length !== 2) {
      throw new UsageError(
        `--field: "${item}" is no pair of names; expected a field and its name in the file, such as process=worker`,
      );
    }
    const [wanted, name] = parts;
    const field = FIELDS.find((known) => known === wanted);
    if (field === undefined) {
      throw new UsageError(
        `--field: there is no field "${wanted}"${didYouMean(wanted, FIELDS)}; expected one of ${FIELDS.join(', ')}. ` +
          'The name in the file comes second',
      );
    }
    const earlier = (fields[field] ??= name);
    if (earlier !== name) throw new UsageError(`--field: ${field} cannot be both "${earlier}" and "${name}"`);
  }
  return fields;
}

/** The requested check: a consistency model, isolation levels, or anomalies. Empty if it depends on the history. */
function questionIn(
  given: CheckArguments,
): Pick<CheckOptions, 'anomalies' | 'assume' | 'consistency' | 'levels'> {
  const { consistency, anomalies } = given;
  const assume = assumptionsIn(given);
  const about = {
    ...(anomalies !== undefined && { anomalies: anomaliesIn(anomalies) }),
    ...(assume !== undefined && { assume }),
  };
  if (consistency === undefined) return about;
  if (anomalies !== undefined) {
    throw new UsageError('--anomalies asks for anomalies instead of a level: leave out --consistency');
  }
  const promise = consistencies.find((name) => name === consistency);
  return promise === undefined
    ? { ...about, levels: levelsIn(consistency) }
    : { ...about, consistency: promise };
}

function levelsIn(text: string): readonly Level[] {
  return text.split(',').map((name) => {
    const level = levelNamed(name.trim());
    if (level !== undefined) return level;
    if (consistencies.some((promise) => promise === name.trim())) {
      throw new UsageError(`--consistency: ${name.trim()} is no isolation level, so it must stand alone`);
    }
    const all = [...consistencies, ...isolationLevels];
    const hint = didYouMean(name.trim(), all);
    throw new UsageError(
      `--consistency: there is no "${name.trim()}"${hint}; expected one of ${all.join(', ')}`,
    );
  });
}

function anomaliesIn(text: string): readonly string[] {
  return text.split(',').map((name) => {
    if (anomalyNames.includes(name.trim())) return name.trim();
    const hint = didYouMean(name.trim(), anomalyNames);
    throw new UsageError(
      `--anomalies: there is no "${name.trim()}"${hint}; expected some of ${anomalyNames.join(', ')}`,
    );
  });
}

function assumptionsIn(given: CheckArguments): Assumptions | undefined {
  const { wfrKeys, sequentialKeys, linearizableKeys, transactionOrder } = given;
  const assumptions = defined({
    writesFollowReads: wfrKeys,
    sequentialKeys,
    linearizableKeys,
    transactionOrder: transactionOrder === undefined ? undefined : orderIn(transactionOrder),
  });
  return Object.keys(assumptions).length === 0 ? undefined : assumptions;
}

/** `1,3,2`, or as in the notation of papers `T1 < T3 < T2`. */
function orderIn(text: string): readonly number[] {
  const numbers = text.split(/[,<\s]+/).map((item) => Number(item.replace(/^T/i, '') || NaN));
  const areNumbers = numbers.every((number) => Number.isSafeInteger(number) && number > 0);
  if (areNumbers && new Set(numbers).size === numbers.length) return numbers;
  throw new UsageError(
    `--transaction-order: "${text}" is no order; expected numbers of transactions from 1, each once, such as 1,3,2`,
  );
}

/** Whether the user gave an option that only some questions accept. */
const IS_GIVEN: Readonly<Record<SpecialOption, (given: CheckArguments) => boolean>> = {
  '--algorithm': ({ algorithm }) => algorithm !== undefined,
  '--anomalies': ({ anomalies }) => anomalies !== undefined,
  '--at-least-once': ({ atLeastOnce }) => atLeastOnce !== undefined,
  '--group': ({ group }) => group !== undefined,
  '--init': ({ init }) => init !== undefined,
  '--key none': ({ key }) => key === 'none',
  '--linearizable-keys': ({ linearizableKeys }) => linearizableKeys !== undefined,
  '--max-staleness': ({ maxStaleness }) => maxStaleness !== undefined,
  '--memory': ({ memory }) => memory !== undefined,
  '--model': ({ model }) => model !== undefined,
  '--negative-balances': ({ negativeBalances }) => negativeBalances !== undefined,
  '--sequential-keys': ({ sequentialKeys }) => sequentialKeys !== undefined,
  '--total': ({ total }) => total !== undefined,
  '--transaction-order': ({ transactionOrder }) => transactionOrder !== undefined,
  '--unordered': ({ unordered }) => unordered !== undefined,
  '--siblings': ({ siblings }) => siblings !== undefined,
  '--wfr-keys': ({ wfrKeys }) => wfrKeys !== undefined,
  '--witness': ({ witness }) => witness !== undefined,
};

function refuseMisplaced(given: CheckArguments, question: QuestionName): void {
  const { consistency, checker, model, key, onlyKey } = given;
  if (checker !== undefined && (consistency !== undefined || model !== undefined)) {
    const other = consistency === undefined ? '--model' : '--consistency';
    throw new UsageError(
      `--checker ${checker} has rules of its own, so it excludes ${other}: leave out one of the two`,
    );
  }
  for (const option of Object.keys(IS_GIVEN) as SpecialOption[]) {
    if (!IS_GIVEN[option](given) || QUESTIONS[question].accepts.includes(option)) continue;
    const accepts = (name: QuestionName): boolean => QUESTIONS[name].accepts.includes(option);
    const others = [
      ...consistencies.filter(accepts),
      ...[...checkers, 'isolation' as const].filter(accepts).map(optionFor),
    ];
    throw new UsageError(
      `${option} has no effect with ${optionFor(question)}, only with ${listWords(others)}`,
    );
  }
  const { models } = QUESTIONS[question];
  if (model !== undefined && models?.includes(model) === false) {
    throw new UsageError(
      `--model: ${optionFor(question)} works with ${models.join(', ')}, not with ${model}; ` +
        'leave --model out, or use --consistency sequential',
    );
  }
  if (onlyKey !== undefined && key === 'none') {
    throw new UsageError('--only-key: --key none says that there are no keys; leave out one of the two');
  }
}

function durationOf(flag: string, text: string): number {
  const ms = parseDuration(text);
  if (ms !== undefined) return within(LIMITS.duration, flag, ms, text);
  throw new UsageError(`${flag}: "${text}" is not a duration; expected for example 500ms, 30s or 2m`);
}

function numberOf(flag: string, text: string, expected: string): number {
  const number = text.trim() === '' ? NaN : Number(text);
  if (Number.isFinite(number)) return number;
  throw new UsageError(`${flag}: "${text}" is not a number; expected ${expected}`);
}

function parseTotal(text: string): Decimal {
  const number = numberOf('--total', text, 'the sum of all balances, such as 100');
  return /^-?\d+(?:\.\d+)?$/.test(text) ? exactNumber(text) : number;
}

function parseMemory(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)\s*([kmg])i?b?$/i.exec(text.trim()) ?? ['', '0', 'k'];
  const bytes = Number(amount) * 1024 ** (1 + 'kmg'.indexOf(unit.toLowerCase()));
  if (bytes >= 1) return Math.round(bytes);
  throw new UsageError(`--memory: "${text}" is not a size; expected for example 512MB or 2GB`);
}
