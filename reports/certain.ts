/** Describes the event after which nearly all reruns fail, for the page, the terminal and `shrink`. */
import { formatList } from '../harness/base/words.ts';
import { placeWords } from '../harness/history/code-place.ts';
import type { DecidingEvent, NodeEvent } from '../harness/store/diagnosis.ts';
import { cut, seconds } from './words.ts';

const CHANGES_MAX = 4;
const VALUE_MAX = 30;

/** `n2 handled vote-request from n1`. */
export function describeEvent({ node, what, name = '', from = '' }: NodeEvent): string {
  if (what === 'loss') return `the ${name} from ${from} to ${node} was lost`;
  const done = {
    message: `handled ${name} from ${from}`,
    request: name === 'request' ? 'handled a request' : `handled the request ${name}`,
    timer: 'handled a timer',
    start: 'started',
  };
  return `${node} ${done[what]}`;
}

export function describeCertain({ event, futures }: DecidingEvent): string {
  const handler = event.code.at(0);
  const when = event.time < 0 ? 'Before the clients began' : `At ${seconds(event.time)}`;
  const place = handler ? ` (${placeWords(handler)})` : '';
  const share = `${futures.after} of ${futures.drawn}`;
  return `${when}, ${describeEvent(event)}${place}. Once this has happened, ${share} reruns fail.`;
}

/** The share of reruns that fail without the event. The sentence follows that of `describeCertain`. */
export function describeFutures({ futures: { drawn, before } }: DecidingEvent): string {
  return `Just before this event, ${before} of ${drawn} ${before === 1 ? 'does' : 'do'}.`;
}

/** `Its status changed: term 1 → 2.` Empty if the status stayed the same. */
export function describeStatusChange({ event, states }: DecidingEvent): string {
  const { status = {}, before = {} } = states.find(({ node }) => node === event.node) ?? {};
  const formatValue = (text = ''): string => cut(text || 'nothing', VALUE_MAX);
  const changes = Object.entries(before).map(
    ([name, oldValue]) => `${name} ${formatValue(oldValue)} → ${formatValue(status[name])}`,
  );
  const more = changes.length > CHANGES_MAX ? [`${changes.length - CHANGES_MAX} more`] : [];
  return changes.length === 0
    ? ''
    : `Its status changed: ${formatList([...changes.slice(0, CHANGES_MAX), ...more])}.`;
}
