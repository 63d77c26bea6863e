/** Reads the options of `splitbrain check`, and refuses those that have no effect. */
import { Option } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { exactNumber, type Decimal } from '../../base/decimal.ts';
import { defined } from '../../base/json.ts';
import type { Assumptions } from '../../../checkers/index.ts';
import { anomalyNames } from '../../../checkers/isolation/anomalies.ts';
import { levelNamed } from '../../../checkers/isolation/level-names.ts';
import { levels as isolationLevels, type Level } from '../../../checkers/isolation/levels.ts';
import { formatList } from '../../base/words.ts';
import { didYouMean, UsageError } from '../../base/errors.ts';
import { LIMITS, withinLimit } from '../../base/limits.ts';
import { FIELDS, type Field, type FieldNames } from '../../history/formats/fields/vocabulary.ts';
import { findFormat } from '../../history/formats/read.ts';
import { NANOS_PER_MS, parseDuration } from '../../base/time.ts';
import { parseName, parseNameOptions } from '../../tasks/check/reading/function-names.ts';
import type { CheckOptions, PropertyName, SpecialOption } from '../../tasks/check/property.ts';
import {
  checkers,
  consistencies,
  getPropertyName,
  formatPropertyOption,
  PROPERTIES,
} from '../../tasks/check/properties.ts';
import { translateElleModel } from './elle-cli.ts';
import { assertCompleteValue } from '../../tasks/check/reading/source.ts';

interface TextOptions {
  readonly consistency?: string;
  readonly anomalies?: string;
  readonly field?: readonly string[];
  readonly rename?: readonly string[];
  readonly ignore?: readonly string[];
  readonly ignoreResults?: readonly string[];
  readonly skipLines?: string;
  readonly wfrKeys?: boolean;
  readonly sequentialKeys?: boolean;
  readonly linearizableKeys?: boolean;
  readonly transactionOrder?: string;
  readonly total?: string;
  readonly group?: string;
  readonly format?: string;
  readonly memory?: string;
  readonly maxStaleness?: string;
  readonly timeout: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

export type CheckArguments = TextOptions & Omit<Partial<CheckOptions>, keyof TextOptions>;

/** Reads the options. Throws a UsageError that names the option at fault, before any file is read. */
export function parseCheckOptions(typed: CheckArguments): CheckOptions {
  const given = translateModel(typed);
  if (given.checker !== undefined) assertChecker(given.checker);
  const property = defined({ ...parseProperty(given), checker: given.checker });
  rejectIneffectiveOptions(given, getPropertyName(property) ?? 'linearizable');
  // The staleness model tolerates no staleness by default, while the checker set-full has no limit.
  const maxStaleness = given.maxStaleness ?? (given.checker === undefined ? '0' : undefined);
  const timeoutMs = parseDurationOption('--timeout', given.timeout);
  if (timeoutMs === 0) throw new UsageError('--timeout: expected a time longer than 0');
  if (given.init !== undefined) assertCompleteValue('--init', given.init);
  const { consistency: _consistency, anomalies: _anomalies, rename, ignore, ignoreResults, ...rest } = given;
  const options = defined({
    ...rest,
    ...parseNameOptions(rename, ignore, ignoreResults),
    skipLines: ifGiven(given.skipLines, parsePattern),
    fields: given.field && parseFields(given.field),
    format: ifGiven(given.format, findFormat)?.name,
    memoryBytes: ifGiven(given.memory, parseMemory),
    maxStalenessNs: ifGiven(maxStaleness, parseMaxStalenessNs),
    total: ifGiven(given.total, parseTotal),
    group: ifGiven(given.group, (text) =>
      parseNumber('--group', text, 'the number of keys in a read, such as 2'),
    ),
  });
  return { ...options, ...property, timeoutMs };
}

/** `--model` also takes the names of elle-cli, some of which stand for a checker or for isolation levels. */
function translateModel(given: CheckArguments): CheckArguments {
  const { model, ...rest } = given;
  if (model === undefined || given.checker !== undefined) return given;
  const isIsolation = getPropertyName(parseProperty(given)) === 'isolation';
  return { ...rest, ...translateElleModel(model, { hasInit: given.init !== undefined, isIsolation }) };
}

function assertChecker(name: string): void {
  if (checkers.some((known) => known === name) || /[./\\]/.test(name)) return;
  throw new UsageError(
    `--checker: unknown checker "${name}"${didYouMean(name, checkers)}; expected one of ${checkers.join(', ')}, ` +
      'or the path of your own, such as ./checker.ts',
  );
}

function ifGiven<T>(text: string | undefined, parse: (text: string) => T): T | undefined {
  return text === undefined ? undefined : parse(text);
}

/** Reads `--field`, which may be repeated and may be a list. */
function parseFields(texts: readonly string[]): FieldNames {
  const fields: Partial<Record<Field, string>> = {};
  for (const item of texts.flatMap((text) => text.split(','))) {
    const parts = item.split('=').map(parseName);
    if (parts.length !== 2) {
      throw new UsageError(
        `--field: "${item}" is not a pair of names; expected a field and its name in the file, such as process=worker`,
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
function parseProperty(
  given: CheckArguments,
): Pick<CheckOptions, 'anomalies' | 'assume' | 'consistency' | 'levels'> {
  const { consistency, anomalies } = given;
  const transactionOptions = defined({
    assume: parseAssumptions(given),
    anomalies: ifGiven(anomalies, parseAnomalies),
  });
  if (consistency === undefined) return transactionOptions;
  if (anomalies !== undefined)
    throw new UsageError('--anomalies cannot be combined with --consistency; remove one of them');
  const model = consistencies.find((name) => name === consistency);
  return model === undefined
    ? { ...transactionOptions, levels: parseLevels(consistency) }
    : { ...transactionOptions, consistency: model };
}

const splitNames = (text: string): string[] => text.split(',').map((name) => name.trim());

function parseLevels(text: string): readonly Level[] {
  return splitNames(text).map((name) => {
    const level = levelNamed(name);
    if (level !== undefined) return level;
    if (consistencies.some((model) => model === name)) {
      throw new UsageError(
        `--consistency: ${name} is not an isolation level, so it cannot be part of a list; check it separately`,
      );
    }
    const validNames = [...consistencies, ...isolationLevels];
    const hint = didYouMean(name, validNames);
    throw new UsageError(
      `--consistency: unknown model or level "${name}"${hint}; expected one of ${validNames.join(', ')}`,
    );
  });
}

function parseAnomalies(text: string): readonly string[] {
  return splitNames(text).map((name) => {
    if (anomalyNames.includes(name)) return name;
    const hint = didYouMean(name, anomalyNames);
    throw new UsageError(
      `--anomalies: unknown anomaly "${name}"${hint}; expected some of ${anomalyNames.join(', ')}`,
    );
  });
}

function parseAssumptions(given: CheckArguments): Assumptions | undefined {
  const { wfrKeys, sequentialKeys, linearizableKeys, transactionOrder } = given;
  const assumptions = defined({
    writesFollowReads: wfrKeys,
    sequentialKeys,
    linearizableKeys,
    transactionOrder: ifGiven(transactionOrder, parseOrder),
  });
  return Object.keys(assumptions).length === 0 ? undefined : assumptions;
}

/** `1,3,2`, or as in the notation of papers `T1 < T3 < T2`. */
function parseOrder(text: string): readonly number[] {
  const numbers = text.split(/[,<\s]+/).map((item) => Number(item.replace(/^T/i, '')));
  const areNumbers = numbers.every((number) => Number.isSafeInteger(number) && number > 0);
  if (areNumbers && new Set(numbers).size === numbers.length) return numbers;
  throw new UsageError(
    `--transaction-order: "${text}" is not a valid order; expected distinct transaction numbers, such as 1,3,2`,
  );
}

function isGiven(option: SpecialOption, given: CheckArguments): boolean {
  if (option === '--key none') return given.key === 'none';
  return Reflect.get(given, new Option(option).attributeName()) !== undefined;
}

function rejectIneffectiveOptions(given: CheckArguments, propertyName: PropertyName): void {
  const { consistency, checker, model, key, onlyKey } = given;
  if (checker !== undefined && (consistency !== undefined || model !== undefined)) {
    const other = consistency === undefined ? '--model' : '--consistency';
    throw new UsageError(`--checker ${checker} cannot be combined with ${other}; remove one of them`);
  }
  const specialOptions = Object.values(PROPERTIES).flatMap(({ accepts }) => accepts);
  for (const option of specialOptions.sort()) {
    if (!isGiven(option, given) || PROPERTIES[propertyName].accepts.includes(option)) continue;
    const accepts = (name: PropertyName): boolean => PROPERTIES[name].accepts.includes(option);
    const others = [
      ...consistencies.filter(accepts),
      ...[...checkers, 'isolation' as const].filter(accepts).map(formatPropertyOption),
    ];
    throw new UsageError(
      `${option} has no effect with ${formatPropertyOption(propertyName)}, only with ${formatList(others)}`,
    );
  }
  const { models } = PROPERTIES[propertyName];
  if (model !== undefined && models?.includes(model) === false) {
    throw new UsageError(
      `--model: ${formatPropertyOption(propertyName)} works with ${models.join(', ')}, not with ${model}; ` +
        'omit --model, or use --consistency sequential',
    );
  }
  if (onlyKey !== undefined && key === 'none') {
    throw new UsageError('--only-key: --key none says that there are no keys; remove one of the two options');
  }
}

function parseDurationOption(flag: string, text: string): number {
  const ms = parseDuration(text);
  if (ms !== undefined) return withinLimit(LIMITS.duration, flag, ms, text);
  throw new UsageError(`${flag}: "${text}" is not a duration; expected for example 500ms, 30s or 2m`);
}

const parseMaxStalenessNs = (text: string): number =>
  NANOS_PER_MS * parseDurationOption('--max-staleness', text);

function parseNumber(flag: string, text: string, expected: string): number {
  const number = text.trim() === '' ? NaN : Number(text);
  if (Number.isFinite(number)) return number;
  throw new UsageError(`${flag}: "${text}" is not a number; expected ${expected}`);
}

function parsePattern(text: string): RegExp {
  const pattern = attempt(() => new RegExp(text));
  if (pattern !== undefined) return pattern;
  throw new UsageError(
    `--skip-lines: "${text}" is not a regular expression; expected for example '^#|"stage"'`,
  );
}

function parseTotal(text: string): Decimal {
  const number = parseNumber('--total', text, 'the sum of all balances, such as 100');
  return /^-?\d+(?:\.\d+)?$/.test(text) ? exactNumber(text) : number;
}

function parseMemory(text: string): number {
  const match = /^(\d+(?:\.\d+)?)\s*([kmg])i?b?$/i.exec(text.trim());
  const bytesByUnit: Record<string, number> = { k: 1024, m: 1024 ** 2, g: 1024 ** 3 };
  const bytes = match === null ? 0 : Number(match[1]) * bytesByUnit[match[2].toLowerCase()];
  if (bytes >= 1) return Math.round(bytes);
  throw new UsageError(`--memory: "${text}" is not a size; expected for example 512MB or 2GB`);
}
