/**
 * report.html: a single file that needs only a browser. Words and tables are static HTML. A script (page/) draws the
 * pictures from a compressed payload; both are inside the file.
 *
 * The page's security policy allows exactly this script and this style, by hash, and no connections. So the page works
 * offline, and text from a target can never run as code.
 */
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import type { Reporter, RunRecord } from '../../harness/run/reporter.ts';
import { decisionsIn } from '../decisions.ts';
import { jobsIn } from '../jobs.ts';
import { verdictWords } from '../words.ts';
import { decisionsSection } from './decisions-section.ts';
import { framedPage } from './frame.ts';
import { blameIn, jobsSection } from './jobs-section.ts';
import { logsSection, timelineSection } from './live-sections.ts';
import { markup, trusted } from './markup.ts';
import { PAYLOAD_ID } from './page/data.ts';
import { encodePayload, logLines } from './payload.ts';
import { problemsSection } from './problems.ts';
import {
  checksSection,
  claimsSection,
  faultsSection,
  guide,
  planSection,
  testedSection,
  verdictBanner,
} from './sections.ts';
import { traceSection } from './trace-section.ts';
import { tracePart } from './trace-part.ts';

export const html: Reporter = {
  name: 'html',
  file: 'report.html',
  render: (record) => renderPage(record, (script ??= bundleScript())),
};

/** The page's script. It is bundled once per process, when the first page needs it. */
let script: string | undefined;

const SECTIONS: readonly (readonly [id: string, title: string])[] = [
  ['tested', 'What was tested'],
  ['claims', 'Claims'],
  ['problems', 'What failed'],
  ['jobs', 'Jobs'],
  ['checks', 'Checks'],
  ['timeline', 'Timeline'],
  ['charts', 'Latency and throughput'],
  ['decisions', 'How commands were decided'],
  ['messages', 'Messages'],
  ['faults', 'Faults'],
  ['logs', 'Logs'],
  ['plan', 'Run it again'],
];

function renderPage(record: RunRecord, code: string): string {
  const { plan, results } = record;
  const { lines, omitted } = logLines(record);
  const trace = tracePart(record);
  const decisions = decisionsIn(record.logs);
  const jobs = jobsIn(record.logs);
  const missing = new Set([
    ...(jobs.length === 0 ? ['jobs'] : []),
    ...(trace === undefined ? ['messages'] : []),
    ...(decisions === undefined ? ['decisions'] : []),
  ]);
  const sections = SECTIONS.filter(([id]) => !missing.has(id));
  const links = sections.map(([id, title]) => markup`<li><a href="#${id}">${title}</a></li>`);
  const main = markup`
  <section aria-label="Guide">${guide()}</section>
  <div class="columns">${testedSection(record)}${claimsSection(record)}</div>
  ${problemsSection(record)}
  ${jobs.length === 0 ? '' : jobsSection(jobs, blameIn(record))}
  ${checksSection(record)}
  ${timelineSection(record)}
  ${decisions === undefined ? '' : decisionsSection(decisions, record)}
  ${trace === undefined ? '' : traceSection(trace)}
  ${faultsSection(record)}
  ${logsSection(lines.length, omitted)}
  ${planSection(record)}`;
  const payload = trusted(encodePayload(record, lines, trace));
  return framedPage({
    title: `${verdictWords(results.valid).word}: ${plan.targetName}, ${plan.workload}, seed ${plan.seed}`,
    about: `run ${plan.runId}`,
    controls: markup`<button type="button" id="theme">Dark colours</button>`,
    banner: markup`${verdictBanner(record)}<nav aria-label="On this page"><ul>${links}</ul></nav>`,
    main,
    footer: `Made by splitbrain ${plan.versions.splitbrain} from the files in the run's directory. Works offline.`,
    script: {
      code,
      data: markup`<script type="application/octet-stream" id="${PAYLOAD_ID}">${payload}</script>`,
    },
  });
}

/**
 * The sources in page/ are .ts files in a checkout and .js files in the published package, like this module.
 *
 * Uses `buildSync`, because `build` works in a child process that esbuild keeps. Ctrl-C in a terminal ends that
 * process too, and an interrupted run still has to write its reports.
 */
function bundleScript(): string {
  const here = fileURLToPath(import.meta.url);
  const result = buildSync({
    entryPoints: [fileURLToPath(new URL(`./page/main${extname(here)}`, import.meta.url))],
    bundle: true,
    write: false,
    minify: true,
    format: 'iife',
    platform: 'browser',
    target: 'es2022',
    legalComments: 'none',
    logLevel: 'silent',
    // Ignore the project's tsconfig.json: its settings are not for a browser.
    tsconfigRaw: {},
  });
  return result.outputFiles.map(({ text }) => text).join('');
}
