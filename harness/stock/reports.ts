/** The entry `splitbrain/reports` of the package: the registry of reports, with the complete HTML report. */
import { reporters as registered } from '../../reports/index.ts';
import type { Reporter } from '../store/reporter.ts';
import { html } from './html-report.ts';

export * from '../../reports/index.ts';

/** The built-in report formats, in the order in which `splitbrain list` shows them. */
export const reporters: readonly Reporter[] = registered.map((reporter) =>
  reporter.name === html.name ? html : reporter,
);
