/**
 * Cron expressions in UTC: `minute hour day month weekday`, with an optional field for seconds in front. It uses no
 * library, because the bundle of a node leaves out splitbrain's packages (harness/platform/bundle.ts).
 */
import { Refusal } from '../../harness/node/program.ts';

const FIELDS = [
  { name: 'second', low: 0, high: 59 },
  { name: 'minute', low: 0, high: 59 },
  { name: 'hour', low: 0, high: 23 },
  { name: 'day', low: 1, high: 31 },
  { name: 'month', low: 1, high: 12 },
  { name: 'weekday', low: 0, high: 7 },
] as const;

/** Names stand for their positions: months from 1, weekdays from 0. */
const NAMES: Readonly<Partial<Record<string, readonly string[]>>> = {
  month: ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'],
  weekday: ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'],
};

const SHORTHANDS = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *'],
]);

const MS = { second: 1000, minute: 60_000, hour: 3_600_000, day: 86_400_000 };
/** The rarest date, 29 February on a given weekday, returns within 40 years. */
const SEARCH_MS = 41 * 365 * MS.day;

/** The first occurrence after a time, or null if there is none. Throws a Refusal that names a malformed field. */
export function nextOccurrence(expression: string, after: number): number | null {
  const texts = fieldsOf(expression);
  const [seconds, minutes, hours, days, months, weekdays] = FIELDS.map(
    (field, at) => new Set(texts[at].split(',').flatMap((part) => valuesOf(part, field))),
  );
  if (weekdays.has(7)) weekdays.add(0);
  // As in every cron, if both day and weekday are restricted, a date has to match only one of them.
  const needsBoth = texts[3].startsWith('*') || texts[5].startsWith('*');
  const isDay = (date: Date): boolean => {
    const day = days.has(date.getUTCDate());
    const weekday = weekdays.has(date.getUTCDay());
    return months.has(date.getUTCMonth() + 1) && (needsBoth ? day && weekday : day || weekday);
  };
  let time = startOfNext(MS.second, after);
  while (time - after < SEARCH_MS) {
    const date = new Date(time);
    if (!isDay(date)) time = startOfNext(MS.day, time);
    else if (!hours.has(date.getUTCHours())) time = startOfNext(MS.hour, time);
    else if (!minutes.has(date.getUTCMinutes())) time = startOfNext(MS.minute, time);
    else if (!seconds.has(date.getUTCSeconds())) time += MS.second;
    else return time;
  }
  return null;
}

function startOfNext(unitMs: number, time: number): number {
  return (Math.floor(time / unitMs) + 1) * unitMs;
}

function fieldsOf(expression: string): string[] {
  const texts = (SHORTHANDS.get(expression) ?? expression).trim().split(/\s+/);
  if (texts.length === FIELDS.length) return texts;
  if (texts.length === FIELDS.length - 1) return ['0', ...texts];
  throw new Refusal(
    'bad-request: "cron" must be "[second] minute hour day month weekday", such as "30 4 * * 1-5"',
  );
}

/** The values of a star, a number or a range. A star and a range can have a step. */
function valuesOf(part: string, { name, low, high }: (typeof FIELDS)[number]): number[] {
  const range = part.replace(/^\*(?=\/|$)/, `${low}-${high}`).replace(/\b[a-z]+\b/gi, (word) => {
    const position = NAMES[name]?.indexOf(word.toLowerCase()) ?? -1;
    return position === -1 ? word : String(low + position);
  });
  const [from, to = from, step = 1] = range.split(/[-/]/).map(Number);
  if (!/^\d+(-\d+(\/\d+)?)?$/.test(range) || from < low || to > high || from > to || step < 1) {
    throw new Refusal(
      `bad-request: the ${name} in "cron" has ${JSON.stringify(part)}; ` +
        `expected *, */step, a, a-b or a-b/step, with numbers from ${low} to ${high}`,
    );
  }
  return Array.from({ length: Math.floor((to - from) / step) + 1 }, (_, index) => from + index * step);
}
