/** Adds up the rounds of the track record. */
import type { Round, Search } from './round.ts';
import type { Subject } from './subjects.ts';

const withRuntime = (name: string, runtime?: string): string => (runtime ? `${name} on ${runtime}` : name);

export function describeSearch({ name, runtime }: Subject, search: Search): string {
  const { number, seconds, cpuSeconds, outcome, bug, words } = search;
  const result = `${outcome}${bug ? ` ${bug.name}` : ''} after ${seconds} s (CPU ${cpuSeconds} s)`;
  return `${withRuntime(name, runtime)}, search ${number}: ${result}: ${words}`;
}

const hasOtherFailure = ({ searches }: Round): boolean => searches.some(({ outcome }) => outcome === 'other');

/** Whether the version passed once its own published bugs were set aside. */
const hasPassed = (round: Round): boolean =>
  round.searches.at(-1)?.outcome === 'passed' && !hasOtherFailure(round);

function count(rounds: readonly Round[], counts: (round: Round) => unknown): string {
  return rounds.length === 0 ? '-' : `${rounds.filter(counts).length} of ${rounds.length}`;
}

/** A table with a row for each bug and runtime. */
export function summarize(rounds: readonly Round[]): string[][] {
  const rows = [...Map.groupBy(rounds, ({ subject }) => subject.runtime).values()].flatMap(listRows);
  return [['bug', 'found', 'seconds', 'CPU seconds', 'in search', 'other failure', 'good passed'], ...rows];
}

function listRows(rounds: readonly Round[]): string[][] {
  const bugs = new Set(rounds.flatMap(({ subject }) => [...subject.buggy, ...subject.good]));
  return [...bugs].map((bug) => {
    const buggy = rounds.filter(({ subject }) => subject.buggy.includes(bug));
    const good = rounds.filter(({ subject }) => subject.good.includes(bug));
    const find = ({ searches }: Round): Search | undefined => searches.find((search) => search.bug === bug);
    const finds = buggy.flatMap((round) => find(round) ?? []).sort((a, b) => a.seconds - b.seconds);
    const list = (field: 'seconds' | 'cpuSeconds' | 'number'): string =>
      finds.map((search) => search[field]).join(' ') || '-';
    return [
      withRuntime(bug.name, rounds[0].subject.runtime),
      count(buggy, find),
      list('seconds'),
      list('cpuSeconds'),
      list('number'),
      count(buggy, hasOtherFailure),
      count(good, hasPassed),
    ];
  });
}

/** The searches in which a good or recent version did not pass. A miss is a result, and no surprise. */
export function listSurprises(rounds: readonly Round[]): string[] {
  const mustPass = ({ buggy, good }: Subject): boolean =>
    good.length === 0 ? buggy.length === 0 : good.some(({ goodStillHas }) => goodStillHas === undefined);
  return rounds
    .filter(({ subject }) => mustPass(subject))
    .flatMap(({ subject, searches }) =>
      searches
        .filter(
          ({ outcome }, at) => outcome === 'other' || (at === searches.length - 1 && outcome !== 'passed'),
        )
        .map((search) => describeSearch(subject, search)),
    );
}
