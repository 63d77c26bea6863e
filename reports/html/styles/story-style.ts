/** The style of the first screen and of figures. Each kind of mark has a sign or an outline besides its colour. */
import { GRID_LINES_MAX } from '../lanes.ts';

const GRID_LINES = Array.from({ length: GRID_LINES_MAX }, (_, index) => {
  const line = index + 2;
  return `.from-${line}{grid-column-start:${line}}.to-${line}{grid-column-end:${line}}
.lines-${line}{--columns:${index}}`;
}).join('');

export const STORY_STYLE = `
.first-screen { background: var(--panel); border: 1px solid var(--line); border-top: 6px solid var(--edge);
  border-radius: 10px; padding: 16px 20px 12px; margin-bottom: 14px; overflow-wrap: break-word; }
.first-screen .verdict { border: 0; padding: 0; margin: 0; } .first-screen .verdict > * { min-width: 0; }
.first-screen h1 { font-size: clamp(18px, 2vw, 24px); }
.first-screen .verdict p { max-width: none; font-size: 14px; } .first-screen .verdict strong { color: var(--text); }
.caution { border-left: 4px solid var(--doubt); margin: 10px 0; padding-left: 10px; max-width: none; }
.answers { display: flex; flex-wrap: wrap; gap: 8px 28px; border-top: 1px solid var(--line); margin-top: 12px;
  padding-top: 10px; }
.answers > div { flex: 4 1 330px; min-width: 0; } .answers > #belief { flex: 1 1 260px; }
.answers h2 { font-size: 15px; } .answers p { margin-bottom: 6px; } .answers pre { font-size: 12px; padding: 6px 8px; }
#cause span { display: block; margin-bottom: 3px; line-height: 1.35; }
#command span { display: inline-block; max-width: 100%; }
.answers ul { list-style: none; margin: 0; padding: 0; font-size: 14px; } .answers li { display: flex; }
.answers li span { flex: 0 0 20px; color: var(--edge); font-weight: 700; }
.actions, .elsewhere { display: flex; flex-wrap: wrap; gap: 6px 12px; align-items: baseline; }
.actions strong { color: var(--bad); margin-right: auto; overflow-wrap: anywhere; }
.elsewhere { gap: 4px 28px; font-size: 14px; } .also li { margin: 4px 0; } .also { min-width: 0; }
#debug { margin: 0 0 0 auto; }
.problem { overflow-wrap: break-word; } .problem .actions { margin-bottom: 8px; }
#small-run h3 { margin: 16px 0 4px; } #small-run table { font-size: 13px; } #small-run th { white-space: nowrap; }
#small-run p { overflow-wrap: anywhere; } #small-run td { overflow-wrap: anywhere; min-width: 7em; }
#small-run td mark { color: inherit; font-weight: 700; background: color-mix(in srgb, var(--bad) 14%, transparent); }
tr.culprit td { color: var(--bad); font-weight: 600; }

figure { margin: 14px 0 10px; font-size: 13px; line-height: 1.3; print-color-adjust: exact; break-inside: avoid; }
figcaption { font-weight: 600; font-size: 14px; margin-bottom: 6px; }
figcaption .hint { font-weight: 400; font-size: 13px; margin-left: 6px; }
.figure-table td { overflow-wrap: anywhere; } .figure-table .mark { display: inline-block; text-align: left; }
.figure-table thead td { border: 0; } .figure-table .moment { white-space: nowrap; }
#small-run figure { margin-top: 16px; } #small-run figure thead th { white-space: normal; }
.code-frame figcaption { overflow-wrap: anywhere; }
.code-frame pre { margin: 0; padding: 6px 0; white-space: pre; width: max-content; min-width: 100%; }
.code-frame pre > * { display: block; padding: 0 10px; }
.code-frame mark { color: inherit; font-weight: 700; background: color-mix(in srgb, var(--bad) 14%, transparent); }
.code-frame u { text-decoration: underline 2px var(--bad); text-underline-offset: 3px; }
.gutter { user-select: none; } :not(mark) > .gutter { color: var(--muted); }

figure > .tools { float: right; display: flex; gap: 14px; margin-left: 14px; } .tools button { font-size: 13px; }
figcaption + * { clear: right; }
figure.saving { width: 1100px; min-width: min-content; } .saving .scroll { overflow: visible; }
.saving :is(.tools, .visually-hidden) { display: none; }

.time-grid { position: relative; display: grid; min-width: min-content;
  grid-template-columns: fit-content(160px) repeat(var(--columns), auto); }
.lane { grid-column: 1 / -1; display: grid; grid-template-columns: subgrid; grid-auto-flow: dense; row-gap: 3px;
  align-items: center; padding: 3px 0; border-top: 1px solid var(--line); }
.lane > b { grid-column: 1; padding-right: 12px; color: var(--muted); font-weight: 400; position: sticky; left: 0;
  z-index: 2; background: var(--panel); }
.mark { position: relative; padding: 2px 6px; border: 1.5px solid transparent; border-radius: 4px; text-align: center;
  background: var(--ok); color: var(--label); outline: 1px solid var(--panel); }
.mark.wrong { background: var(--bad); font-weight: 700; }
.mark.state, .mark.unsure, .mark.refused, .mark.struck { background: var(--panel); color: var(--text); }
.mark.state { background: var(--page); border-color: var(--fail); }
.mark.unsure { border: 1.5px dashed var(--info); } .mark.refused { border: 1.5px dotted var(--fail); }
.mark.struck { background: var(--fault-band); border-color: var(--fault); }
.mark.event { border-radius: 14px; justify-self: center; padding-inline: 9px; }
.mark.open { border-right: 0; border-radius: 4px 0 0 4px; padding-right: 14px;
  clip-path: polygon(0 0, calc(100% - 9px) 0, 100% 50%, calc(100% - 9px) 100%, 0 100%); }
.mark.begun { border-left: 0; border-radius: 0; }
.band { position: absolute; inset: 0; border-inline: 2px dashed var(--bad); pointer-events: none; z-index: 1;
  background: color-mix(in srgb, var(--bad) 12%, transparent); }
.overlap { color: var(--bad); font-weight: 700; text-align: center; padding: 0 6px; }
.ruler { align-items: stretch; padding-top: 0; color: var(--muted); white-space: nowrap; }
.ruler > span { border-inline: 1px solid var(--fail); margin-left: -1px; padding: 1px 3px; text-align: center; }
.ruler small { font-size: 11px; }
${GRID_LINES}

.ring { position: relative; display: flex; flex-direction: column; padding-left: 24px; overflow-wrap: anywhere; }
.ring b, .ring code { display: block; } .arrow b { color: var(--bad); }
.member { border: 2px solid var(--bad); border-radius: 8px; padding: 6px 10px; background: var(--page); }
.arrow { position: relative; margin-left: 20px; padding: 8px 12px 12px; border: 0 solid var(--bad);
  border-left-width: 2px; }
.ring::before { content: ''; position: absolute; inset: 18px auto 0 0; width: 46px; box-sizing: border-box;
  border: 2px solid var(--bad); border-right: 0; border-radius: 10px 0 0 10px; }
.member { position: relative; }
.ring::after, .arrow.on::after { content: ''; position: absolute; width: 12px; height: 12px; background: var(--bad);
  clip-path: polygon(0 0, 100% 50%, 0 100%); }
.ring::after { top: 13px; left: 12px; } .arrow.on::after { bottom: 0; left: -7px; rotate: 90deg; }
@media (min-width: 900px) {
  .ring.across { flex-flow: row wrap; padding: 0; } .ring.across::before, .ring.across::after { content: none; }
  .across > * { flex: 1 1 0; } .across .arrow { margin: 0; text-align: center; }
  .across .arrow.on { align-self: center; border-width: 0 0 2px; padding: 0 10px 6px; margin-bottom: 14px; }
  .across .arrow.on::after { inset: auto 0 -7px auto; rotate: none; }
  .across .arrow.back { flex-basis: 100%; margin: 0 6%; border-width: 0 2px 2px; border-radius: 0 0 18px 18px;
    padding: 18px 12px 6px; }
  .across .arrow.back::after { content: ''; position: absolute; top: 0; left: -7px; width: 12px; height: 12px;
    background: var(--bad); clip-path: polygon(50% 0, 100% 100%, 0 100%); }
}

@media (max-width: 640px) {
  .first-screen { padding: 12px 10px; } .first-screen .verdict .word { font-size: 15px; padding: 2px 10px; }
  figure { font-size: 12px; } .mark { padding-inline: 3px; }
  .time-grid { grid-template-columns: 0 repeat(var(--columns), auto); }
  .lane > b { grid-column: 1 / -1; justify-self: start; }
  .ruler > b { order: 1; } .ruler > :not(.longest) > small { display: none; }
}
@media print, (max-width: 640px) {
  .operations :is(th, td):not(:nth-child(-n + 3)) { display: none; }
  .operations td { min-width: 0; overflow-wrap: anywhere; }
}
@media screen { figure:not(.saving) > .scroll > * { zoom: var(--fit, 1); } }
@media print { .time-grid { min-width: 0; overflow-wrap: anywhere; }
  .code-frame pre { width: auto; white-space: pre-wrap; } }
`;
