/** The frame of the message diagram: controls, legend and list. The page's script fills it. */
import { plural } from '../../../harness/base/words.ts';
import { canvas, markup, tableHead, type Markup } from '../markup.ts';
import { TRACE_KINDS } from '../page/diagram/trace-items.ts';
import type { TracePart } from '../trace-part.ts';

export function traceSection({ items, omitted }: TracePart): Markup {
  const note =
    omitted === 0
      ? ''
      : ` Not shown: ${plural(omitted, 'event')} far from the first problem. See trace.jsonl for all.`;
  const label = 'Messages between the nodes over time; the list has the same data';
  return markup`<section id="messages" aria-labelledby="messages-title">
    <div class="bar-line"><h2 id="messages-title">Messages</h2>
      <span id="diagram-count" class="hint" role="status"></span>
      <button type="button" id="diagram-in">Zoom in</button>
      <button type="button" id="diagram-out">Zoom out</button>
      <button type="button" id="diagram-follow">Same period as the timeline</button>
      <details class="options" id="diagram-options"><summary>Legend, filters and list</summary>
        ${legend()}
        ${controls()}
        <p class="hint" id="diagram-help">${plural(items.length, 'event')}.${note} Each row is a node, and each arrow is
          a message from its sender to its receiver. Click an arrow to read the message. Zoom in to see more labels.
          <span class="keyboard-help">The keys are those of the timeline.</span></p>
        ${list()}
      </details>
    </div>
    <div id="diagram-note" class="filter-note" role="status"></div>
    <div class="canvas-frame">
      ${canvas('diagram-canvas', label, 'diagram-help')}
      <div id="diagram-tip" class="tip" hidden></div>
    </div></section>`;
}

function legend(): Markup {
  return markup`
    <div class="controls legend" aria-hidden="true">
      <span class="key"><i class="ok"></i>arrived</span>
      <span class="key"><i class="open"></i>in transit at the end</span>
      <span class="key"><b class="lost">✕</b>lost, with the reason</span>
      <span class="key"><span class="swatch leads"></span>leader</span>
      <span class="key"><span class="swatch fault"></span>down or paused</span>
      <span class="key"><span class="swatch struck"></span>under a fault</span>
      <span class="key"><b class="asked">▼▲</b>client's request, response</span>
      <span class="key"><b class="small">❙</b>disk, below the line</span>
      <span class="key"><b class="timer">▪</b>timer</span>
    </div>`;
}

function controls(): Markup {
  return markup`
    <div class="controls">
      <fieldset><legend class="visually-hidden">Events to show</legend>
        ${Object.entries(TRACE_KINDS).map(
          ([kind, words]) => markup`<label><input type="checkbox" id="kind-${kind}" value="${kind}"
            checked>${words}</label>`,
        )}
      </fieldset>
    </div>
    <div class="controls">
      <label>Node <select id="trace-node"><option value="">all</option></select></label>
      <label>Type <select id="trace-type"><option value="">all</option></select></label>
      <label>Text <input type="search" id="trace-text" placeholder="type or field"></label>
      <button type="button" id="diagram-lead">Show on the timeline</button>
    </div>`;
}

function list(): Markup {
  return markup`
    <details id="trace-list"><summary>Show as a list</summary>
      <div class="controls">
        <button type="button" id="trace-earlier">Earlier</button>
        <button type="button" id="trace-later">Later</button>
        <span id="trace-page" role="status" class="hint"></span>
      </div>
      <div class="scroll tall" tabindex="0" role="region" aria-label="Messages as a list"><table>
        ${tableHead('#Seconds', 'What', 'Outcome', 'Content')}
        <tbody id="trace-lines"></tbody>
      </table></div>
    </details>`;
}
