/** Runs a test's code as a simulated process. */
import { SimHost } from '../../../../../harness/simulator/application/host.ts';
import { NodeFiles } from '../../../../../harness/simulator/builtins/files/node-files.ts';
import { installBuiltins } from '../../../../../harness/simulator/builtins/install.ts';
import { SimProcess } from '../../../../../harness/simulator/builtins/process.ts';
import { type EventOwner, runFor } from '../../../../../harness/simulator/guard/blame.ts';
import { World } from '../../../../../harness/simulator/world.ts';

export type Own = SimProcess;

interface Options {
  readonly seed?: string;
  readonly cwd?: string;
  readonly disk?: NodeFiles;
  /** Gives the code a host without a process. */
  readonly isHarness?: boolean;
}

interface Outcome {
  output: string;
  ending?: string;
  result?: { readonly value: unknown };
  refusal?: string | undefined;
}

/** Gives the process an hour. */
export async function runProcess(main: (own: Own) => unknown, options: Options = {}): Promise<Outcome> {
  const { seed = '1', cwd = '/', disk = new NodeFiles(), isHarness = false } = options;
  installBuiltins();
  const world = new World(seed);
  const outcome: Outcome = { output: '' };
  const culprit: EventOwner = {
    id: 'n1',
    now: 0,
    crash: (error) => own.uncaught(error),
    refuse: () => undefined,
  };
  const perform = (_: unknown, run: () => void): void => {
    runFor(culprit, run);
    world.whenSettled(() => host.handles.size > 0 || host.after(0, () => own.idle()));
  };
  const host: SimHost = new SimHost({ id: 'n1', world, perform });
  const own = new SimProcess(isHarness ? new SimHost({ id: 'other', world }) : host, {
    argv: [],
    execArgv: [],
    env: { GIVEN: 'given' },
    pid: 42,
    cwd,
    files: disk,
    write: (text) => (outcome.output += text),
    exit(ending) {
      outcome.ending = ending;
      host.end();
    },
  });
  host.after(0, () => void Promise.resolve(main(own)).then((value) => (outcome.result = { value })));
  await world.time.sleep(3_600_000);
  host.end();
  return { ...outcome, refusal: world.refusal?.message };
}

/** The result of the code. Rejects if it fails, never ends, or is refused. */
export async function onHost<T>(main: (own: Own) => T, options?: Options): Promise<Awaited<T>> {
  const { result, refusal, output } = await runProcess(main, options);
  if (result === undefined || refusal !== undefined) throw new Error(refusal ?? `no result: ${output}`);
  return result.value as Awaited<T>;
}
