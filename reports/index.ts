/** The registry of reports. To add one, write a file that exports a `Reporter` and add a line here. */
import type { Reporter } from '../harness/store/reporter.ts';
import { chromeTrace } from './chrome-trace.ts';
import { html } from './html/report.ts';
import { junit } from './junit.ts';
import { markdown } from './markdown.ts';

export {
  explorationLine,
  explorationSummary,
  type ExplorationReport,
  type ExplorationState,
} from './exploration.ts';
export type { FoundFailure, SearchFinding, SearchSymptom } from './findings/finding.ts';
export { writeFindingsPage } from './findings/page.ts';
export {
  capSummary,
  type CapCell,
  type CapClaim,
  type CapFigures,
  type CapReport,
  type CapRun,
  type CapTarget,
  type Kept,
} from './cap.ts';
export { capPage } from './html/cap-page.ts';
export type { TerminalOptions } from './terminal/layout.ts';
export { liveLine, type LiveState } from './terminal/live-line.ts';
export { terminalSummary } from './terminal/summary.ts';

/** The reporters, in the order in which `splitbrain list` names them. */
// One line each, so that a new reporter changes one line.
// prettier-ignore
export const reporters: readonly Reporter[] = [
  html,
  junit,
  markdown,
  chromeTrace,
];
