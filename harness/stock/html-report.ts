/** Adds the targets' own sections to report.html. That happens here because `reports/` knows no target. */
import { htmlWith } from '../../reports/html/report.ts';
import { jobsOfRun } from '../../targets/batch/report/jobs-section.ts';

export const html = htmlWith([jobsOfRun]);
