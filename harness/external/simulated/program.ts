/** What a simulated instance runs: the script of its `command`, or its `start` function as a real instance would. */
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { InstanceProgram } from '../../simulator/application/instance.ts';
import { describePlace } from '../app/app.ts';
import type { InstanceConfig } from '../app/instance-protocol.ts';
import { runInstance } from '../app/instance.ts';
import { inheritVariables, launchOf } from '../launch.ts';
import type { Placement, Role } from '../system.ts';
import { parseNodeCommand } from './command.ts';

export type TargetSource = Pick<InstanceConfig, 'targetModule' | 'variant'>;

/** Throws a UsageError if the role's command does not start Node. */
export function createInstanceProgram(
  role: Role,
  placement: Placement,
  target: TargetSource,
  isSpared: () => boolean,
): InstanceProgram {
  const { command = '', stopSignal = 'SIGTERM' } = role;
  const launch = launchOf(role, placement);
  const file = fileURLToPath(target.targetModule);
  const place = { env: { ...inheritVariables(), ...launch.env }, cwd: dirname(file) };
  if (role.start !== undefined) {
    const config = { ...target, place: describePlace(placement) };
    const main: InstanceProgram['main'] = (modules, own) =>
      runInstance(config, own, (url) => modules.import(url), isSpared);
    return { ...place, stopSignal, argv: [process.execPath, 'splitbrain'], execArgv: [], main };
  }
  const { script, args, preloads, ...rest } = parseNodeCommand([command, ...(launch.args ?? [])], place);
  const argv = [process.execPath, script, ...args];
  return { ...rest, stopSignal, argv, main: (modules) => modules.runMain(script, preloads) };
}
