/** Describes the items of a trace in words, for the tooltip, the list and the details. */
import { isJsonObject, type Json } from '../../../../harness/base/json.ts';
import { shortened } from '../calls.ts';
import { DELIVERED, type TraceItem } from './trace-items.ts';
import { formatNanos } from '../view.ts';

const CONTENT_LENGTH_MAX = 110;

/** `append-request n1 → n3`. */
export function itemWords({ kind, type, node, to }: TraceItem): string {
  switch (kind) {
    case 'message':
      return `${type} ${node} → ${to ?? ''}`;
    case 'request':
      return `request ${type} at ${node}`;
    case 'reply':
      return `response to ${type} from ${node}`;
    case 'disk':
      return `disk of ${node}: ${type}`;
    default:
      return `${node}: ${type}`;
  }
}

/** `arrived after 1.2 ms`, `lost after 0.3 ms: the link was cut`. Empty for items without an outcome. */
export function fateWords({ kind, fate, time, end }: TraceItem): string {
  if (kind === 'reply') return fate ?? '';
  if (kind !== 'message') return '';
  if (fate === undefined) return 'still in transit at the end';
  const took = formatNanos((end ?? time) - time);
  return fate === DELIVERED ? `arrived after ${took}` : `lost after ${took}: ${FATES[fate] ?? fate}`;
}

const FATES: Readonly<Record<string, string>> = {
  cut: 'the link was cut',
  lost: 'the network dropped it',
  reset: 'the connection was reset',
  overflow: 'too many messages were in transit',
  down: 'the receiver was down',
};

/** The fields in one line. Lists are shown by their length, and objects as `{…}`. */
export function contentWords(content: Json): string {
  const text = isJsonObject(content)
    ? Object.entries(content)
        .filter(([name]) => name !== 'type')
        .map(([name, value]) => `${name} ${brief(value)}`)
        .join(', ')
    : brief(content);
  return shortened(text, CONTENT_LENGTH_MAX);
}

function brief(value: Json): string {
  if (value === null) return '–';
  if (Array.isArray(value)) return `[${value.length}]`;
  if (isJsonObject(value)) return '{…}';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

export function traceTip(item: TraceItem): string {
  const content = item.content === null ? '' : contentWords(item.content);
  return [itemWords(item), fateWords(item), content].filter(Boolean).join(' · ');
}
