/** The result of `splitbrain cap`, and its table in the terminal. Each verdict has a sign, so no colour is needed. */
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
  /** The name of the claim, such as `linearizable`. */
  readonly property: string;
  /** The name of the checker that tests the claim. */
  readonly checker: string;
  /** Whether the claim held under this fault type. */
  readonly verdict: Kept;
  /** Present if the property did not hold, but the target does not claim it under this fault type. */
  readonly failedUnclaimed?: true;
}

/** The availability in one run, or in all runs of a `CapCell`. */
export interface CapFigures {
  /** The share of requests that succeeded during the fault. 1 means as many as without a fault. */
  readonly served?: number;
  /** `served` for the clients on the majority's side. Present only for partitions that divide the nodes into sides. */
  readonly majority?: number;
  /** `served` for the clients that a partition left with half of the nodes or fewer. */
  readonly minority?: number;
  /** How long the slowest client waited after the fault. Null if a client was still waiting when the run ended. */
  readonly recoveryMs?: number | null;
}

export interface CapRun extends CapFigures {
  /** The seed that repeats this run. */
  readonly seed: string;
  /** The verdict of the run's checkers. */
  readonly valid: Validity;
  /** The run's fault in words. */
  readonly fault?: string;
  /** What a probe saw of the fault. */
  readonly evidence?: string;
  /** Why the run does not count, or why its verdict is unknown. */
  readonly why?: string;
  /** Present if the harness could not carry out the run as planned. */
  readonly harnessFailed?: true;
}

/** The results of one target under one fault type. */
export interface CapCell extends CapFigures {
  /** The fault type, or `none` for the runs without a fault. */
  readonly family: string;
  /** The combined verdict on all claims under this fault type. */
  readonly verdict: Kept;
  /** Why this fault type does not apply to the target. If present, the cell has no measurements. */
  readonly notApplicable?: string;
  /** The verdict on each of the target's claims. */
  readonly claims: readonly CapClaim[];
  /** The runs from which the cell's numbers come. */
  readonly runs: readonly CapRun[];
  /** The first violation, or the reason why claims are unknown or not tested. */
  readonly finding?: string;
  /** The command that repeats the run in which `finding` occurred. */
  readonly repeat?: string;
}

export interface CapTarget {
  /** The target's name, which heads its column in the table. */
  readonly name: string;
  /** The target's one-sentence description. */
  readonly summary: string;
  /** The name of the workload that was measured. */
  readonly workload: string;
  /** The number of nodes in each run. */
  readonly nodes: number;
  /** The target's results under each fault type. */
  readonly cells: readonly CapCell[];
}

/** The result of `splitbrain cap`, which measures consistency and availability under each fault type. */
export interface CapReport {
  /** The verdict of the whole table. It is false if a claim was violated. */
  readonly valid: Validity;
  /** Whether the command was stopped before it had measured everything. */
  readonly interrupted: boolean;
  /** Where the nodes ran: `sim`, `process` or `docker`. */
  readonly runtime: string;
  /** The seed of the first run in each cell. */
  readonly seed: string;
  /** The number of runs for each pair of target and fault type. */
  readonly runsEach: number;
  /** How long each run lasts before, during and after its fault. */
  readonly phases: { readonly quietMs: number; readonly faultMs: number; readonly afterMs: number };
  /** The clients' timeout. A slower request counts as unavailable. */
  readonly operationTimeoutMs: number;
  /** The real time that the whole command took. */
  readonly elapsedMs: number;
  /** The results, in the order in which the targets were measured. */
  readonly targets: readonly CapTarget[];
  /** The command that gives the same table. */
  readonly command: string;
  /** The version of splitbrain that made the report. */
  readonly version: string;
  /** When the command started, in ISO 8601 format. */
  readonly started: string;
}

export const SIGNS: Readonly<Record<Kept, string>> = {
  kept: '✓',
  broken: '✗',
  unknown: '?',
  'not tested': '○',
  'not claimed': '–',
};
/** Stands for a number or sign where the fault does not apply to the target. */
export const NO_VALUE = '·';

const LABEL_WIDTH = 15;
const TARGET_WIDTH = 5;
const CLAIMS_WIDTH = 34;
const PROBLEMS_SHOWN = 5;

/** Formats the terminal output of `splitbrain cap`, without a line break at its end. */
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
    ...headLines(report.valid, wrap(describeEffort(report), room, 3), options.colour),
    ...problemLines(report, room),
    ...labelled('Page', options.page),
  ].join('\n');
}

const LEGEND = [
  '✓ claims hold   ✗ violated   ? unknown   ○ not tested   – not claimed   · cannot happen',
  'served     share of requests that succeeded during the fault; 100% is as many as without it',
  'minority   the same for clients that a partition left with half of the nodes or fewer',
  'back       how long the slowest client was kept waiting after the fault',
];

function tableLines({ targets, phases }: CapReport, width: number): string[] {
  if (targets.length === 1) return singleTargetTable(targets[0], phases);
  const targetsPerBlock = Math.max(1, Math.floor((width - LABEL_WIDTH) / TARGET_WIDTH));
  const lines: string[] = [];
  for (let first = 0; first < targets.length; first += targetsPerBlock) {
    if (first > 0) lines.push('');
    lines.push(...sideBySide(targets.slice(first, first + targetsPerBlock), phases));
  }
  return lines;
}

function singleTargetTable({ cells }: CapTarget, phases: CapReport['phases']): string[] {
  const line = (family: string, claims: string, ...numbers: readonly string[]): string =>
    family.padEnd(LABEL_WIDTH) +
    claims.padEnd(CLAIMS_WIDTH) +
    numbers.map((text) => text.padStart(10)).join('');
  return [
    line('', 'claims', 'served', 'minority', 'majority', 'back').trimEnd(),
    ...cells.map((cell) => {
      const claims = cut(printable(describeClaims(cell)), CLAIMS_WIDTH - 1);
      if (cell.notApplicable !== undefined)
        return cut(line(familyWords(cell), describeClaims(cell)), 100).trimEnd();
      const { served, minority, majority } = cell;
      const shares = [served, minority, majority].map(percent);
      return line(familyWords(cell), claims, ...shares, formatRecovery(cell, phases));
    }),
  ];
}

/** A column for each target, and some lines for each family. */
function sideBySide(targets: readonly CapTarget[], phases: CapReport['phases']): string[] {
  const line = (label: string, formatCell: (target: CapTarget) => string): string =>
    label.padEnd(LABEL_WIDTH) + targets.map((target) => formatCell(target).padStart(TARGET_WIDTH)).join('');
  const families = targets[0].cells.map(({ family }) => family);
  return [
    ...headerLines(targets.map(({ name }) => name)),
    ...families.flatMap((family, row) => {
      const hasSides = targets.some(({ cells }) => cells[row].minority !== undefined);
      const figures = hasSides ? (['minority', 'majority'] as const) : (['served'] as const);
      return [
        line(familyWords({ family }), ({ cells }) => signFor(cells[row])),
        ...figures.map((figure) => line(`  ${figure}`, ({ cells }) => percent(cells[row][figure]))),
        line('  back', ({ cells }) => formatRecovery(cells[row], phases)),
      ];
    }),
  ];
}

function signFor({ notApplicable, verdict }: CapCell): string {
  return notApplicable === undefined ? SIGNS[verdict] : NO_VALUE;
}

/** Each name ends above its column, one line higher than the name to its left. */
function headerLines(names: readonly string[]): string[] {
  return names
    .map((name, index) => {
      const end = LABEL_WIDTH + (index + 1) * TARGET_WIDTH;
      return cut(name, end).padStart(end) + '│'.padStart(TARGET_WIDTH).repeat(names.length - 1 - index);
    })
    .reverse();
}

export function familyWords({ family }: Pick<CapCell, 'family'>): string {
  return family === 'none' ? 'no fault' : family;
}

/** `✓ 5 held, 2 not claimed`, `✗ violated: linearizable`. */
export function describeClaims({ verdict, claims, notApplicable, finding }: CapCell): string {
  if (notApplicable !== undefined) return `${NO_VALUE} ${notApplicable}`;
  const namesWith = (wanted: Kept): string[] =>
    claims.filter((claim) => claim.verdict === wanted).map(({ property }) => property);
  const sign = SIGNS[verdict];
  switch (verdict) {
    case 'broken':
      return `${sign} violated: ${namesWith('broken').join(', ') || (finding ?? '')}`;
    case 'unknown':
      return `${sign} unknown: ${namesWith('unknown').join(', ')}`;
    case 'not tested':
    case 'not claimed':
      return `${sign} ${verdict}`;
    case 'kept': {
      const rest = namesWith('not claimed').length;
      return `${sign} ${namesWith('kept').length} held${rest === 0 ? '' : `, ${rest} not claimed`}`;
    }
  }
}

export function percent(share: number | undefined): string {
  return share === undefined ? NO_VALUE : `${Math.round(100 * share)}%`;
}

/** `0.3s`, or `>5s` if some client was not served again. */
export function formatRecovery({ recoveryMs }: CapFigures, { afterMs }: CapReport['phases']): string {
  if (recoveryMs === undefined) return NO_VALUE;
  return recoveryMs === null ? `>${Math.round(afterMs / 1000)}s` : `${(recoveryMs / 1000).toFixed(1)}s`;
}

/** For example `10 targets, 21 fault types, 3 runs each, seed 7, 2m 10s`. */
export function describeEffort(report: CapReport): string {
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

const PROBLEM_LABELS = { broken: 'Broken', unknown: 'Undecided', 'not tested': 'Not tested' } as const;

export interface ProblemCell {
  readonly label: string;
  readonly target: string;
  readonly cell: CapCell;
}

/** The cells that keep the table from passing. Those with violated claims come first. */
export function listProblemCells({ targets }: CapReport): ProblemCell[] {
  const targetCells = targets.flatMap(({ name, cells }) => cells.map((cell) => ({ target: name, cell })));
  return Object.entries(PROBLEM_LABELS).flatMap(([verdict, label]) =>
    targetCells
      .filter(({ cell }) => cell.verdict === verdict)
      .map((targetCell) => ({ label, ...targetCell })),
  );
}

function problemLines(report: CapReport, room: number): string[] {
  const problems = listProblemCells(report);
  const more = problems.length - PROBLEMS_SHOWN;
  return [
    ...problems
      .slice(0, PROBLEMS_SHOWN)
      .flatMap(({ label, target, cell }) => [
        ...labelled(label, wrap(`${target}, ${familyWords(cell)}: ${cell.finding ?? ''}`, room, 2)),
        ...labelled('Repeat', cell.repeat === undefined ? [] : wrapCommand(cell.repeat, room)),
      ]),
    ...labelled('', more > 0 ? [`… and ${plural(more, 'more cell')} in the HTML report`] : []),
  ];
}
