/** What the user asks of a history: that it satisfies some levels, or that it has none of some anomalies. */
import { UsageError, didYouMean } from '../../harness/base/errors.ts';
import { worst, type Validity } from '../../harness/history/checker.ts';
import {
  anomalyNames,
  impliedBy,
  isCycle,
  weakestLevelForbidding,
  orderIn,
  WRONG_RESPONSE,
} from './anomalies.ts';
import type { Assumptions } from './graph/assumptions.ts';
import { requireLevel } from './level-names.ts';
import { TIMED, weakerThan, type KnownOrder, type Level, type Scale } from './levels.ts';
import type { Anomaly } from './report.ts';

export interface Question {
  /** The levels. Empty if the question is about anomalies. */
  readonly asked: readonly Level[];
  /** The strongest order of transactions that matters. */
  readonly order: KnownOrder;
  judge(levels: Readonly<Record<Level, Validity>>, anomalies: readonly Anomaly[]): Validity;
  /** The weakest levels that forbid the requested kinds of cycles. Empty if the question is about levels. */
  readonly anomalyLevels: readonly Level[];
  readonly needsDependencies: boolean;
  /** Whether the anomaly makes the verdict false. */
  forbids(anomaly: Anomaly): boolean;
}

const ORDERS: readonly KnownOrder[] = ['none', 'session', 'real-time'];

const strongestOrder = (orders: readonly KnownOrder[]): KnownOrder =>
  ORDERS.findLast((order) => orders.includes(order)) ?? 'none';

export function questionOf(
  options: {
    readonly consistency?: readonly Level[];
    readonly anomalies?: readonly string[];
    readonly assume?: Assumptions;
  },
  scale: Scale,
): Question {
  const { consistency = [scale.strongest], anomalies } = options;
  const unknown = anomalies?.find((name) => !anomalyNames.includes(name));
  if (unknown !== undefined) {
    const hint = didYouMean(unknown, anomalyNames);
    throw new UsageError(`unknown anomaly "${unknown}"${hint}; expected some of ${anomalyNames.join(', ')}`);
  }
  if (scale !== TIMED) {
    const timed = anomalies?.find((name) => orderIn(name) === 'real-time');
    if (timed !== undefined) throw needsRealTime(timed, 'choose an anomaly that ignores real time');
    if (options.assume?.linearizableKeys === true)
      throw needsRealTime('the assumption of linearizable keys', 'leave it out, or assume sequential keys');
  }
  if (anomalies === undefined) return levelQuestion(consistency, scale);
  const forbids = ({ name }: Anomaly): boolean =>
    name === WRONG_RESPONSE || anomalies.some((asked) => impliedBy(name).has(asked));
  const cycles = anomalies.filter(isCycle);
  const anomalyLevels = cycles.flatMap((name) => scale.nameOf(weakestLevelForbidding(name)) ?? []);
  return {
    asked: [],
    anomalyLevels,
    order: strongestOrder(anomalies.map(orderIn)),
    needsDependencies: cycles.length > 0,
    judge(levels, found) {
      if (found.some(forbids)) return false;
      return anomalyLevels.some((level) => levels[level] === 'unknown') ? 'unknown' : true;
    },
    forbids,
  };
}

function needsRealTime(what: string, remedy: string): UsageError {
  return new UsageError(
    `${what} needs real time, but the history does not say when transactions began; ${remedy}`,
  );
}

function levelQuestion(consistency: readonly Level[], { nameOf, definitionOf }: Scale): Question {
  const asked = consistency.map((level) => {
    const name = nameOf(requireLevel(level, 'consistency'));
    if (name !== undefined) return name;
    throw needsRealTime(level, 'choose a level that ignores real time');
  });
  const required = new Set(asked.flatMap(weakerThan));
  return {
    asked,
    anomalyLevels: [],
    order: strongestOrder(asked.map((level) => definitionOf(level).order)),
    needsDependencies: true,
    judge: (levels) => worst(asked.map((level) => levels[level])),
    forbids: ({ excludes }) => excludes.some((level) => required.has(level)),
  };
}
