/** The style of the sections that the page's script fills. It begins with uPlot's licence and style sheet. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

/** A browser turns CRLF into LF before it compares a style sheet with the hash in the page's policy. */
function uplotFile(name: string): string {
  return readFileSync(createRequire(import.meta.url).resolve(`uplot/${name}`), 'utf8').replaceAll('\r', '');
}

export const LIVE_STYLE = `
/* The script and the style of this page include uPlot.

${uplotFile('LICENSE')} */
${uplotFile('dist/uPlot.min.css')}
.chart { overflow: hidden; margin: 6px 0; border-radius: 4px; touch-action: pan-y; }
.chart canvas { margin: 0; }
.controls label, .controls select { max-width: 100%; min-width: 0; }
#walk-title, .chosen, .tip { overflow-wrap: anywhere; }

#walk .controls { gap: 8px; }
#walk-step { margin-bottom: 10px; }
#walk-step .walk-stuck { color: var(--bad); }
#walk-picture { overflow: auto; max-height: 60vh; isolation: isolate; }
.walk-rows { --names: 84px; display: flex; width: max-content; font-size: 12px; line-height: var(--bar); }
.walk-names { position: sticky; left: 0; z-index: 4; width: var(--names); color: var(--muted); white-space: nowrap; }
.walk-names div, .walk-states { height: var(--row); background: var(--panel); }
.walk-names div:first-child, .walk-states { position: sticky; top: 0; z-index: 3; height: calc(var(--row) - 4px);
  margin-bottom: 4px; }
.walk-plot { --ink: var(--text); position: relative; font-family: ui-monospace, Menlo, Consolas, monospace; }
.walk-bar, .walk-line, .walk-point { position: absolute; }
.walk-bar { display: flex; align-items: center; height: var(--bar); padding: 0 4px; border: 1px solid var(--ink);
  border-radius: 4px; background: color-mix(in srgb, var(--ink) 14%, var(--panel)); }
.walk-bar span { position: sticky; left: calc(var(--names) + 4px); z-index: 1; line-height: 1.1; white-space: pre;
  background: inherit; }
.walk-bar[data-step] { cursor: pointer; }
.walk-taken { --ink: var(--ok); } .walk-stuck { --ink: var(--bad); } .walk-state { --ink: var(--muted); }
.walk-aside { --ink: var(--muted); color: var(--muted); background: var(--panel); border-style: dashed; }
.walk-open { border-right: 0; border-radius: 4px 0 0 4px; }
.walk-bar.walk-current { color: var(--panel); background: var(--ink); font-weight: 700; }
.walk-line { margin-top: -1px; border-top: 2px solid var(--ink); transform-origin: 0 50%; pointer-events: none; }
.walk-line.walk-stuck { border-top-style: dashed; }
.walk-point { z-index: 2; width: 8px; height: 8px; margin: -4px; border-radius: 50%; background: var(--ink); }
.walk-point.walk-current { box-shadow: 0 0 0 2px var(--panel), 0 0 0 4px var(--ink); margin-top: -2px; }

@media (max-width: 640px) {
  .keyboard-help { display: none; }
}
@media print {
  .keyboard-help, #readout { display: none; }
  #walk-picture { print-color-adjust: exact; }
  #walk-picture { max-height: none; overflow: hidden; }
  #walk, #timeline, #messages { break-inside: avoid; }
  .chart { break-inside: avoid; break-before: avoid; }
}
`;
