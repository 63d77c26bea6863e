/** The CPU time of short commands of the package, beside that of the release 5d2d113. The two take turns. */
import { join } from 'node:path';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { type Benchmark, type Measurement, medianOf } from '../benchmark.ts';
import { packagedCommand, runCommand } from '../checkers/commands.ts';
import { unpackRelease } from '../simulator/version.ts';

const RELEASE = '5d2d113';
/** After one that fills the caches. */
const ROUNDS = 7;
/** The largest share of the release's time. */
const GOAL = 0.6;
const TEST = 'test raft --runtime sim --time-limit 1s --seed 1'.split(' ');

function compare(name: string, commands: readonly (readonly string[])[], goal?: number): Measurement {
  const [, ...rounds] = Array.from({ length: 1 + ROUNDS }, () =>
    commands.map((command) => runCommand(command)),
  );
  const [releaseMs, ms] = commands.map((_, at) => medianOf(rounds.map((round) => round[at].cpuMs)));
  const failed = rounds.flat().find(({ code }) => code !== 0);
  return {
    name,
    operations: 1,
    ms,
    goalMs: goal && goal * releaseMs,
    outcome: `${(ms / releaseMs).toFixed(2)} of ${RELEASE}`,
    wrong: failed && `exit code ${failed.code}`,
  };
}

export const startCpu: Benchmark = {
  name: 'start-cpu',
  async *run() {
    const scratch = temporaryDirectory();
    try {
      const launchers = [packagedCommand(unpackRelease(RELEASE, scratch.path)), packagedCommand()];
      const both = (...words: string[]): string[][] => launchers.map((launcher) => [...launcher, ...words]);
      const test = [...TEST, '--out', join(scratch.path, 'store')];
      yield compare('--help', both('--help'), GOAL);
      yield compare('test raft, simulated for 1 s', both(...test), GOAL);
      // Some seeds have no fault in their first second, and so no verdict.
      yield compare('four such runs without faults', both(...test, '--runs', '4', '--nemesis', 'none'));
    } finally {
      scratch.remove();
    }
  },
};
