/** What a simulated instance runs: the script of its `command`, or its `start` function as a real instance would. */
import fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { InstanceProgram } from '../../simulator/application/instance.ts';
import { type TargetSource, describeInstance, findBase, loadsTarget } from '../app/instance-program.ts';
import { runInstance } from '../app/instance.ts';
import { SDK_OUTPUT } from '../assertions/file.ts';
import { type Launch, inheritVariables, launchOf } from '../launch.ts';
import type { PlacedRole } from '../roles.ts';
import type { Placement, Role } from '../system.ts';
import { parseNodeCommand } from './command.ts';

const CONFIG = '/splitbrain/config';

/** Each node has a disk of its own, so all can have the same paths. `data` fixes the path, as in a container. */
export function findDirectories({ data = '/splitbrain/data' }: Role): Pick<Placement, 'data' | 'config'> {
  return { data: resolve('/', data), config: CONFIG };
}

/** Throws a UsageError if the role's command does not start Node. */
export function createInstanceProgram(
  { name, spec: role }: PlacedRole<Role>,
  placement: Placement,
  target: TargetSource,
  isSpared: () => boolean,
): InstanceProgram {
  const { command = '', stopSignal = 'SIGTERM' } = role;
  const launch = launchOf(role, placement);
  // The simulated disk would lose assertions in a power failure.
  const env = { ...inheritVariables(), ...launch.env, [SDK_OUTPUT]: '/dev/stderr' };
  const place = { env, cwd: findBase(target) };
  if (loadsTarget(role)) {
    const config = describeInstance(target, name, placement);
    const main = withFiles(launch, (modules, instanceProcess) =>
      runInstance(config, instanceProcess, (url) => modules.import(url), isSpared),
    );
    return { ...place, stopSignal, argv: [process.execPath, 'splitbrain'], execArgv: [], main };
  }
  const { script, argv1, args, preloads, requires, compiler, ...rest } = parseNodeCommand(
    [command, ...(launch.args ?? [])],
    place,
  );
  const argv = [process.execPath, argv1, ...args];
  return {
    ...rest,
    stopSignal,
    argv,
    main: withFiles(launch, (modules) => modules.runMain(script, preloads, { requires, compiler })),
  };
}

/** The first start writes the files. It runs on the instance's host, where `fs` reaches only the simulated disk. */
function withFiles({ files }: Launch, main: InstanceProgram['main']): InstanceProgram['main'] {
  let isFirst = true;
  return (...args) => {
    if (isFirst) {
      fs.mkdirSync(CONFIG, { recursive: true });
      for (const [path, content] of Object.entries(files)) {
        fs.mkdirSync(dirname(resolve(CONFIG, path)), { recursive: true });
        fs.writeFileSync(resolve(CONFIG, path), content);
      }
    }
    isFirst = false;
    return main(...args);
  };
}
