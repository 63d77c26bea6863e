/** The words for the event at which a failure became certain. The page, the terminal and `shrink` share them. */
import { listWords } from '../harness/base/words.ts';
import { placeWords } from '../harness/history/code-place.ts';
import type { Certain, NodeEvent } from '../harness/store/diagnosis.ts';
import { cut, seconds } from './words.ts';

const CHANGES_MAX = 4;
const VALUE_MAX = 30;

/** `n2 handled vote-request from n1`. */
export function eventWords({ node, what, name = '', from = '' }: NodeEvent): string {
  if (what === 'answer') return `a client handled ${node}'s answer to ${name}`;
  const done = {
    message: `handled ${name} from ${from}`,
    request: `handled the request ${name}`,
    timer: 'handled a timer',
    start: 'started',
  };
  return `${node} ${done[what]}`;
}

export function certainWords({ event, invariant }: Certain): string {
  const handler = event.code.at(0);
  const when = event.time < 0 ? 'before the clients began' : `at ${seconds(event.time)}`;
  const what = invariant === undefined ? 'It' : 'A broken invariant';
  return `${what} became certain ${when}, when ${eventWords(event)}${handler ? ` (${placeWords(handler)})` : ''}.`;
}

export function futuresWords({ futures: { drawn, before, after }, invariant }: Certain): string {
  const which = invariant === undefined ? '' : `The invariant is "${invariant}". `;
  const fail = `${before} of ${drawn} runs fail before this event, and ${after} after it`;
  return `${which}With the rest drawn anew, ${fail}.`;
}

/** `Its status changed: term 1 → 2.` Empty if the status stayed the same. */
export function changeWords({ event, states }: Certain): string {
  const { status = {}, before = {} } = states.find(({ node }) => node === event.node) ?? {};
  const shown = (text = ''): string => cut(text || 'nothing', VALUE_MAX);
  const changes = Object.entries(before).map(
    ([name, was]) => `${name} ${shown(was)} → ${shown(status[name])}`,
  );
  const more = changes.length > CHANGES_MAX ? [`${changes.length - CHANGES_MAX} more`] : [];
  return changes.length === 0
    ? ''
    : `Its status changed: ${listWords([...changes.slice(0, CHANGES_MAX), ...more])}.`;
}
