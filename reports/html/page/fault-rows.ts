/** Draws the faults above a picture: a bar for each fault, and a row for each family, or more if faults overlap. */
import type { FaultRecord } from '../../../harness/store/results.ts';
import { readEffect } from '../../../harness/store/fault-record.ts';
import { shortened } from './calls.ts';
import { MARGIN_LEFT, type ColourName, type Point, type Surface } from './surface.ts';

export const FAULT_ROW_HEIGHT = 18;
/** A name beside its bar keeps this distance from the next bar, to which it would otherwise seem to belong. */
const LABEL_GAP = 12;
const CHARACTER_WIDTH = 6.2;

/** `kill n2`, `partition n5 | n1 n2`. */
export function faultName(fault: FaultRecord): string {
  return `${fault.family} ${nameVictims(fault).at(0) ?? fault.kind}`;
}

/** The nodes that the fault affects, in full and then in fewer words. Empty if it has no nodes. */
function nameVictims(fault: FaultRecord): string[] {
  const { sides = [], links } = readEffect(fault);
  const groups = sides.toSorted((a, b) => a.length - b.length).map((side) => side.toSorted().join(' '));
  // With more than two sides, the name of one would suggest that the others are still connected.
  if (groups.length > 1)
    return [groups.join(' | '), groups.length > 2 ? `${groups.length} sides` : groups[0]];
  const nodes = fault.nodes.toSorted().join(' ');
  return [links?.join(' ') ?? '', nodes].filter((words) => words !== '');
}

/** Sorts the faults into rows in which no two faults overlap. */
export function faultRows(faults: readonly FaultRecord[]): FaultRecord[][] {
  const rows: FaultRecord[][] = [];
  const sorted = [...faults].sort((a, b) => a.family.localeCompare(b.family) || a.start - b.start);
  for (const fault of sorted) {
    const row = rows.find((members) => {
      const last = members.at(-1);
      return last !== undefined && last.family === fault.family && (last.end ?? Infinity) <= fault.start;
    });
    if (row === undefined) rows.push([fault]);
    else row.push(fault);
  }
  return rows;
}

/** Draws the first row at `top`. A fault that no probe confirmed is faint, and its words say so. */
export function drawFaultRows(
  surface: Surface,
  rows: readonly FaultRecord[][],
  top: number,
  selected: FaultRecord | undefined,
): void {
  const { context, view } = surface;
  const right = MARGIN_LEFT + surface.plotWidth;
  rows.forEach((row, index) => {
    const y = top + index * FAULT_ROW_HEIGHT + 2;
    const height = FAULT_ROW_HEIGHT - 4;
    const inView = row.filter(({ start, end = Infinity }) => start <= view.to && end >= view.from);
    let freeFrom = MARGIN_LEFT - LABEL_GAP;
    inView.forEach((fault, rank) => {
      const from = Math.max(MARGIN_LEFT, surface.x(fault.start));
      const to = Math.max(from + 2, Math.min(right, surface.x(fault.end ?? view.max)));
      context.globalAlpha = fault.confirmed ? 1 : 0.4;
      surface.fill('fault', from, y, to - from, height);
      context.globalAlpha = 1;
      if (fault === selected) surface.outline('focus', 2, from - 1, y - 1, to - from + 2, height + 2);
      const next = rank + 1 < inView.length ? surface.x(inView[rank + 1].start) : right + LABEL_GAP;
      freeFrom = labelFault(surface, fault, { free: freeFrom, from, to, next }, y + height / 2);
    });
  });
}

/**
 * Writes the longest name that fits inside the bar, after it or before it. The shortest names only the nodes, because
 * the margin has the family. `free` and `next` bound the room around the bar. Returns where the room is free again.
 */
function labelFault(
  surface: Surface,
  fault: FaultRecord,
  { free, from, to, next }: Readonly<Record<'free' | 'from' | 'to' | 'next', number>>,
  y: number,
): number {
  const reason = fault.masked === true ? 'masked' : 'not confirmed';
  const remark = fault.confirmed ? '' : ` (${reason})`;
  const inkInside = fault.confirmed ? 'label' : 'text';
  const victims = nameVictims(fault);
  const names = [
    faultName(fault) + remark,
    ...victims.map((nodes) => `${fault.family} ${nodes}`),
    ...victims,
  ];
  const findRoomBeside = (width: number): number | undefined => {
    if (to + width + LABEL_GAP <= next) return to;
    return free + LABEL_GAP <= from - width ? from - width : undefined;
  };
  for (const words of names) {
    const width = surface.context.measureText(words).width + 6;
    const isInside = width <= to - from;
    const x = isInside ? from : findRoomBeside(width);
    if (x === undefined) continue;
    surface.write(isInside ? inkInside : 'fault', words, x + 3, y + 0.5);
    return Math.max(to, x + width);
  }
  fitWords(surface, victims.at(-1) ?? fault.kind, from + 2, y, to - from - 4);
  return to;
}

/** The fault whose bar is at this point, or within a few pixels of it. */
export function faultAt(
  surface: Surface,
  rows: readonly FaultRecord[][],
  top: number,
  { x, y }: Point,
): FaultRecord | undefined {
  const row = y < top || x < MARGIN_LEFT ? undefined : rows.at(Math.floor((y - top) / FAULT_ROW_HEIGHT));
  return row?.find(({ start, end = Infinity }) => surface.x(start) - 3 <= x && x <= surface.x(end) + 3);
}

export function labelFaultRows(surface: Surface, rows: readonly FaultRecord[][], top: number): void {
  rows.forEach(([first], index) => {
    surface.marginLabel(first.family, top + index * FAULT_ROW_HEIGHT + FAULT_ROW_HEIGHT / 2, 'fault');
  });
}

/** Writes text on a coloured box and cuts it to the room. Writes nothing if there is too little room. */
export function fitWords(
  surface: Surface,
  text: string,
  x: number,
  y: number,
  room: number,
  name: ColourName = 'label',
): void {
  const fitting = Math.floor(room / CHARACTER_WIDTH);
  if (fitting < 3) return;
  surface.write(name, shortened(text, fitting), x, y + 0.5, room);
}
