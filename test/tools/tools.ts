/** The tools that `npm run tool` starts. Each is the file run.ts in its folder. */

interface Tool {
  readonly summary: string;
  /** Default: the tool's name. */
  readonly folder?: string;
  readonly args?: readonly string[];
}

export const TOOLS: ReadonlyMap<string, Tool> = new Map([
  ['bench', { summary: 'measures speed and memory use; `npm run bench` is short for it' }],
  ['coverage', { summary: 'shows the lines of each primitive that a search does not reach' }],
  ['crashes', { summary: 'kills splitbrain at random moments, and checks that the next start cleans up' }],
  ['determinism', { summary: 'checks that a seed gives the same simulated run in different processes' }],
  ['external', { summary: 'tests real servers and applications with known verdicts; takes hours' }],
  ['figures', { summary: "writes the manual's tables from the result files" }],
  ['findings', { summary: 'counts the findings that a search lists for one bug, and for two' }],
  ['fuzz', { summary: 'compares the checkers with brute force, or damages history files' }],
  ['mutants', { summary: 'measures how many deliberate bugs a search finds' }],
  ['pictures', { summary: "takes the manual's screenshots" }],
  ['planted-bugs', { summary: 'plants bugs in splitbrain, and names the tier of tests that catches each' }],
  [
    'real-search',
    { summary: 'measures how many bugs a search finds in containers', folder: 'mutants/yardstick/real' },
  ],
  ['reference', { summary: "writes the manual's reference from the help texts and the exports" }],
  ['regressions', { summary: "renews the project's own regressions against their bugs" }],
  ['scenarios', { summary: 'prints what 200 seeds give, to compare two checkouts' }],
  [
    'schedulers',
    { summary: 'tests suites on Kubernetes and in pipelines', folder: 'groups', args: ['schedulers'] },
  ],
  ['site', { summary: 'builds the manual as a static site' }],
  ['track-record', { summary: 'searches for published bugs in servers and libraries' }],
]);
