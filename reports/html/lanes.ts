/**
 * Draws lanes over time as a CSS grid, with a column from each moment to the next. So the order of moments is exact, a
 * gap of seconds takes no more room than one of microseconds, and the browser widens each bar until its label fits. The
 * picture is text: it needs no script, and it can be searched, printed and read aloud.
 */
import { listFigureMoments, type LanesFigure, type Mark, type Moment } from '../../harness/history/figure.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { FaultRecord, TraceEntry } from '../../harness/store/results.ts';
import { listDeaths, readEffect, narrowToHeld } from '../../harness/store/fault-record.ts';
import { describeFault, isDuring } from '../cause.ts';
import { enclosingPeriod, toTestTime, type Period } from '../scene.ts';
import type { Story } from '../story.ts';
import { cut, seconds } from '../words.ts';
import { markup, scrolling, type Markup } from './markup.ts';
import { faultName } from './page/fault-rows.ts';
import { findCall, linkTo, type Link } from './viewer/links.ts';
import { ownField } from '../../harness/base/json.ts';
import { compact } from '../compact.ts';

const BARS_MAX = 48;
/** The style sheet has a class for each line of the grid, because the page's policy forbids style attributes. */
export const GRID_LINES_MAX = 2 * BARS_MAX + 8;
const LABEL_MAX = 110;
const FAULT_LABEL_MAX = 50;
const LABELLED_GAPS_MAX = 12;
const CRASHES_PER_LANE = 2;
const CRASH_EVENTS = new Map([
  ['died-at-fail-point', 'crashed'],
  ['started', 'restarted'],
]);

/** A box in a lane. `from` is -Infinity if it begins before the picture, and `to` is Infinity if it ends after it. */
interface Bar {
  readonly from: number;
  readonly to: number;
  readonly label: string;
  /** The CSS class. `done` is an ordinary mark, and `struck` a fault or a crash. */
  readonly look: NonNullable<Mark['look']> | 'done' | 'struck';
  /** What a click selects. Default: the bar's period. */
  readonly link?: Link | undefined;
}

interface Row {
  readonly name: string;
  readonly bars: readonly Bar[];
}

interface Crashes {
  /** The faults that stopped a node. */
  readonly faults: readonly FaultRecord[];
  /** The node's other outages, which only its trace or its log records. */
  readonly outages: readonly Bar[];
}

export function lanesPicture(figure: LanesFigure, story: Story, record: RunRecord): Markup {
  const period = enclosingPeriod(listFigureMoments(figure).map((moment) => toTestTime(moment, record)));
  if (period === undefined) return markup``;
  const rows = buildRows(figure, period, story, record);
  const allBars = rows.flatMap(({ bars }) => bars);
  // If there are too many bars, the wrong ones and the last ones are kept.
  const drawn = new Set(
    allBars.toSorted((a, b) => Number(a.look === 'wrong') - Number(b.look === 'wrong')).slice(-BARS_MAX),
  );
  const overlaps = figure.overlap === undefined ? [] : [markBar(figure.overlap, record)];
  const axis = new Axis([...drawn, ...overlaps]);
  const lanes = rows.map(({ name, bars }) => {
    const laneBars = bars.filter((bar) => drawn.has(bar)).sort((a, b) => a.from - b.from);
    const hasLostAllBars = laneBars.length === 0 && bars.length > 0;
    if (hasLostAllBars) return '';
    return markup`<div class="lane"><b>${cut(name, LABEL_MAX)}</b>${laneBars.map((bar) => drawBar(bar, axis))}</div>`;
  });
  const bands = overlaps.map((bar) => {
    const place = axis.place(bar);
    return markup`<i class="band ${place}"></i>
      <div class="lane"><span class="overlap ${place}">${bar.label}</span></div>`;
  });
  const grid = markup`<div class="time-grid lines-${axis.lastLine}">${lanes}${bands}${axis.ruler()}</div>`;
  const hidden = allBars.length - drawn.size;
  return markup`
    ${scrolling(figure.title, grid)}
    ${hidden === 0 ? '' : markup`<p class="hint">Not shown: ${plural(hidden, 'bar')}. See results.json for all.</p>`}`;
}

/** The figure's lanes with the crashes of their nodes, and a lane for the other faults that the story names. */
function buildRows(
  { lanes }: LanesFigure,
  period: Period,
  { suspects, scene }: Story,
  record: RunRecord,
): Row[] {
  // A node may have several lanes. Only the first one shows its crashes.
  const crashesByLane = lanes.map(({ node }, index): Crashes => {
    const isFirstOfNode = node !== undefined && lanes.findIndex((lane) => lane.node === node) === index;
    return isFirstOfNode ? findCrashes(node, period, record) : { faults: [], outages: [] };
  });
  const inLanes = new Set(crashesByLane.flatMap(({ faults }) => faults));
  const others = suspects.filter((fault) => !inLanes.has(fault) && narrowToHeld(fault).start <= period[1]);
  const widened = widenPeriod(period, others, crashesByLane);
  const rows = lanes.map(({ name, node, marks }, index) => {
    const { faults, outages } = crashesByLane[index];
    const marked = marks.map((mark): Bar => {
      const call = findCall(mark, scene);
      return { ...markBar(mark, record), link: call && { operation: call.invoke.index } };
    });
    const stops = faults.map((fault) =>
      faultBar(fault, `${node} ${readEffect(fault).state}`, widened, record),
    );
    return { name, bars: [...marked, ...outages, ...stops] };
  });
  const bars = others.map((fault) => faultBar(fault, labelFault(fault, scene.nodes), widened, record));
  return bars.length === 0 ? rows : [...rows, { name: bars.length === 1 ? 'fault' : 'faults', bars }];
}

/** Extends the period over the faults that ended before it and over the outages, so that their ends are visible. */
function widenPeriod(period: Period, faults: readonly FaultRecord[], crashes: readonly Crashes[]): Period {
  const earlier = faults.map(narrowToHeld).filter(({ end }) => end !== undefined && end <= period[0]);
  const outageTimes = crashes.flatMap(({ outages }) => outages.flatMap(({ from, to }) => [from, to]));
  const times = [...period, ...earlier.map(({ start }) => start), ...outageTimes.filter(Number.isFinite)];
  return enclosingPeriod(times) ?? period;
}

function findCrashes(node: string, period: Period, record: RunRecord): Crashes {
  const stopsNode = (fault: FaultRecord): boolean => {
    const { stops = false, state } = readEffect(fault);
    return fault.confirmed && stops && state !== undefined && fault.nodes.includes(node);
  };
  const faults = record.results.faults
    .filter((fault) => stopsNode(fault) && isDuring(narrowToHeld(fault), period))
    .slice(0, CRASHES_PER_LANE);
  if (record.trace === undefined) {
    // After the first fault, a restart in the log may belong to that fault, which has a bar already.
    const beforeFaults: Period = [period[0], faults.at(0)?.start ?? period[1]];
    return { faults, outages: findCrashInLog(node, beforeFaults, record) };
  }
  const isUnexplained = ({ from }: Bar): boolean => !faults.some((fault) => isDuring(fault, [from, from]));
  const outages = findOutagesInTrace(node, period, record.trace).filter(isUnexplained);
  return { faults, outages: outages.slice(0, CRASHES_PER_LANE) };
}

/** A crash point's bar covers the whole time in which it was set, so its label must not say that a node was down. */
function labelFault(fault: FaultRecord, concerned: readonly string[]): string {
  if (listDeaths(fault).length === 0) return describeFault(fault, concerned);
  return `crash point set on ${formatList(fault.nodes.toSorted())}`;
}

/** The node's outages that overlap this period. An outage lasts until the node has recovered, and serves again. */
function findOutagesInTrace(node: string, [from, to]: Period, trace: Iterable<TraceEntry>): Bar[] {
  const outages: { from: number; to: number }[] = [];
  for (const entry of trace) {
    const ongoing = outages.at(-1)?.to === Infinity ? outages.at(-1) : undefined;
    if (entry.time > to && ongoing === undefined) break;
    if (entry.what !== 'life' || entry.node !== node) continue;
    if (entry.change === 'down' && ongoing === undefined) outages.push({ from: entry.time, to: Infinity });
    else if (entry.change === 'up' && ongoing !== undefined) ongoing.to = entry.time;
  }
  return outages
    .filter((outage) => outage.to >= from)
    .map((outage) => ({
      ...outage,
      label: `${node} crashed${outage.to === Infinity ? '' : ' and restarted'}`,
      look: 'struck',
    }));
}

/** The node's first crash in this period, from its log. The record of a crash point does not say when the node died. */
function findCrashInLog(node: string, [from, to]: Period, record: RunRecord): Bar[] {
  const log = ownField(record.logs, node) ?? [];
  const boot = log.find(({ event }) => event === 'started');
  for (const entry of log) {
    const label = CRASH_EVENTS.get(entry.event);
    const time = toTestTime({ logged: entry.time }, record);
    if (label !== undefined && entry !== boot && time >= from && time <= to)
      return [{ from: time, to: time, label: `${node} ${label}`, look: 'struck' }];
  }
  return [];
}

function markBar({ from, to = from, label, look }: Mark, record: RunRecord): Bar {
  const time = (moment: Moment): number => toTestTime(moment, record);
  // A node's clock may have jumped back in between.
  const end = to === 'open' ? Infinity : Math.max(time(from), time(to));
  return { from: time(from), to: end, label, look: look ?? 'done' };
}

/** If `words` are too long or name none of the fault's nodes, the label is the fault's short name. */
function faultBar(fault: FaultRecord, words: string, [from, to]: Period, { results }: RunRecord): Bar {
  const { start, end = Infinity, nodes } = narrowToHeld(fault);
  const namesNode = nodes.length === 0 || nodes.some((node) => words.includes(node));
  const label = namesNode && words.length <= FAULT_LABEL_MAX ? words : faultName(fault);
  const place = results.faults.indexOf(fault);
  const isActiveAtStart = start < from && end > from;
  return {
    from: isActiveAtStart ? -Infinity : start,
    to: end > to ? Infinity : end,
    label,
    look: 'struck',
    link: place === -1 ? undefined : { fault: place },
  };
}

function drawBar(bar: Bar, axis: Axis): Markup {
  const { from, to, label, look } = bar;
  const form = compact([from === to && 'event', from === -Infinity && 'begun', to === Infinity && 'open']);
  const ends = compact([
    Number.isFinite(from) && `from ${seconds(from)}`,
    Number.isFinite(to) && `until ${seconds(to)}`,
  ]);
  const when = from === to ? `at ${seconds(from)}` : ends.join(' ');
  const link = bar.link ?? { from, to: Number.isFinite(to) ? to : from, words: cut(label, LABEL_MAX) };
  return markup`<span class="${['mark', look, ...form].join(' ')} ${axis.place(bar)}"${linkTo(link)} title="${when}"
    >${look === 'wrong' ? '✗ ' : ''}${cut(label, LABEL_MAX)}<span class="visually-hidden"> ${when}</span></span>`;
}

/**
 * Maps times to the lines between the grid's columns. The first column has the lanes' names. Then there is one for each
 * gap between two times, and one for each instant, which is a bar of no length that still needs room for its label.
 */
class Axis {
  readonly lastLine: number;
  readonly #times: readonly number[];
  /** For each of the times, the grid lines on its two sides. They differ only at an instant. */
  readonly #lines: { readonly left: number; readonly right: number }[] = [];

  constructor(bars: readonly Bar[]) {
    const instants = new Set(bars.filter(({ from, to }) => from === to).map(({ from }) => from));
    this.#times = [...new Set(bars.flatMap(({ from, to }) => [from, to]))].sort((a, b) => a - b);
    this.lastLine = 1;
    for (const time of this.#times) {
      const left = this.lastLine + 1;
      this.lastLine = instants.has(time) ? left + 1 : left;
      this.#lines.push({ left, right: this.lastLine });
    }
  }

  /** The classes that put an element between these times, which must be ends of the bars. */
  place({ from, to }: Pick<Bar, 'from' | 'to'>): string {
    const start = this.#lines[this.#times.indexOf(from)];
    const end = this.#lines[this.#times.indexOf(to)];
    return from === to ? `from-${start.left} to-${end.right}` : `from-${start.right} to-${end.left}`;
  }

  ruler(): Markup {
    const times = this.#times.filter(Number.isFinite);
    const gaps = times.slice(1).map((to, index) => ({ from: times[index], to, length: to - times[index] }));
    const named = gaps.toSorted((a, b) => b.length - a.length).slice(0, LABELLED_GAPS_MAX);
    const cells = gaps.map((gap) => {
      const rank = gap === named[0] ? ' longest' : '';
      const words = named.includes(gap) ? spanWords(gap.length) : '';
      return markup`<span class="${this.place(gap)}${rank}"><small>${words}</small></span>`;
    });
    return markup`<div class="lane ruler"><b>from ${seconds(times[0])}</b>${cells}</div>`;
  }
}
