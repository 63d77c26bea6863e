/**
 * The checker of invariants sees only the history, so it can only guess which operations have broken an invariant. This
 * file replaces that guess with the writes that the database statements show (run/checks/evidence/culprits.ts).
 */
import { isAbsolute } from 'node:path';
import { SCRIPT } from '../../base/loading/compile.ts';
import { fromHere } from '../../base/shell.ts';
import type { Problem } from '../../history/checker.ts';
import {
  INVARIANTS,
  type InvariantOutcome,
  SUSPECTS_ARE_GUESSED,
  backgroundEntries,
} from '../../history/external/background.ts';
import { wasBroken } from '../../history/external/statement.ts';
import { type Call, callsAt } from '../../history/operation.ts';
import { placeAt, withoutPasswords } from '../../platform/read-place.ts';
import { LATE_WORK_NS, type AttributedStatement } from '../../run/checks/evidence/attribute.ts';
import type { Culprits } from '../../run/checks/evidence/describe-culprits.ts';
import { findCulprits } from '../../run/checks/evidence/culprits.ts';
import { tabulateCalls } from '../../run/checks/evidence/table.ts';
import { type Access, listAccesses } from '../../run/checks/evidence/accesses.ts';
import {
  type RunStatements,
  isSentBy,
  chooseBackgroundStatements,
} from '../../run/checks/evidence/related-statements.ts';

/** The writes that are blamed for a violated invariant, with the data in which they were found. */
interface InvariantEvidence {
  readonly culprits: Culprits;
  readonly statements: readonly AttributedStatement[];
  /** What those statements did to the tables that the invariant reads. */
  readonly accesses: readonly Access[];
}

/** Undefined unless the problem is a violated invariant, and the statements show who wrote the offending row. */
function findInvariantEvidence({ kind, window }: Problem, run: RunStatements): InvariantEvidence | undefined {
  // The kind of such a problem is the invariant's name.
  const tablesRead = run.violated.find(({ name }) => name === kind)?.reads;
  const outcome = backgroundEntries<InvariantOutcome>(run.history, INVARIANTS).find(
    ({ value }) => value.name === kind,
  );
  if (tablesRead === undefined || outcome === undefined || window === undefined) return undefined;
  const offendingRow = outcome.value.broken?.rows[0];
  const [, violatedNs] = window;
  // The problem's `window` goes from when the invariant last held to when the violation was seen. The row belongs to
  // this problem only if it was seen at that moment.
  if (offendingRow === undefined || violatedNs !== outcome.time) return undefined;
  const statements = run.statements.filter(({ time }) => time <= violatedNs + LATE_WORK_NS);
  const accesses = listAccesses(statements, run.history, tablesRead);
  const culprits = findCulprits(accesses, offendingRow, window);
  return culprits && { culprits, statements, accesses };
}

/** Returns undefined if the problem is not a violated invariant, or if the statements show no culprit. */
export function withCulprits(problem: Problem, run: RunStatements): Problem | undefined {
  const evidence = findInvariantEvidence(problem, run);
  if (evidence === undefined) return undefined;
  const { writes, decisive, explanation, remark } = evidence.culprits;

  const writerOperations = writes.flatMap(({ statement }) => statement.operation ?? []);
  // If no write could be assigned to an operation, the checker's guess is still the best that there is.
  const keepsGuess = writerOperations.length === 0 && writes.some(({ statement }) => statement.isGuess);
  const operations = keepsGuess ? (problem.operations ?? []) : [...new Set(writerOperations)];
  const calls = callsAt(operations, run.history);
  const hasBackgroundWriter = writes.some(({ sender }) => sender.call === undefined);
  const background = hasBackgroundWriter ? chooseBackgroundStatements(problem, [], run) : [];

  // The system under test has named this file, and reports get published. So only a script below the working directory
  // is quoted.
  const { line } = decisive.statement;
  const mayQuoteLine = line !== undefined && SCRIPT.test(line.file) && !isAbsolute(fromHere(line.file));
  return {
    ...problem,
    // `SUSPECTS_ARE_GUESSED` is the sentence in which the checker has admitted its guess.
    explanation: problem.explanation.replace(SUSPECTS_ARE_GUESSED, (guessSentence) =>
      keepsGuess ? `${explanation} ${guessSentence}` : explanation,
    ),
    ...(remark !== '' && { remark }),
    operations: calls.map(({ invoke }) => invoke.index),
    statements: tabulateCulprits(evidence, calls, new Set(background)),
    ...(mayQuoteLine && { place: withoutPasswords(placeAt(line)) }),
  };
}

/** Which statements stay in a table of culprits that is too long. A higher number is more important. */
const IMPORTANCE = {
  blamedWrite: 4,
  brokenByFault: 3,
  usesInvariantTable: 2,
  inBlamedTransaction: 1,
  other: 0,
};

/** Builds a table of the blamed transactions, all statements of `calls`, and the `background` statements. */
function tabulateCulprits(
  { culprits, statements, accesses }: InvariantEvidence,
  calls: readonly Call[],
  background: ReadonlySet<AttributedStatement>,
): NonNullable<Problem['statements']> {
  const blamedWrites = new Set(culprits.writes.map(({ statement }) => statement));
  const inBlamedTransactions = new Set(culprits.writes.flatMap(({ transaction }) => transaction));
  const usingInvariantTables = new Set(accesses.map(({ statement }) => statement));
  const relevant = statements.filter(
    (statement) =>
      inBlamedTransactions.has(statement) || background.has(statement) || isSentBy(calls, statement),
  );
  return tabulateCalls(calls, relevant, (statement) => {
    if (blamedWrites.has(statement)) return IMPORTANCE.blamedWrite;
    if (wasBroken(statement)) return IMPORTANCE.brokenByFault;
    if (usingInvariantTables.has(statement)) return IMPORTANCE.usesInvariantTable;
    return inBlamedTransactions.has(statement) ? IMPORTANCE.inBlamedTransaction : IMPORTANCE.other;
  });
}
