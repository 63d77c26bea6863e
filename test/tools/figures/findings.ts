/** The table that says how often a search lists as many findings as its system has bugs. */
import { RESULTS, type Row } from '../findings/subjects.ts';
import { type Tables, formatTable } from './markdown.ts';

function tabulateFindings(): string {
  const rows = RESULTS.read().filter(({ findings }) => findings.length > 0);
  const count = (label: string, searches: readonly Row[]): (string | number)[] => {
    const countWith = (isWanted: (findings: number) => boolean): number =>
      searches.filter(({ findings }) => isWanted(findings.length)).length;
    return [
      label,
      searches.length,
      countWith((findings) => findings === 1),
      countWith((findings) => findings === 2),
      countWith((findings) => findings > 2),
      searches.filter(({ isUndecided }) => isUndecided).length,
    ];
  };
  return formatTable(
    ['system', 'searches that failed', 'one finding', 'two', 'more', 'several that "may be the same bug"'],
    [
      count(
        'one bug',
        rows.filter(({ bothShow }) => bothShow === undefined),
      ),
      count(
        'two bugs that both show',
        rows.filter(({ bothShow }) => bothShow === true),
      ),
    ],
  );
}

export const FINDING_TABLES: Tables = { findings: tabulateFindings };
