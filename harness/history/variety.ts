/** What a search has varied in a run besides faults, in words for reports and for the terminal. */
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';
import { formatDuration } from '../base/time.ts';
import { type StartTrouble, describeStartTrouble } from './external/startup.ts';
import type { Habits } from './habits.ts';

/** The fields that plans and scenarios share. */
interface Varied {
  readonly habits?: Habits;
  readonly options?: JsonObject;
  readonly rarePaths?: number;
  readonly settings?: JsonObject;
  readonly startTrouble?: StartTrouble;
}

export interface Variation {
  readonly subject: 'habit' | 'options' | 'rare paths' | 'late messages' | 'start';
  readonly words: string;
}

export function listRunVariations({
  habits,
  options = {},
  rarePaths = 0,
  settings,
  startTrouble,
}: Varied): Variation[] {
  const toVariations = (subject: Variation['subject'], phrases: readonly string[]): Variation[] =>
    phrases.map((words) => ({ subject, words }));
  const values = Object.entries(options).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
  // The settings of a stored plan are not validated, so they may have any shape.
  const late = isJsonObject(settings) && Array.isArray(settings['late']) ? (settings['late'] as Json[]) : [];
  return [
    ...toVariations('start', describeStartTrouble(startTrouble)),
    ...toVariations('habit', habits === undefined ? [] : describeHabits(habits)),
    ...toVariations('options', values.length === 0 ? [] : [values.join(', ')]),
    ...toVariations(
      'rare paths',
      rarePaths === 0 ? [] : [`${percent(rarePaths)} of the code paths marked with rarely() are enabled`],
    ),
    ...toVariations('late messages', late.filter(isJsonObject).map(describeLateMessages)),
  ];
}

function describeHabits({
  contention,
  keyLife,
  mixMs,
  bursts,
  crowd,
  patienceMs,
  impatience,
}: Habits): string[] {
  const slowMs = crowd?.slowMs ?? 0;
  return [
    contention !== undefined && `use ${contention} times the usual number of clients per key`,
    keyLife !== undefined && `use ${keyLife} times the usual number of operations per key`,
    mixMs !== undefined &&
      `use some operation types less often, and pick those types again every ${formatDuration(mixMs)}`,
    bursts &&
      `repeatedly work for ${formatDuration(bursts.workMs)}, then pause for ${formatDuration(bursts.restMs)}`,
    crowd &&
      `mostly prefer ${crowd.node}${slowMs > 0 ? `, over a link that adds up to ${slowMs} ms each way` : ''}`,
    patienceMs !== undefined &&
      `wait up to ${formatDuration(patienceMs)} for a response, one in four of them`,
    impatience &&
      `give up on ${percent(impatience.share)} of their requests, ` +
        `some of which arrive up to ${formatDuration(impatience.lateMs)} late`,
  ].filter((words) => typeof words === 'string');
}

function describeLateMessages({ types, chance, everyMs, mostMs, copies }: JsonObject): string {
  const which = isJsonObject(types)
    ? `${percent(Number(types['share']))} of the types`
    : `the types ${JSON.stringify(types)}`;
  return (
    `messages of ${which} arrive ${copies === true ? 'a second time ' : ''}up to ` +
    `${formatDuration(Number(mostMs))} late: ${percent(Number(chance))} of them, ` +
    `at most one of a type in ${formatDuration(Number(everyMs))}`
  );
}

function percent(share: number): string {
  return `${Number((100 * share).toPrecision(3))}%`;
}
