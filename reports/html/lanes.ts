/**
 * Draws lanes over time as a CSS grid, with a column from each moment to the next. So the order of moments is exact, a
 * gap of seconds takes no more room than one of microseconds, and the browser widens each bar until its label fits. The
 * picture is text: it needs no script, and it can be searched, printed and read aloud.
 */
import { momentsIn, type LanesFigure, type Mark, type Moment } from '../../harness/history/figure.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { FaultRecord, TraceEntry } from '../../harness/store/results.ts';
import { listDeaths, readEffect, narrowToHeld } from '../../harness/store/fault-record.ts';
import { describeFault, isDuring } from '../cause.ts';
import { periodOf, timeOf, type Period } from '../scene.ts';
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

/** A mark with its times in nanoseconds. An end outside the picture is infinite. */
interface Bar {
  readonly from: number;
  readonly to: number;
  readonly label: string;
  readonly look: NonNullable<Mark['look']> | 'done' | 'struck';
  /** What a click selects. Default: the bar's period. */
  readonly link?: Link | undefined;
}

interface Row {
  readonly name: string;
  readonly bars: readonly Bar[];
}

export function lanesPicture(figure: LanesFigure, story: Story, record: RunRecord): Markup {
  const period = periodOf(momentsIn(figure).map((moment) => timeOf(moment, record)));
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
    if (laneBars.length === 0 && bars.length > 0) return '';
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
  const stops = record.results.faults.filter((fault) => {
    const { stops = false, state } = readEffect(fault);
    return fault.confirmed && stops && state !== undefined && isDuring(narrowToHeld(fault), period);
  });
  const nodes = [...new Set(lanes.flatMap(({ node }) => node ?? []))];
  const crashes = new Map(nodes.map((node) => [node, findCrashes(node, stops, period, record)]));
  const marked = new Set([...crashes.values()].flatMap(({ faults }) => faults));
  const others = suspects.filter((fault) => !marked.has(fault) && narrowToHeld(fault).start <= period[1]);
  // The picture grows to include earlier faults and long outages, so that their starts and ends are visible.
  const ended = others.map(narrowToHeld).filter(({ end = Infinity }) => end <= period[0]);
  const outages = [...crashes.values()].flatMap((nodeCrashes) => nodeCrashes.outages);
  const outageTimes = outages.flatMap(({ from, to }) => [from, to]).filter(Number.isFinite);
  const widened = periodOf([...period, ...ended.map(({ start }) => start), ...outageTimes]) ?? period;
  const rows = lanes.map((lane) => {
    const { name, node = '', marks } = lane;
    const bars = marks.map((mark): Bar => {
      const call = findCall(mark, scene);
      return { ...markBar(mark, record), link: call && { operation: call.invoke.index } };
    });
    // A node may have several lanes. Only the first one shows its crashes.
    const laneCrashes = lanes.find((first) => first.node === node) === lane ? crashes.get(node) : undefined;
    const stopped = (laneCrashes?.faults ?? []).map((fault) =>
      faultBar(fault, `${node} ${readEffect(fault).state}`, widened, record),
    );
    return { name, bars: [...bars, ...(laneCrashes?.outages ?? []), ...stopped] };
  });
  const bars = others.map((fault) => faultBar(fault, labelFault(fault, scene.nodes), widened, record));
  return bars.length === 0 ? rows : [...rows, { name: bars.length === 1 ? 'fault' : 'faults', bars }];
}

/** The faults that stopped the node in this period, and the other outages that its trace or log records. */
function findCrashes(
  node: string,
  stops: readonly FaultRecord[],
  period: Period,
  record: RunRecord,
): { readonly faults: FaultRecord[]; readonly outages: Bar[] } {
  const faults = stops.filter(({ nodes }) => nodes.includes(node)).slice(0, CRASHES_PER_LANE);
  if (record.trace === undefined)
    return { faults, outages: loggedCrash(node, [period[0], faults.at(0)?.start ?? period[1]], record) };
  const isUnexplained = ({ from }: Bar): boolean => !faults.some((fault) => isDuring(fault, [from, from]));
  return {
    faults,
    outages: tracedCrashes(node, period, record.trace).filter(isUnexplained).slice(0, CRASHES_PER_LANE),
  };
}

/** The bar of a crash point covers the time in which it was set, and its nodes die at some moment of that time. */
function labelFault(fault: FaultRecord, concerned: readonly string[]): string {
  if (listDeaths(fault).length === 0) return describeFault(fault, concerned);
  return `crash point set on ${formatList(fault.nodes.toSorted())}`;
}

/** The node's outages that overlap this period. An outage lasts until the node has recovered, and serves again. */
function tracedCrashes(node: string, [from, to]: Period, trace: Iterable<TraceEntry>): Bar[] {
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
function loggedCrash(node: string, [from, to]: Period, record: RunRecord): Bar[] {
  const log = ownField(record.logs, node) ?? [];
  const boot = log.find(({ event }) => event === 'started');
  for (const entry of log) {
    const label = CRASH_EVENTS.get(entry.event);
    const time = timeOf({ logged: entry.time }, record);
    if (label !== undefined && entry !== boot && time >= from && time <= to)
      return [{ from: time, to: time, label: `${node} ${label}`, look: 'struck' }];
  }
  return [];
}

function markBar({ from, to = from, label, look }: Mark, record: RunRecord): Bar {
  const time = (moment: Moment): number => timeOf(moment, record);
  // A node's clock may have jumped back in between.
  const end = to === 'open' ? Infinity : Math.max(time(from), time(to));
  return { from: time(from), to: end, label, look: look ?? 'done' };
}

function faultBar(fault: FaultRecord, words: string, [from, to]: Period, { results }: RunRecord): Bar {
  const { start, end = Infinity, nodes } = narrowToHeld(fault);
  const namesNode = nodes.length === 0 || nodes.some((node) => words.includes(node));
  const label = namesNode && words.length <= FAULT_LABEL_MAX ? words : faultName(fault);
  const place = results.faults.indexOf(fault);
  return {
    from: start < from && end > from ? -Infinity : start,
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

/** The grid's columns: one for the lanes' names, one for each gap between moments, and one for each event's moment. */
class Axis {
  readonly lastLine: number;
  readonly #times: readonly number[];
  /** For each time, the lines of the grid before and after its events. */
  readonly #lines: readonly (readonly [before: number, after: number])[];

  constructor(bars: readonly Bar[]) {
    const events = new Set(bars.filter(({ from, to }) => from === to).map(({ from }) => from));
    this.#times = [...new Set(bars.flatMap(({ from, to }) => [from, to]))].sort((a, b) => a - b);
    let line = 1;
    this.#lines = this.#times.map((time) => [++line, events.has(time) ? ++line : line]);
    this.lastLine = line;
  }

  /** The classes that put an element between these times. */
  place({ from, to }: Pick<Bar, 'from' | 'to'>): string {
    const [beforeStart, afterStart] = this.#lines[this.#times.indexOf(from)];
    const [beforeEnd, afterEnd] = this.#lines[this.#times.indexOf(to)];
    return from === to ? `from-${beforeStart} to-${afterEnd}` : `from-${afterStart} to-${beforeEnd}`;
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
