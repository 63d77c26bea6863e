/**
 * Reads dates as programs print them:
 *
 *   ISO 8601      2026-03-01T10:00:00.121Z
 *   PostgreSQL    2026-03-01 10:00:00.121+00                       2026-03-01 10:00:00.121 CET
 *   Go            2026-03-01 10:00:00.121 +0100 CET m=+0.000012    2026/03/01 10:00:00.121
 *   Java          2026-03-01T10:00+01:00[Europe/Paris]             Sun Mar 01 10:00:00 CET 2026
 */

const DATE = new RegExp(
  String.raw`^(\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d)(?::([0-5]\d)(?:[.,](\d{1,9})\d*)?)?\s*` +
    String.raw`(?:([+-]\d\d)(?::?(\d\d))?(?: (?:[A-Z]+|[+-]\d+))?|(Z|[A-Z]{3,5}))?(?:\[[\w/+:-]+\]| m=[+-][\d.]+)?$`,
  'i',
);
const WITH_MONTH_NAME = /^[A-Z][a-z]{2} ([A-Z][a-z]{2}) ([ \d]\d) ([\d:.]+) (?:GMT(?=[+-]))?(\S+) (\d{4})$/;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

export interface Moment {
  /** Since 1970 began in the zone. */
  readonly nanos: bigint;
  /** `UTC`, unless the date has only a name such as `CST`. A name does not tell its offset. */
  readonly zone: string;
}

/** The minute of the latest date, which most dates share with the one before. */
let cachedMinute = { minute: '', offset: '', nanos: 0n };

export function parseDate(text: string): Moment | undefined {
  const parts: readonly (string | undefined)[] | null = DATE.exec(text) ?? DATE.exec(rewriteMonthName(text));
  if (parts === null) return undefined;
  const [, minute = '', seconds = '0', fraction = '', hours = '+00', minutes = '00', zone = 'Z'] = parts;
  const offset = `${hours}:${minutes}`;
  if (minute !== cachedMinute.minute || offset !== cachedMinute.offset) {
    const ms = Date.parse(minute.replaceAll('/', '-').replace(' ', 'T') + offset);
    if (Number.isNaN(ms)) return undefined;
    cachedMinute = { minute, offset, nanos: BigInt(ms) * 1_000_000n };
  }
  return {
    nanos: cachedMinute.nanos + BigInt(Number(seconds) * 1e9 + Number(fraction.padEnd(9, '0'))),
    zone: /^(?:Z|UTC|GMT)$/i.test(zone) ? 'UTC' : zone,
  };
}

function rewriteMonthName(text: string): string {
  const parts = WITH_MONTH_NAME.exec(text);
  if (parts === null) return '';
  const [, month, day, clock, zone, year] = parts;
  return `${year}-${String(MONTHS.indexOf(month) + 1).padStart(2, '0')}-${day.replace(' ', '0')} ${clock} ${zone}`;
}
