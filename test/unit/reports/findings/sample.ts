/** The report of a search with any number of findings. */
import type { ExplorationReport, SearchFinding } from '../../../../reports/index.ts';

export function createFinding(number: number, store = 'store'): SearchFinding {
  const directory = `${store}/shop/20260101T000000Z-${number}`;
  const name = `invariants: violated invariant [rule ${number}]`;
  const symptom = {
    name,
    failure: name,
    runs: number,
    needs: ['kill', 'statements:reply'].slice(0, number % 3),
    isProved: number % 2 === 1,
    afterMs: 1500 * number,
    example: {
      kind: 'invariants',
      summary: 'An invariant was violated.',
      sentence: `Order ${number} was paid twice, although ${'every order has at most one payment, '.repeat(5)}always.`,
      place: {
        file: 'src/pay.ts',
        line: 12,
        source: { firstLine: 11, lines: ['if (!paid)', '  pay();', ''] },
      },
      seed: String(number),
      after: number,
      directory,
      report: `${directory}/report.html`,
      repro: `${directory}/repro.json`,
      command: `npx splitbrain replay ${directory}/repro.json`,
      shrunk: {
        operations: 2,
        faults: 1,
        broken: ['n2 killed'],
        nodes: 2,
        tried: 9,
        tookMs: 900,
        finished: true,
      },
    },
  };
  return { ...symptom, symptoms: [symptom], mayBeOneWith: [] };
}

/** The first finding has the symptoms of the others too. */
export function joinFindings(first: SearchFinding, ...others: SearchFinding[]): SearchFinding {
  return {
    ...first,
    symptoms: [first, ...others.map((other) => ({ ...other, evidence: 'repro' as const }))],
  };
}

export function createReport(findings: readonly SearchFinding[]): ExplorationReport {
  return {
    valid: false,
    targetName: 'shop',
    jobs: 2,
    seeds: { first: 1, last: 500 },
    runs: 500,
    operations: 12_345,
    simulatedMs: 4_000_000,
    elapsedMs: 120_000,
    behaviours: 81,
    failures: { invariants: 100 },
    known: { 'progress: stalled': 3 },
    unknown: 1,
    thin: 0,
    harnessFailures: 0,
    interrupted: false,
    unknownReasons: ['The check ran out of time.'],
    notJudged: [{ runs: 1, seeds: ['9'], reason: 'The check ran out of time.' }],
    untested: [],
    neverJudged: [],
    found: findings.flatMap(({ example }) => example ?? []),
    findings,
    findingsPage: 'store/findings/20260101T000000Z-abcdef.html',
  };
}
