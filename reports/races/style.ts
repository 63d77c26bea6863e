/** The style of the page of races. Each state and side has a sign or a letter besides its colour. */
export const RACES_STYLE = `
main, .problem, .index { overflow-wrap: anywhere; }
:is(h1, h3, figcaption) code { font-size: .92em; font-weight: inherit; }
.index { margin: 12px 0 0; padding-left: 28px; } .index li { margin: 4px 0; } .index .badge { min-width: 88px; }
.remedy { margin: 12px 0 0; max-width: none; } li:target { outline: 2px solid var(--doubt); outline-offset: 2px; }
.followers { list-style: none; margin: 0; padding: 0; } .followers p { margin: 4px 0; }
.followers > li { margin-bottom: 10px; padding-left: 12px; border-left: 3px solid var(--line); }
.problem h4 { margin: 16px 0 6px; } .problem h4 .hint { font-weight: 400; }
.exception { display: block; margin-top: 2px; color: var(--bad); }
:is(#noise, #ignored) ul { columns: 280px; }
#doubts li, #notes li { margin-bottom: 6px; max-width: 110ch; }
.rows mark, .statements mark { color: inherit; font-weight: 700; padding: 1px 4px; border-radius: 3px;
  background: color-mix(in srgb, var(--bad) 16%, transparent); }
.rows { width: auto; overflow-wrap: normal; } .rows :is(th, td) { padding-right: 18px; white-space: nowrap; }
.rows td { font: 13px/1.4 ui-monospace, Menlo, Consolas, monospace; } .rows thead td { border: 0; }
.rows td mark { display: block; width: max-content; max-width: 48ch; white-space: pre-wrap; overflow-wrap: anywhere; }
.rows mark { margin-left: -4px; } .rows thead mark { color: var(--text); }
.rows tbody th, .pairs tr > :first-child { position: sticky; left: 0; background: var(--panel); }
.statements ol { list-style: none; margin: 0; padding: 0; } .statements small { color: var(--muted); font-size: 12px; }
.statements li, .sides p { margin: 0 0 3px; padding: 3px 8px; border-left: 3px solid var(--ok); max-width: none; }
.statements li { background: var(--page); } .statements :is(small, mark) { display: block; }
.statements code { font-size: 12px; } .statements mark { margin: 1px 0 3px -4px; }
.statements .by-b, .sides p + p { border-color: var(--fault); }
.statements .by-background { border-color: var(--fail); } .fold summary { font-size: 13px; }
.statements .fold { background: none; border-left-style: dotted; } .fold li { border: 0; }
.sides { display: flex; gap: 12px; margin-bottom: 4px; font-size: 14px; } .sides p { flex: 1 1 0; }
.two { --aside: calc(50% + 6px); } .two > ol > .by-a { margin-right: var(--aside); }
.two > ol > .by-b { margin-left: var(--aside); }
#pairs .scroll { max-height: 90vh; overflow-y: auto; } .pairs { width: auto; font-size: 13px; overflow-wrap: normal; }
.pairs :is(th, td) { border: 1px solid var(--line); padding: 0; min-width: 24px; text-align: center;
  line-height: 24px; }
.pairs thead th { position: sticky; top: 0; z-index: 1; background: var(--panel); padding: 0 2px; font-size: 12px; }
.pairs tr > :first-child { text-align: left; font-weight: 400; padding: 0 8px 0 2px; white-space: nowrap; }
.pairs thead tr > :first-child { z-index: 2; } .pairs tbody tr:hover > * { background: var(--page); }
.pairs th span { display: inline-block; min-width: 2ch; margin-right: 4px; text-align: right; color: var(--muted); }
.pairs a { display: block; white-space: nowrap; } .pairs .passed { color: var(--good); }
.pairs .independent { color: var(--muted); } .pairs .unknown { color: var(--doubt); font-weight: 700; }
.pairs .failed, .pairs .warned { background: var(--bad); color: var(--label); font-weight: 700; }
.pairs .warned { background: var(--doubt); }
@media (max-width: 640px) {
  .two { --aside: 14%; } .rows tbody th { white-space: normal; padding-right: 10px; }
  .pairs tr > :first-child { white-space: normal; overflow-wrap: anywhere; min-width: 40vw; line-height: 1.3; }
}
@media print { #pairs .scroll { max-height: none; } .statements { break-inside: auto; } }
`;
