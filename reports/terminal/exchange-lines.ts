/** The exchanges of an operation as a few lines, for the terminal and for Markdown. */
import { plural } from '../../harness/base/words.ts';
import {
  type Exchange,
  describeDestination,
  describeOutcome,
  describeRequest,
} from '../../harness/history/external/exchange.ts';
import { withRoundedMs } from '../../harness/history/words.ts';
import { plain } from './layout.ts';
import { cut } from '../words.ts';

/** The share of a line that the request may take if the response needs the rest. */
const REQUEST_SHARE = 0.45;

/** `n2: PUT /0 {"value":5} → 503 {"error":"no leader"}`. The last exchanges decide, so they are kept. */
export function formatExchanges(
  exchanges: readonly Exchange[] | undefined,
  room: number,
  linesMax: number,
): string[] {
  if (exchanges === undefined || linesMax < 1) return [];
  if (exchanges.length === 0) return ['none was seen'];
  const countsEarlier = exchanges.length > linesMax && linesMax > 1;
  const shown = exchanges.slice(-(countsEarlier ? linesMax - 1 : linesMax));
  const earlier = countsEarlier
    ? [`… after ${plural(exchanges.length - shown.length, 'earlier request')}`]
    : [];
  return [...earlier, ...shown.map((exchange) => formatExchange(exchange, room))];
}

function formatExchange(exchange: Exchange, room: number): string {
  const join = (...parts: (string | undefined)[]): string =>
    plain(parts.join(' ').replaceAll(/\s+/g, ' ').trim());
  const request = join(`${describeDestination(exchange)}:`, describeRequest(exchange), exchange.body);
  const response = join('→', withRoundedMs(describeOutcome(exchange)), exchange.response);
  const requestRoom = Math.max(Math.floor(room * REQUEST_SHARE), room - response.length - 1);
  return cut(`${cut(request, requestRoom)} ${response}`, room);
}
