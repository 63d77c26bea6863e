/** The section about the event of a shrunk run after which nearly all reruns fail, with state and code. */
import { placeWords } from '../../harness/history/code-place.ts';
import type { Certain } from '../../harness/store/diagnosis.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { describeCertain, describeEvent, describeFutures } from '../certain.ts';
import { buildStory } from '../story.ts';
import { seconds } from '../words.ts';
import { codeFrame } from './code-frame.ts';
import { markup, scrollingTable, section, type Child, type Markup } from './markup.ts';

const RERUNS = 'A rerun is the same up to the event, and then drops or delays events at random.';
const APPLICATION_RERUNS =
  'A rerun is the same up to the event, and then stalls connections at random. In half of the reruns, faults ' +
  'break no further statement or step. ' +
  'A statement and its reply are shown with the code that ran last before the statement was sent.';

export function smallRunSection(record: RunRecord): Child {
  const story = buildStory(record);
  // Real runs cannot be repeated from an event on.
  if (story?.diagnosis === undefined || story.diagnosis.runtime !== undefined) return undefined;
  const { certain } = story.diagnosis;
  const none = markup`<p>Rerunning found no single event that makes the failure almost certain.
    <code>npx splitbrain shrink repro.json</code> searches longer for one.</p>`;
  return section('small-run', 'The deciding event', certain === undefined ? none : moment(certain));
}

function moment(certain: Certain): Markup {
  const { event, earlier } = certain;
  const rows = [...earlier, event].map((one) => {
    const [handler = '', ...others] = one.code.map(placeWords);
    const more = markup`<details><summary>Other functions that this event ran, rarest first</summary>
      <ol>${others.map((words) => markup`<li>${words}</li>`)}</ol></details>`;
    return [
      seconds(one.time),
      one === event ? markup`<strong>${describeEvent(one)}</strong>` : describeEvent(one),
      markup`<code>${one.content}</code>`,
      markup`${handler}${others.length === 0 ? '' : more}`,
    ];
  });
  return markup`<p><strong>${describeCertain(certain)}</strong> ${describeFutures(certain)}</p>
    <p class="hint">${certain.states.length === 0 ? APPLICATION_RERUNS : RERUNS}
      The bug may also be in an earlier or a later event.</p>
    ${codeFrame(event.code.at(0))}
    ${table('The events that led to this event', ['Time', 'Event', 'Message', 'Handler'], rows)}
    ${states(certain)}`;
}

/** A row for each field of `status()`. Those that have changed come first. */
function states({ states: all }: Certain): Child {
  const names = [...all.map(({ before }) => before), ...all.map(({ status = {} }) => status)].flatMap(
    Object.keys,
  );
  const own = (fields: Readonly<Record<string, string>>, name: string): string | undefined =>
    Object.hasOwn(fields, name) ? fields[name] : undefined;
  const rows = [...new Set(names)].map((name) => [
    name,
    ...all.map(({ status = {}, before }) => {
      const [was, is] = [own(before, name), own(status, name)];
      return was === undefined ? is : markup`<mark>${was || 'nothing'} → ${is ?? 'nothing'}</mark>`;
    }),
  ]);
  const nodes = all.map(({ node, status }) => (status === undefined ? `${node} (down)` : node));
  return table("The nodes' status() after that event", ['Field', ...nodes], rows);
}

function table(title: string, columns: readonly string[], rows: readonly (readonly Child[])[]): Child {
  if (rows.length === 0) return undefined;
  const body = rows.map(
    ([name, ...cells]) =>
      markup`<tr><th scope="row">${name}</th>${cells.map((cell) => markup`<td>${cell}</td>`)}</tr>`,
  );
  return markup`<h3>${title}</h3>${scrollingTable(title, columns, body)}`;
}
