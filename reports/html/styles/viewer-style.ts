/**
 * The style of the tabs and the viewer. On a wide screen, a tab is as tall as the window and scrolls inside, so the
 * page has the same length for every run. On a phone and on paper, the parts follow each other.
 */
export const VIEWER_STYLE = `
:root { --tabs: 42px; --chosen: color-mix(in srgb, var(--accent) 11%, var(--panel)); }
html { scroll-padding-top: var(--tabs); }
#tabs { position: sticky; top: 0; bottom: 0; z-index: 10; background: var(--page); }
#tabs ul { flex-wrap: nowrap; gap: 0; max-width: 1400px; height: var(--tabs); margin: 0 auto; padding: 0 20px;
  overflow-x: auto; white-space: nowrap; }
#tabs a { display: block; height: 100%; padding: 10px 12px 0; border-bottom: 3px solid transparent; color: var(--muted);
  text-decoration: none; outline-offset: -3px; }
#tabs a:hover { color: var(--text); }
#tabs a[aria-current] { border-color: var(--accent); color: var(--text); font-weight: 600; }
[data-tabs] .tab:not(.current) { display: none; }
.tab { position: relative; outline-offset: -3px; }
.problem > summary { color: var(--text); } .problem > summary h3 { display: inline; }
.problem[open] > summary { margin-bottom: 6px; }
[data-ready] :is([data-operation], [data-fault], [data-from]) { cursor: pointer; }
tr.selected { background: var(--chosen); }
:is(.mark, .member).selected { outline: 2px solid var(--focus); outline-offset: 1px; }
.saving :is(.mark, .member).selected { outline: 0; }

#viewer { padding: 0; font-size: 13px; line-height: 1.4; overflow: hidden; }
#viewer section { border: 0; border-radius: 0; margin: 0; padding: 6px 10px; outline-offset: -3px; }
#viewer #moment > [hidden] { display: none; }
#viewer h2 { font-size: 14px; margin: 0; } #viewer :is(.hint, table, summary, .controls) { font-size: 13px; }
#viewer :is(button, select, input) { font-size: 12px; }
#viewer :is(button:not(.link), select, input) { padding: 1px 7px; }
#viewer canvas { margin: 3px 0 0; } #viewer p { margin: 0 0 4px; max-width: none; }
#viewer :is(#messages, #steps, #moment, #logs, #code) { border-top: 1px solid var(--line); }
.bar-line { display: flex; flex-wrap: wrap; gap: 4px 8px; align-items: center; }
.bar-line > :nth-child(2) { margin-right: auto; } .options[open] { flex-basis: 100%; }
.bar-line fieldset { display: flex; flex-wrap: wrap; gap: 2px 12px; border: 0; padding: 0 0 0 8px; margin-block: 0; }
.bar-line label { display: inline-flex; gap: 4px; align-items: center; }
.bar-line .swatch { width: 16px; height: 11px; }
.filter-note:not(:empty) { margin: 4px 0; padding: 3px 8px; border-left: 4px solid var(--accent); border-radius: 4px;
  background: var(--chosen); overflow-wrap: anywhere; }
.tab > .filter-note:not(:empty) { position: sticky; top: var(--tabs); z-index: 5; margin: 0 0 8px; }
.tab:has(> .filter-note:not(:empty)) * { overflow-anchor: none; scroll-margin-top: 42px; }
.swatch.culprit { background: var(--bad); }

#viewer :is(#steps, #logs) { display: flex; flex-direction: column; gap: 4px; }
#step-list, #log-frame { position: relative; max-height: 280px; overflow-y: auto; outline-offset: -3px; }
#step-list { margin: 0 -10px -6px; }
#step-list > div { display: flex; gap: 7px; align-items: baseline; padding: 2px 8px 2px 6px; cursor: pointer;
  border-left: 4px solid var(--ink, transparent); border-bottom: 1px solid var(--panel); white-space: nowrap; }
#step-list span { flex: 1; overflow: hidden; text-overflow: ellipsis; }
#step-list small { font-size: 12px; color: var(--muted); font-variant-numeric: tabular-nums; font-weight: 400; }
#step-list small:last-child { max-width: 40%; overflow: hidden; text-overflow: ellipsis; }
#step-list > :hover { background: var(--page); } #step-list > [aria-selected=true] { background: var(--chosen);
  box-shadow: inset 0 0 0 1px var(--accent); }
.step-ok { --ink: var(--ok); } .step-fail { --ink: var(--fail); } .step-info { --ink: var(--info); }
.step-fault { --ink: var(--fault); color: var(--fault); } .step-event, .gap { color: var(--muted); }
#step-list .marked { font-weight: 700; } #viewer .culprit { --ink: var(--bad); color: var(--bad); font-weight: 700; }

#details h2 { display: -webkit-box; -webkit-box-orient: vertical; -webkit-line-clamp: 2; overflow: hidden; }
#moment-facts { overflow-wrap: anywhere; } #moment-facts dl { gap: 0 12px; margin-top: 4px; }
#moment-facts dl div { display: contents; } #moment-facts pre { font-size: 12px; padding: 4px 8px; }
.exchanges { margin-bottom: 6px; } .exchanges h3 { font-size: 13px; margin: 0; color: var(--muted); font-weight: 400; }
.exchanges details { margin: 0; border-top: 1px solid var(--line); } .exchanges summary { color: var(--text); }
.exchanges small { color: var(--muted); } .exchanges .failed { color: var(--fault); font-weight: 600; }
#moment-facts .exchanges dl { margin: 0 0 2px 14px; } .exchanges dd { white-space: pre-wrap; }
.nodes caption { padding: 0; } .nodes :is(th, td) { padding: 1px 8px 1px 0; overflow-wrap: normal; }
.nodes .impaired { color: var(--fault); font-weight: 600; } .nodes .leads { color: var(--good); font-weight: 600; }
.nodes .status { color: var(--muted); }
.nodes .status:not(:empty) { width: 35%; max-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
#logs #log-text { flex: 1; min-width: 60px; } #logs select { margin: 0; max-width: 40%; }
#log-frame :is(table, tbody, tr) { display: block; } #log-frame thead { display: none; }
#log-lines tr { padding: 1px 4px 1px 24px; text-indent: -20px; border-top: 1px solid var(--line); }
#log-lines td { display: inline; border: 0; padding: 0 7px 0 0; overflow-wrap: anywhere; }
#log-lines td:is(:nth-child(2), :nth-child(4)) { font-weight: 600; }
#log-lines .level-info td:nth-child(3) { display: none; }
#log-lines td.wide { color: var(--muted); } #log-lines button { text-indent: 0; }
#log-lines .during { background: var(--chosen); }
#log-lines .now { border-block: 1px solid var(--accent); color: var(--accent); font-weight: 600; overflow: hidden;
  text-overflow: ellipsis; white-space: nowrap; }
#code figure { margin: 0 0 10px; } #code figcaption { font-size: 12px; margin-bottom: 2px; }
#code pre { font-size: 12px; width: auto; white-space: pre-wrap; }
#code mark { background: var(--chosen); } #code u { text-decoration-color: var(--accent); }
#code pre > * { padding-left: 10ch; text-indent: -9ch; } #code p { overflow-wrap: anywhere; }

@media screen and (min-width: 900px) {
  [data-tabs] .tab { height: clamp(560px, 100vh - var(--tabs) - 8px, 1100px); margin-bottom: 8px; overflow-y: auto; }
  [data-tabs] .tab > .filter-note { top: 0; }
  [data-tabs] .tab > :last-child { margin-bottom: 0; }
  [data-tabs] #viewer { display: grid; height: 100%;
    grid-template: minmax(220px, auto) minmax(250px, 1fr) / minmax(260px, 26%) minmax(0, 1fr); }
  #pictures { grid-area: 1 / 2; overflow-y: auto; border-left: 1px solid var(--line); position: relative; }
  [data-tabs] #viewer #steps { grid-area: 1 / 1; contain: size; border: 0; }
  [data-tabs] #moment { grid-area: 2 / 1 / 3 / 3; display: flex; contain: size; }
  #moment > section { flex: 4 1 0; overflow-y: auto; position: relative; } #moment > #logs { flex-grow: 5; }
  #viewer :is(#logs, #code) { border-top: 0; border-left: 1px solid var(--line); }
  [data-tabs] :is(#step-list, #log-frame) { flex: 1; max-height: none; }
}
@media (max-width: 640px) { #tabs ul { padding: 0 8px; } }
@media (scripting: none) { #viewer, #walk, .chart, .chart-head, #readout, button { display: none; } }
@media print {
  .options, .bar-line :is(select, input) { display: none; }
  #viewer { overflow: visible; } #step-list, #log-frame { max-height: none; overflow: visible; }
  #viewer, .legend { print-color-adjust: exact; }
  #log-lines button.link { display: inline; color: inherit; text-decoration: none; }
}
`;
