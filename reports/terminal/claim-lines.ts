/** The lines of a test's summary about its claims, in the brief and in the detailed form. */
import type { Validity } from '../../harness/history/checker.ts';
import { judgedWords } from '../../harness/history/examined.ts';
import type { RunResults } from '../../harness/store/results.ts';
import { claimsInOrder, claimWords, cut } from '../words.ts';
import { capLines, paint, plain, wrap } from './layout.ts';

const SIGNS = { true: '✓', false: '✗', unknown: '?' } as const;
const VERDICT_WIDTH = 11;

/** A line for each tested claim, with what its checker examined. A target without claims gets one for each check. */
export function evidenceLines(
  results: RunResults,
  room: number,
  linesMax: number,
  colour: boolean,
): string[] {
  const claims =
    results.claims.length === 0
      ? results.checks.map(({ checker, valid }) => ({ property: checker, checker, valid, note: '' }))
      : claimsInOrder(results)
          .map((claim) => ({ ...claim, ...claimWords(claim) }))
          .filter(({ decides }) => decides);
  if (claims.length === 0) return ['none tested'];
  // If the run is unknown although every claim held, the reason concerns all claims, so none gets a tick.
  const isAllUnknown = results.valid === 'unknown' && claims.every(({ valid }) => valid === true);
  const withSign = (valid: Validity, words: string, most: number): string[] => {
    const shown = isAllUnknown ? 'unknown' : valid;
    const sign = paint(SIGNS[`${shown}`], shown, colour);
    return wrap(words, room - 2, most).map((line, index) => `${index === 0 ? sign : ' '} ${line}`);
  };
  const rows = claims.map(({ property, checker, valid, note }) => {
    if (valid === 'unknown') return withSign(valid, `${property}: ${note || 'unknown'}`, 2);
    const examined = results.checks.find((check) => check.checker === checker)?.examined;
    const evidence = examined ? `: checked ${judgedWords(examined)}` : '';
    return withSign(valid, `${property} ${note}`.trimEnd() + evidence, 2);
  });
  if (rows.flat().length <= linesMax) return rows.flat();
  // If space is short, only the first claim keeps its evidence, and the others share a row for each verdict and
  // its faults. The faults come first there, because the end of the row may be cut.
  const [first] = rows;
  const others = [...Map.groupBy(claims.slice(1), ({ valid, note }) => `${valid} ${note}`).values()];
  const linesEach = Math.max(1, Math.floor((linesMax - first.length) / others.length));
  return [
    ...first,
    ...others.flatMap((group) => {
      const [{ valid, note }] = group;
      const names = group.map(({ property }) => property).join('; ');
      return withSign(valid, note === '' ? names : `${note}: ${names}`, linesEach);
    }),
  ];
}

/** One line for every broken claim, even if other parts must shrink. Other deciding claims follow if there is room. */
export function claimLines(results: RunResults, room: number, linesMax: number, colour: boolean): string[] {
  // A run that was never checked lists no claims, even if its target has some.
  if (results.claims.length === 0 && results.checks.length > 0)
    return [cut('none stated, so every checker decides', room)];
  const claims = claimsInOrder(results).filter((claim) => claimWords(claim).decides);
  const broken = claims.filter(({ valid }) => valid === false).length;
  const lines = claims.map((claim) => {
    const { word, note } = claimWords(claim);
    const words = plain(note === '' ? claim.property : `${claim.property} (${note})`);
    const gap = ' '.repeat(VERDICT_WIDTH - word.length);
    return `${paint(word, claim.valid, colour)}${gap}${cut(words, room - VERDICT_WIDTH)}`;
  });
  if (lines.length === 0) return ['none tested'];
  // The broken claims come first. One more line must be left to count the others.
  return capLines(lines, Math.max(linesMax, Math.min(lines.length, broken + 1)));
}
