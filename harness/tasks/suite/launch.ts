/**
 * Makes one run in a process of its own, by the command that a user would type. A real run needs an event loop for
 * itself, or its clients and probes would time out on the work of other runs.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { EXIT } from '../../base/errors.ts';
import { locateInPackage } from '../../base/version.ts';
import type { AssertionsReached } from '../../explore/coverage/tally.ts';
import type { RunResults, TestPlan } from '../../store/results.ts';
import { suiteRunEnvironment } from '../common/suite-run.ts';

export const LAUNCHER = fileURLToPath(locateInPackage('harness/cli/splitbrain.js'));

const STDERR_CHARACTERS_MAX = 2000;
/** Begins the line that `--json` prints. A target may print lines of its own. */
const RESULT_PREFIX = '{"directory":';

export interface Launched {
  /** Absent if the command ended without a verdict. */
  readonly run?: {
    readonly directory: string;
    readonly plan: TestPlan;
    readonly results: RunResults;
    readonly asserted?: AssertionsReached;
  };
  readonly code: number | null;
  /** The command's error message, if it has no verdict. */
  readonly error: string;
}

export interface LaunchOptions {
  readonly store: string;
  readonly known?: TestPlan['known'] | undefined;
  /** Interrupts the command, which then removes its cluster. */
  readonly signal: AbortSignal;
  readonly cwd?: string;
  readonly launcher?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** Never rejects. */
export async function launch(words: readonly string[], options: LaunchOptions): Promise<Launched> {
  const { store, signal, cwd, env, launcher = LAUNCHER } = options;
  const child = spawn(process.execPath, [launcher, ...words, '--json', `--out=${store}`], {
    cwd,
    // A suite shrinks within a budget of its own. The launcher of a base may be too old for the option.
    env: { ...process.env, ...env, ...suiteRunEnvironment(options.known), SPLITBRAIN_NO_SHRINK: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const interrupt = (): void => void child.kill('SIGINT');
  signal.addEventListener('abort', interrupt);
  let output = '';
  let errors = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  child.stderr
    .setEncoding('utf8')
    .on('data', (text: string) => (errors = (errors + text).slice(-STDERR_CHARACTERS_MAX)));
  try {
    const [code, killedBy] = (await once(child, 'close')) as [number | null, string | null];
    const resultStart = output.lastIndexOf(RESULT_PREFIX);
    const messageStart = errors.lastIndexOf('splitbrain: ');
    const exitDescription = `the process of the run exited with ${killedBy ?? `exit code ${String(code)}`}`;
    const error =
      messageStart < 0
        ? `${exitDescription} ${errors}`.trim()
        : errors.slice(messageStart).replace('splitbrain: ', '').trim();
    // A run that a user's `process.exit()` has cut short is printed too, but only the error explains it.
    if (resultStart < 0 || code === EXIT.usage) return { code, error };
    return {
      code,
      error,
      run: JSON.parse(output.slice(resultStart).split('\n')[0]) as NonNullable<Launched['run']>,
    };
  } catch (error) {
    return { code: EXIT.harness, error: `the process of the run gave no result: ${String(error)}` };
  } finally {
    signal.removeEventListener('abort', interrupt);
  }
}
