/**
 * The weak isolation levels on histories in Plume's text, as whole commands. If the variable AWDIT has the path of that
 * checker's binary, it checks the same files, and our goals follow from its time and memory.
 */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatCount } from '../../../../harness/base/words.ts';
import { serialPlume } from '../../../unit/checkers/isolation/serial-plume.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { writePieces } from './check-file.ts';
import { packagedCommand, runInTurns, type CommandRun } from './commands.ts';

const KEYS = 10_000;
const GOAL_MIB = 4096;
/** Ten times the transactions may take this many times as long. */
const GROWTH = 12;
/** The levels, each with the most that we may take of AWDIT's time and memory. */
const LEVELS = { 'read-committed': 2, 'read-atomic': 2, causal: 1 };

interface Case {
  readonly transactions: number;
  readonly sessions: number;
  readonly rounds: number;
  readonly bySession?: true;
  /** Ten times the case before it. AWDIT is left out, because it would need up to 100 GB. */
  readonly isTenfold?: true;
  /** Ends with a transaction that sees another one, and then reads a value which that one replaced. */
  readonly isBroken?: true;
}

const CASES: readonly Case[] = [
  { transactions: 100_000, sessions: 50, rounds: 3, bySession: true },
  { transactions: 100_000, sessions: 50, rounds: 3, isBroken: true },
  { transactions: 100_000, sessions: 50, rounds: 5 },
  { transactions: 1_000_000, sessions: 50, rounds: 1, isTenfold: true },
  { transactions: 500_000, sessions: 100, rounds: 1 },
  { transactions: 5_000_000, sessions: 100, rounds: 1, isTenfold: true },
];

function fracturedRead(txn: number): string {
  const steps = [`w(1,${txn},0,${txn})`, `w(1,${txn + 1},0,${txn + 1})`, `w(2,${txn},0,${txn + 1})`];
  return [...steps, `r(2,${txn},1,${txn + 2})`, `r(1,${txn},1,${txn + 2})`, ''].join('\n');
}

function measurementOf(each: Case, level: string, ours: CommandRun, goalMiB: number): Measurement {
  const { transactions, sessions, bySession, isBroken } = each;
  const how = bySession === true ? ' in turn' : isBroken === true ? ', invalid' : '';
  const { ms, peakMiB, code } = ours;
  return {
    name: `${level}, ${formatCount(transactions)}, ${sessions} sessions${how}`,
    operations: transactions,
    ms,
    peakMiB,
    ...(peakMiB > goalMiB && { wrong: `more than ${goalMiB.toFixed(0)} MiB` }),
    ...(code !== (isBroken === true ? 1 : 0) && { wrong: `exit code ${String(code)}` }),
  };
}

/** `before` has the time of each level in the case before, and gets those of this case. */
function* measureLevels(each: Case, path: string, before: Map<string, number>): Generator<Measurement> {
  const awdit = each.isTenfold === true ? undefined : process.env['AWDIT'];
  for (const [level, factor] of Object.entries(LEVELS)) {
    const commands = [[...packagedCommand(), 'check', path, '--consistency', level]];
    if (awdit !== undefined) commands.push([awdit, 'check', '-i', level, path]);
    const [ours, theirs] = runInTurns(commands, each.rounds);
    const tenthMs = each.isTenfold === true ? before.get(level) : undefined;
    before.set(level, ours.ms);
    const measured = measurementOf(
      each,
      level,
      ours,
      awdit === undefined ? GOAL_MIB : factor * theirs.peakMiB,
    );
    if (tenthMs !== undefined) {
      yield {
        ...measured,
        goalMs: GROWTH * tenthMs,
        outcome: `${(ours.ms / tenthMs).toFixed(1)} times as long`,
      };
    } else if (awdit === undefined) yield measured;
    else {
      const agrees = theirs.stdout.includes(each.isBroken === true ? 'Inconsistent.' : 'Consistent.');
      const outcome = `AWDIT ${theirs.ms.toFixed(0)} ms and ${theirs.peakMiB.toFixed(0)} MiB`;
      yield {
        ...measured,
        goalMs: factor * theirs.ms,
        outcome,
        ...(!agrees && { wrong: 'AWDIT gave no such verdict' }),
      };
    }
  }
}

export const weakIsolation: Benchmark = {
  name: 'isolation-weak',
  async *run(): AsyncGenerator<Measurement> {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-bench-'));
    const path = join(directory, 'history.txt');
    const before = new Map<string, number>();
    try {
      for (const each of CASES) {
        await writePieces(path, (take) => {
          for (const lines of serialPlume({ ...each, keys: KEYS })) take(lines);
        });
        if (each.isBroken === true) appendFileSync(path, fracturedRead(each.transactions));
        yield* measureLevels(each, path, before);
      }
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
};
