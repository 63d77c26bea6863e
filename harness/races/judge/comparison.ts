/**
 * Holds the data of a trial against each outcome that two requests may have: a serial order, one request without the
 * other if that other request was turned away, or nothing at all.
 */
import { isOk, listStatements } from '../observation/observation.ts';
import {
  type Mismatch,
  type State,
  expires,
  groupByTable,
  isEntryOrCount,
  listMismatches,
  listTables,
  nameTable,
} from '../observation/state.ts';
import { type ObservedStatement, writes } from '../observation/statement.ts';
import { isWrittenBeforeReads, listLosingStatements } from './conditions.ts';
import { type Evidence, hasSerialOutcome } from './evidence.ts';
import { Excuses, findExemption } from './exemptions.ts';

interface Outcome {
  readonly expected: State;
  /** Which requests succeed in leaving that data. */
  readonly succeeded: readonly boolean[];
  /** The positions of the requests that have no part in it. */
  readonly losers: readonly number[];
}

export interface Comparison extends Outcome {
  readonly mismatches: readonly Mismatch[];
  /** Further differences, which an exemption turns into a warning. */
  readonly warned: readonly Mismatch[];
  readonly excuses: Excuses;
}

export function compareWithOutcomes(evidence: Evidence): Comparison[] {
  const { trial, profile, found, serialStates, alone, aloneStates } = evidence;
  const candidates = listOutcomes(evidence).map((outcome) => {
    const excuses = new Excuses();
    const differences = listMismatches(found, outcome.expected).filter(
      (mismatch) => !excuses.grant(mismatch.table, 'cache', { mismatch, serialStates }),
    );
    return { outcome, excuses, differences, differingTables: new Set(differences.map(nameTable)) };
  });
  const changed = listTables(found).filter((row) => !expires(row));
  const lasting = aloneStates.flatMap(listTables).filter((row) => !expires(row));

  return candidates.map(({ outcome, excuses, differences, differingTables }) => {
    const contested = lasting.filter((row) => !differingTables.has(nameTable(row)));
    const ofLosers = outcome.losers.map((position) => listStatements(trial, position));
    const losing = outcome.losers.flatMap((position, at) =>
      listLosingStatements(ofLosers[at], alone[position].sent, contested),
    );
    const comparison = { ...outcome, excuses, mismatches: [] as Mismatch[], warned: [] as Mismatch[] };
    for (const tableMismatches of groupByTable(differences)) {
      const [place] = tableMismatches;
      const writesTable = (statement: ObservedStatement): boolean => writes(statement, place);
      const isWrittenByLoser = ofLosers.flat().some(writesTable);
      const facts = {
        trial,
        profile,
        isWrittenByLoser,
        fitsOtherOutcome: candidates.some((other) => !other.differingTables.has(nameTable(place))),
        isEntryOfLoser:
          isWrittenByLoser && !losing.some(writesTable) && tableMismatches.every(isEntryOrCount),
        precedesReads: isWrittenBeforeReads(place, trial, changed),
      };
      for (const mismatch of tableMismatches) {
        const rule = findExemption('pair', { mismatch, ...facts });
        if (rule?.verdict === 'pass') excuses.set(place.table, rule);
        else (rule === undefined ? comparison.mismatches : comparison.warned).push(mismatch);
      }
    }
    return comparison;
  });
}

function listOutcomes(evidence: Evidence): Outcome[] {
  const { trial, serialRuns, serialStates, alone, aloneStates } = evidence;
  const hasSucceeded = trial.outcomes.map(isOk);
  const outcomes = serialStates.flatMap((expected, at): Outcome[] => {
    const succeeded = serialRuns[at].outcomes.map(isOk);
    const mirrored = trial.requests[0] === trial.requests[1] ? [succeeded.toReversed()] : [];
    return [succeeded, ...mirrored].map((each) => ({ expected, succeeded: each, losers: [] }));
  });
  const isTurnedAwayByRace = (position: number): boolean => !hasSerialOutcome(evidence, position);
  if (!hasSucceeded.includes(true))
    outcomes.push({ expected: [], succeeded: [false, false], losers: [0, 1].filter(isTurnedAwayByRace) });
  for (const [position, expected] of aloneStates.entries()) {
    const loser = 1 - position;
    if (hasSucceeded[loser]) continue;
    // Two wrong passwords must count two attempts. A request that only the race has turned away need not count any.
    if (!hasSucceeded[position] && !isTurnedAwayByRace(loser)) continue;
    const succeeded = [false, false].with(position, isOk(alone[position].outcomes[0]));
    outcomes.push({ expected, succeeded, losers: [loser] });
  }
  return outcomes;
}
