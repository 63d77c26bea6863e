/**
 * The output of `splitbrain cap`: consistency beside availability, for each target and each family of faults. A single
 * target gets a line for each family. Several targets get a column each, so that they can be compared line by line.
 *
 * Every cell is readable without colour: signs tell promises that were kept from those that were broken, not decided,
 * not tested and not made.
 */
import type { Validity } from '../harness/history/checker.ts';
import { formatDuration } from '../harness/base/time.ts';
import { headLines, labelled, roomIn, wrap, wrapCommand, type TerminalOptions } from './terminal/layout.ts';
import { plural, printable } from '../harness/base/words.ts';
import { cut } from './words.ts';

/**
 * The verdict on a claim. `not tested`: no fault was confirmed, or too few requests succeeded. `not claimed`: the
 * target does not make the claim under this family of faults.
 */
export type Kept = 'broken' | 'unknown' | 'not tested' | 'kept' | 'not claimed';

export interface CapClaim {
  readonly property: string;
  readonly checker: string;
  readonly verdict: Kept;
  /** The target does not claim the property under this family, and it did not hold either. */
  readonly failedUnclaimed?: true;
}

/**
 * Availability in one run, or in all runs of a cell. Each is a fraction from 0 to 1 of the availability without a
 * fault.
 */
export interface CapFigures {
  readonly served?: number;
  /** `served` for clients on the majority's side, and for all others. Only for partitions that have sides. */
  readonly majority?: number;
  readonly minority?: number;
  /** How long the slowest client waited after the fault. Null if it was still waiting when the run ended. */
  readonly recoveryMs?: number | null;
}

export interface CapRun extends CapFigures {
  readonly seed: string;
  readonly valid: Validity;
  /** The fault in words, and what a probe saw of it. */
  readonly fault?: string;
  readonly evidence?: string;
  /** Why the run counts for nothing, or has no verdict. */
  readonly why?: string;
  /** The harness could not carry out the run as planned. */
  readonly harnessFailed?: true;
}

/** One target under one family of faults. */
export interface CapCell extends CapFigures {
  /** `none` for the runs without a fault. */
  readonly family: string;
  readonly verdict: Kept;
  /** Why these faults do not apply to the target. There are no figures then. */
  readonly notApplicable?: string;
  readonly claims: readonly CapClaim[];
  readonly runs: readonly CapRun[];
  /**
   * `finding`: the first violation, or why claims were not decided or tested. `repeat`: the command that repeats it.
   */
  readonly finding?: string;
  readonly repeat?: string;
}

export interface CapTarget {
  readonly name: string;
  readonly summary: string;
  readonly workload: string;
  readonly nodes: number;
  readonly cells: readonly CapCell[];
}

export interface CapReport {
  readonly valid: Validity;
  readonly interrupted: boolean;
  readonly runtime: string;
  readonly seed: string;
  readonly runsEach: number;
  /** Length of each phase of a run. */
  readonly phases: { readonly quietMs: number; readonly faultMs: number; readonly afterMs: number };
  readonly operationTimeoutMs: number;
  readonly elapsedMs: number;
  readonly targets: readonly CapTarget[];
  /** The command that gives the same table. */
  readonly command: string;
  readonly version: string;
  readonly started: string;
}

export const SIGNS: Readonly<Record<Kept, string>> = {
  kept: '✓',
  broken: '✗',
  unknown: '?',
  'not tested': '○',
  'not claimed': '–',
};
/** Shown in place of a number or sign where the fault does not apply to the target. */
export const NOTHING = '·';

/** Widths in the terminal: of the column of families, and of each target's column. */
const LABEL = 15;
const COLUMN = 5;
/** Width of the column of claims, when there is a single target. */
const PROMISES = 34;
const OPEN_SHOWN = 5;

/** The terminal output of `cap`: the table, the verdict and the path of the page. Has no line break at its end. */
export function capSummary(
  report: CapReport,
  options: Pick<TerminalOptions, 'colour' | 'width'> & { readonly page: string },
): string {
  const room = roomIn(options);
  return [
    ...tableLines(report, options.width).map(printable),
    '',
    ...LEGEND,
    '',
    ...headLines(report.valid, wrap(headWords(report), room, 3), options.colour),
    ...openLines(report, room),
    ...labelled('Page', [options.page]),
  ].join('\n');
}

const LEGEND = [
  '✓ claims hold   ✗ violated   ? unknown   ○ not tested   – not claimed   · cannot happen',
  'served     share of requests that succeeded during the fault; 100% is as many as without it',
  'minority   the same for clients that a partition left with half of the nodes or fewer',
  'back       how long the slowest client was kept waiting after the fault',
];

function tableLines({ targets, phases }: CapReport, width: number): string[] {
  if (targets.length === 1) return targets.flatMap((target) => ownTable(target, phases));
  const fitting = Math.max(1, Math.floor((width - LABEL) / COLUMN));
  const blocks = Array.from({ length: Math.ceil(targets.length / fitting) }, (_, block) =>
    targets.slice(block * fitting, (block + 1) * fitting),
  );
  return blocks.flatMap((block, place) => [...(place === 0 ? [] : ['']), ...sideBySide(block, phases)]);
}

/** A line for each family. */
function ownTable({ cells }: CapTarget, phases: CapReport['phases']): string[] {
  const line = (family: string, promises: string, ...numbers: readonly string[]): string =>
    family.padEnd(LABEL) + promises.padEnd(PROMISES) + numbers.map((text) => text.padStart(10)).join('');
  return [
    line('', 'claims', 'served', 'minority', 'majority', 'back').trimEnd(),
    ...cells.map((cell) => {
      const promises = cut(printable(promiseWords(cell)), PROMISES - 1);
      if (cell.notApplicable !== undefined)
        return cut(line(familyWords(cell), promiseWords(cell)), 100).trimEnd();
      const { served, minority, majority } = cell;
      const shares = [served, minority, majority].map(percent);
      return line(familyWords(cell), promises, ...shares, recovery(cell, phases));
    }),
  ];
}

/** A column for each target, and some lines for each family. */
function sideBySide(targets: readonly CapTarget[], phases: CapReport['phases']): string[] {
  const line = (label: string, texts: readonly string[]): string =>
    label.padEnd(LABEL) + texts.map((text) => text.padStart(COLUMN)).join('');
  const families = targets[0].cells.map(({ family }) => family);
  return [
    ...heads(targets.map(({ name }) => name)),
    ...families.flatMap((family, place) => {
      const cells = targets.map((target) => target.cells[place]);
      const shares = (of: 'served' | 'minority' | 'majority'): string =>
        line(
          `  ${of}`,
          cells.map((cell) => percent(cell[of])),
        );
      const hasSides = cells.some(({ minority }) => minority !== undefined);
      return [
        line(
          familyWords({ family }),
          cells.map((cell) => (cell.notApplicable === undefined ? SIGNS[cell.verdict] : NOTHING)),
        ),
        ...(hasSides ? [shares('minority'), shares('majority')] : [shares('served')]),
        line(
          '  back',
          cells.map((cell) => recovery(cell, phases)),
        ),
      ];
    }),
  ];
}

/** The header lines. Each name ends above its column, one line higher than the name to its left. */
function heads(names: readonly string[]): string[] {
  return names
    .map((name, place) => {
      const end = LABEL + (place + 1) * COLUMN;
      return cut(name, end).padStart(end) + '│'.padStart(COLUMN).repeat(names.length - 1 - place);
    })
    .reverse();
}

export function familyWords({ family }: Pick<CapCell, 'family'>): string {
  return family === 'none' ? 'no fault' : family;
}

/** `✓ 5 kept, 2 not made`, `✗ broken: linearizable`. */
export function promiseWords({ verdict, claims, notApplicable, finding }: CapCell): string {
  if (notApplicable !== undefined) return `${NOTHING} ${notApplicable}`;
  const of = (kept: Kept): string[] =>
    claims.filter((claim) => claim.verdict === kept).map(({ property }) => property);
  const sign = SIGNS[verdict];
  switch (verdict) {
    case 'broken':
      return `${sign} violated: ${of('broken').join(', ') || (finding ?? '')}`;
    case 'unknown':
      return `${sign} unknown: ${of('unknown').join(', ')}`;
    case 'not tested':
    case 'not claimed':
      return `${sign} ${verdict}`;
    case 'kept': {
      const rest = of('not claimed').length;
      return `${sign} ${of('kept').length} held${rest === 0 ? '' : `, ${rest} not claimed`}`;
    }
  }
}

/** `71%`, or a dot if there is no number. */
export function percent(share: number | undefined): string {
  return share === undefined ? NOTHING : `${Math.round(100 * share)}%`;
}

/** `0.3s`, or `>5s` if some client was not served again. */
export function recovery({ recoveryMs }: CapFigures, { afterMs }: CapReport['phases']): string {
  if (recoveryMs === undefined) return NOTHING;
  return recoveryMs === null ? `>${Math.round(afterMs / 1000)}s` : `${(recoveryMs / 1000).toFixed(1)}s`;
}

/** For example `10 targets, 21 families of faults, 3 runs each, seed 7, 2m 10s`. */
export function headWords(report: CapReport): string {
  const { targets, runsEach, seed, elapsedMs, interrupted } = report;
  const families = new Set(targets.flatMap(({ cells }) => cells.map(({ family }) => family)));
  families.delete('none');
  return [
    targets.length === 1 ? targets[0].name : plural(targets.length, 'target'),
    plural(families.size, 'fault type'),
    `${plural(runsEach, 'run')} each`,
    `seed ${seed}`,
    formatDuration(elapsedMs),
    ...(interrupted ? ['interrupted'] : []),
  ].join(', ');
}

/** The verdicts that keep a table from passing, with their labels. */
const OPEN = { broken: 'Broken', unknown: 'Undecided', 'not tested': 'Not tested' } as const;

export interface OpenCell {
  readonly label: string;
  readonly target: string;
  readonly cell: CapCell;
}

/** Cells whose promises were not all kept, the broken ones first. */
export function openCells({ targets }: CapReport): OpenCell[] {
  const all = targets.flatMap(({ name, cells }) => cells.map((cell) => ({ target: name, cell })));
  return Object.entries(OPEN).flatMap(([verdict, label]) =>
    all.filter(({ cell }) => cell.verdict === verdict).map((one) => ({ label, ...one })),
  );
}

function openLines(report: CapReport, room: number): string[] {
  const open = openCells(report);
  const more = open.length - OPEN_SHOWN;
  return [
    ...open
      .slice(0, OPEN_SHOWN)
      .flatMap(({ label, target, cell }) => [
        ...labelled(label, wrap(`${target}, ${familyWords(cell)}: ${cell.finding ?? ''}`, room, 2)),
        ...labelled('Repeat', cell.repeat === undefined ? [] : wrapCommand(cell.repeat, room)),
      ]),
    ...labelled('', more > 0 ? [`… and ${plural(more, 'more cell')} in the HTML report`] : []),
  ];
}
