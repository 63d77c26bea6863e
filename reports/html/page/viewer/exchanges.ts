/** The requests of the selected operation, like a browser's network tab: each row unfolds to its bodies. */
import { plural } from '../../../../harness/base/words.ts';
import {
  type Exchange,
  type OperationExchanges,
  describeDestination,
  describeOutcome,
  describeRequest,
  findExchanges,
  hasResponse,
  hasServerError,
} from '../../../../harness/history/external/exchange.ts';
import { withRoundedMs } from '../../../../harness/history/words.ts';
import type { PlacedCall } from '../call-table.ts';
import { facts, make } from '../dom.ts';
import { formatNanos, formatSeconds } from '../view.ts';

/** Characters that are invisible, or that change the direction of the text around them. */
const UNPRINTABLE = /(?![\t\n\r])[\p{Cc}\p{Bidi_Control}]/gu;

/** Empty if the run has no record of any requests. */
export function drawExchanges(
  allExchanges: readonly OperationExchanges[] | undefined,
  { invoke }: PlacedCall,
): HTMLElement[] {
  if (allExchanges === undefined) return [];
  const recorded = findExchanges(allExchanges, invoke.index);
  const { exchanges = [], omitted = 0 } = recorded ?? {};
  const rows = exchanges.map((exchange, index) => drawExchange(exchange, index === exchanges.length - 1));
  const hint = (words: string): HTMLElement => make('p', { className: 'hint' }, words);
  // The record keeps the first and the last requests, so the gap is in the middle.
  if (omitted > 0) rows.splice(rows.length / 2, 0, hint(`${plural(omitted, 'more request')}, not kept`));
  const none =
    recorded === undefined
      ? 'Not kept: a long run keeps only the requests around its failure, or those of its end.'
      : 'No request of this operation was seen.';
  const content = rows.length === 0 ? [hint(none)] : rows;
  return [make('div', { className: 'exchanges' }, make('h3', {}, 'Requests'), ...content)];
}

function drawExchange(exchange: Exchange, isOpen: boolean): HTMLElement {
  const { start, end, headers, body, response } = exchange;
  const hasFailed = !hasResponse(exchange) || hasServerError(exchange);
  const outcome = toPrintable(withRoundedMs(describeOutcome(exchange)));
  const summary = make(
    'summary',
    {},
    make('b', {}, describeDestination(exchange)),
    ` ${toPrintable(describeRequest(exchange))} → `,
    make('span', { className: hasFailed ? 'failed' : '' }, outcome),
    make('small', {}, end === undefined ? '' : ` ${formatNanos(end - start)}`),
  );
  const details = facts([
    ['Request body', body && toPrintable(body)],
    ['Response body', response && toPrintable(response)],
    ['Other headers', headers?.join(', ')],
    ['Began at', formatSeconds(start, 6)],
  ]);
  return Object.assign(make('details', {}, summary, details), { open: isOpen });
}

function toPrintable(text: string): string {
  return text.replaceAll(UNPRINTABLE, '�');
}
