/** The section "The deciding event": the event of a shrunk run after which nearly all reruns fail. */
import { placeWords } from '../../harness/history/code-place.ts';
import type { DecidingEvent, NodeEvent } from '../../harness/store/diagnosis.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { describeCertain, describeEvent, describeFutures } from '../certain.ts';
import { buildStory } from '../story.ts';
import { seconds } from '../words.ts';
import { codeFrame } from './code-frame.ts';
import { markup, scrollingTable, section, type Child, type Markup } from './markup.ts';
import { ownField } from '../../harness/base/json.ts';

const NODE_RERUN_NOTE = 'A rerun is the same up to the event, and then drops or delays events at random.';
const APPLICATION_RERUN_NOTE =
  'A rerun is the same up to the event, and then stalls connections at random. In half of the reruns, faults ' +
  'break no further statement or step. ' +
  'A statement and its reply are shown with the code that ran last before the statement was sent.';

export function smallRunSection(record: RunRecord): Child {
  const diagnosis = buildStory(record)?.diagnosis;
  // A diagnosis names a runtime only if it is not the simulator, and only the simulator can rerun from an event on.
  if (diagnosis === undefined || diagnosis.runtime !== undefined) return undefined;
  const decision = diagnosis.certain;
  const notFound = markup`<p>Rerunning found no single event that makes the failure almost certain.
    <code>npx splitbrain shrink repro.json</code> searches longer for one.</p>`;
  return section(
    'small-run',
    'The deciding event',
    decision === undefined ? notFound : drawDecidingEvent(decision),
  );
}

function drawDecidingEvent(decision: DecidingEvent): Markup {
  const { event, earlier } = decision;
  const rows = [...earlier.map((cause) => eventRow(cause, false)), eventRow(event, true)];
  // Only node programs report a status, so a run without states is that of an application.
  const rerunNote = decision.states.length === 0 ? APPLICATION_RERUN_NOTE : NODE_RERUN_NOTE;
  return markup`<p><strong>${describeCertain(decision)}</strong> ${describeFutures(decision)}</p>
    <p class="hint">${rerunNote}
      The bug may also be in an earlier or a later event.</p>
    ${codeFrame(event.code.at(0))}
    ${titledTable('The events that led to this event', ['Time', 'Event', 'Message', 'Handler'], rows)}
    ${statusTable(decision)}`;
}

/** The first place in `event.code` is the event's handler. */
function eventRow(event: NodeEvent, isDeciding: boolean): Child[] {
  const [handler = '', ...otherFunctions] = event.code.map(placeWords);
  const folded = markup`<details><summary>Other functions that this event ran, rarest first</summary>
      <ol>${otherFunctions.map((place) => markup`<li>${place}</li>`)}</ol></details>`;
  return [
    seconds(event.time),
    isDeciding ? markup`<strong>${describeEvent(event)}</strong>` : describeEvent(event),
    markup`<code>${event.content}</code>`,
    markup`${handler}${otherFunctions.length === 0 ? '' : folded}`,
  ];
}

/** A row for each field of `status()`, and a column for each node. The fields that have changed come first. */
function statusTable({ states }: DecidingEvent): Child {
  // `before` has only the fields that the event has changed. A node that is down has no `status`.
  const changedFields = states.flatMap(({ before }) => Object.keys(before));
  const allFields = states.flatMap(({ status = {} }) => Object.keys(status));
  const rows = [...new Set([...changedFields, ...allFields])].map((field) => [
    field,
    ...states.map(({ status = {}, before }) => drawValue(ownField(before, field), ownField(status, field))),
  ]);
  const nodes = states.map(({ node, status }) => (status === undefined ? `${node} (down)` : node));
  return titledTable("The nodes' status() after that event", ['Field', ...nodes], rows);
}

/** `previous` is undefined if the field has not changed, and empty if it did not exist before. */
function drawValue(previous: string | undefined, current: string | undefined): Child {
  if (previous === undefined) return current;
  return markup`<mark>${previous || 'nothing'} → ${current ?? 'nothing'}</mark>`;
}

function titledTable(title: string, columns: readonly string[], rows: readonly (readonly Child[])[]): Child {
  if (rows.length === 0) return undefined;
  const body = rows.map(
    ([name, ...cells]) =>
      markup`<tr><th scope="row">${name}</th>${cells.map((cell) => markup`<td>${cell}</td>`)}</tr>`,
  );
  return markup`<h3>${title}</h3>${scrollingTable(title, columns, body)}`;
}
