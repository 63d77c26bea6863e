/**
 * Draws the faults above a picture: a bar for each fault, and a row for each family. A family whose faults overlap has
 * several rows.
 */
import type { FaultRecord } from '../../../harness/store/results.ts';
import { shortened } from './calls.ts';
import { MARGIN_LEFT, type Surface } from './surface.ts';

/** Height of a row, in pixels. */
export const FAULT_ROW = 18;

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
export function drawFaultRows(surface: Surface, rows: readonly FaultRecord[][], top: number): void {
  const { context, view } = surface;
  rows.forEach((row, place) => {
    const y = top + place * FAULT_ROW + 2;
    for (const fault of row) {
      if (fault.start > view.to || (fault.end ?? Infinity) < view.from) continue;
      const from = Math.max(MARGIN_LEFT, surface.x(fault.start));
      const width = Math.max(2, surface.x(fault.end ?? view.max) - from);
      context.globalAlpha = fault.confirmed ? 1 : 0.4;
      surface.fill('fault', from, y, width, FAULT_ROW - 4);
      context.globalAlpha = 1;
      const unseen = fault.masked === true ? 'masked' : 'not confirmed';
      const words = fault.confirmed ? fault.kind : `${fault.kind} (${unseen})`;
      fitWords(surface, words, from + 4, y + (FAULT_ROW - 4) / 2, width - 8);
    }
  });
}

export function labelFaultRows(surface: Surface, rows: readonly FaultRecord[][], top: number): void {
  rows.forEach(([first], place) => {
    surface.marginLabel(first.family, top + place * FAULT_ROW + FAULT_ROW / 2, 'fault');
  });
}

/** Writes text on a coloured box and cuts it to the room. Writes nothing if there is too little room. */
export function fitWords(surface: Surface, text: string, x: number, y: number, room: number): void {
  const fitting = Math.floor(room / 6.2);
  if (fitting < 3) return;
  surface.write('label', shortened(text, fitting), x, y + 0.5, room);
}
