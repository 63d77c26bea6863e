/** The section "The repro": the event after which nearly all reruns fail, with state and code, and all steps. */
import { placeWords } from '../../harness/history/code-place.ts';
import { pairCalls } from '../../harness/history/operation.ts';
import { nodeOf, showKey } from '../../harness/history/words.ts';
import { labelCall } from '../scene.ts';
import type { Certain } from '../../harness/store/diagnosis.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { Diagnosis } from '../../harness/store/results.ts';
import { narrowToHeld } from '../../harness/store/fault-record.ts';
import { describeCertain, describeEvent, describeFutures } from '../certain.ts';
import { buildStory } from '../story.ts';
import { cut, seconds } from '../words.ts';
import { codeFrame } from './code-frame.ts';
import { drawFigure } from './figures.ts';
import { markup, scrollingTable, section, type Child, type Markup } from './markup.ts';

const STEPS_MAX = 50;
const WORDS_MAX = 200;
const RERUNS = 'A rerun is the same up to the event, and then drops or delays events at random.';
const APPLICATION_RERUNS =
  'A rerun is the same up to the event, and then stalls connections at random. In half of the reruns, faults ' +
  'break no further statement or step. ' +
  'A statement and its reply are shown with the code that ran last before the statement was sent.';

export function smallRunSection(record: RunRecord): Child {
  const story = buildStory(record);
  if (story?.diagnosis === undefined) return undefined;
  const { diagnosis } = story;
  const { statements } = diagnosis.problem;
  const { certain } = diagnosis;
  const none = markup`<p>Rerunning found no single event that makes the failure almost certain.
    <code>npx splitbrain shrink repro.json</code> searches longer for one.</p>`;
  const content = markup`
    <p class="hint">Nodes, times and values here and above are those of repro.json. The sections below show the
      whole run.</p>
    ${certain === undefined ? none : moment(certain)}
    ${steps(diagnosis)}
    ${statements && drawFigure(statements, story, story.run)}`;
  return section('small-run', 'The repro', content);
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

function steps({ history, faults, operations, concurrency, problem }: Diagnosis): Child {
  const calls = pairCalls(history).map((call) => {
    const { time, process, key } = call.invoke;
    const words = `${key === undefined ? '' : `key ${showKey(key)}: `}${labelCall(call, problem.labels)}`;
    const who = `client ${Number(process) % concurrency}`;
    return { start: time, end: call.completion?.time, who, words, nodes: [nodeOf(call)] };
  });
  const struck = faults.map((fault) => ({
    ...narrowToHeld(fault),
    who: fault.family,
    words: fault.description,
  }));
  const rows = [...calls, ...struck]
    .sort((a, b) => a.start - b.start)
    .slice(-STEPS_MAX)
    .map(({ start, end, who, words, nodes }) => [
      seconds(start),
      end === undefined ? 'never' : seconds(end),
      who,
      cut(words, WORDS_MAX),
      nodes.join(' '),
    ]);
  const all = operations + faults.length;
  const title = `${rows.length < all ? `${rows.length} of its ${all}` : 'All its'} operations and faults`;
  return table(title, ['Began', 'Ended', 'Who', 'What', 'Nodes'], rows);
}

function table(title: string, columns: readonly string[], rows: readonly (readonly Child[])[]): Child {
  if (rows.length === 0) return undefined;
  const body = rows.map(
    ([name, ...cells]) =>
      markup`<tr><th scope="row">${name}</th>${cells.map((cell) => markup`<td>${cell}</td>`)}</tr>`,
  );
  return markup`<h3>${title}</h3>${scrollingTable(title, columns, body)}`;
}
