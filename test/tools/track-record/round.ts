/**
 * One round of searches on a version. A search stops at its first failure, but a server may have several bugs. So that
 * failure is set aside as known, and the search resumes at the run that failed, with the time that it had left then.
 */
import type { Bug } from './bugs.ts';
import type { Exploration, Request } from './explore.ts';
import type { Subject } from './subjects.ts';

/** The names of some failures quote an error, so new ones might never run out. */
const SEARCHES_MAX = 10;

export interface Search {
  /** Its place in the round, from 1. */
  readonly number: number;
  readonly seconds: number;
  /** The CPU time of the round so far. */
  readonly cpuSeconds: number;
  /** `found`: a failure that shows a published bug of the version. `other`: any other failure. */
  readonly outcome: 'found' | 'other' | 'passed' | 'unknown';
  readonly bug?: Bug;
  readonly words: string;
}

export interface Round {
  readonly subject: Subject;
  readonly searches: readonly Search[];
}

function classify(
  { has }: Subject,
  { failure, passed, words }: Exploration,
): Pick<Search, 'outcome' | 'bug' | 'words'> {
  if (failure === undefined) return { outcome: passed ? 'passed' : 'unknown', words };
  const bug = has.find(({ symptom, fits }) => symptom.test(words) && fits?.(failure) !== false);
  const faults = [...new Set(failure.faults.map(({ family }) => family))].join(', ') || 'no fault';
  return { outcome: bug ? 'found' : 'other', bug, words: `${words} (${faults}; ${failure.directory})` };
}

export async function* searchRound(
  subject: Subject,
  budgetMs: number,
  explore: (request: Request) => Promise<Exploration>,
): AsyncGenerator<Search> {
  const { param, program, has, buggy, good } = subject;
  let sought = buggy;
  let cpuMs = 0;
  let request: Request = { param, budgetMs, known: [] };
  while (request.known.length < SEARCHES_MAX) {
    const exploration = await explore(request);
    const { failure, words, tookMs } = exploration;
    const leftMs = request.budgetMs - tookMs;
    const result = classify(subject, exploration);
    cpuMs += exploration.cpuMs;
    const [seconds, cpuSeconds] = [budgetMs - leftMs, cpuMs].map((ms) => Math.round(ms / 100) / 10);
    yield { ...result, number: request.known.length + 1, seconds, cpuSeconds };
    sought = sought.filter((bug) => bug !== result.bug);
    // A resumed search may lack the evidence of the runs that it has skipped.
    if (result.outcome === 'unknown' && request.firstSeed !== undefined && good.length > 0) {
      request = { param, budgetMs, known: request.known };
      continue;
    }
    const mustStillPass = good.length > 0 && has.length > 0;
    if (failure === undefined || program === undefined || request.known.includes(failure.name)) return;
    if (sought.length === 0 && !mustStillPass) return;
    // Setting aside a look-alike would hide the bug too. So the search only skips that run.
    request =
      leftMs > 0 && sought.some(({ symptom }) => symptom.test(words))
        ? { ...request, budgetMs: leftMs, firstSeed: failure.seed + 1 }
        : {
            param,
            budgetMs: leftMs + failure.tookMs,
            firstSeed: failure.seed,
            known: [...request.known, failure.name],
          };
  }
}
