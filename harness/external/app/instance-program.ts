/**
 * Turns a function of an application, such as `start`, into a command. Its process loads the user's files and packages
 * where they are, so a container gets them as read-only mounts at the same paths. A bundle would miss what drivers load
 * by computed names, and its stack traces would not lead to the libraries' sources.
 */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { hostAndPort } from '../../cluster/access.ts';
import type { Placement, Role, Roles, Service } from '../system.ts';
import { CONFIG_VARIABLE, CONTROL_PORT, type InstanceConfig } from './instance-protocol.ts';
import { describePlace } from './place.ts';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './instance-main'));
/** A container keeps its files when it restarts. Without a cache, each restart would take three times as long. */
const CONTAINER_CACHE = '/tmp/splitbrain-compile-cache';

export type TargetSource = Pick<InstanceConfig, 'targetModule' | 'variant'>;

/** The directory at which the target's relative paths start. */
export function findBase({ targetModule }: TargetSource): string {
  return dirname(fileURLToPath(targetModule));
}

export function loadsTarget({ start, main }: Role): boolean {
  return (start ?? main) !== undefined;
}

export function describeInstance(target: TargetSource, role: string, node: Placement): InstanceConfig {
  const control = CONTROL_PORT in node.listen && { controlPort: hostAndPort(node.listen[CONTROL_PORT]).port };
  return { ...target, role, place: describePlace(node), ...control };
}

export function withInstancePrograms(
  system: Service | Roles,
  target: TargetSource,
  runtime: 'process' | 'docker',
  platform = process.platform,
): Service | Roles {
  if (!('roles' in system)) return system;
  const withProgram = (role: Role, name: string): Role => {
    if (!loadsTarget(role)) return role;
    const { env = {} } = role;
    const cache = runtime === 'process' ? process.env['NODE_COMPILE_CACHE'] : CONTAINER_CACHE;
    return {
      ...role,
      ...(runtime === 'process'
        ? { command: process.execPath }
        : inContainer(role, name, target.targetModule, platform)),
      args: [MAIN],
      env: (node) => ({
        ...defined({ NODE_COMPILE_CACHE: cache }),
        ...(typeof env === 'function' ? env(node) : env),
        [CONFIG_VARIABLE]: JSON.stringify(describeInstance(target, name, node)),
      }),
    };
  };
  const roles = Object.entries(system.roles).map(([name, role]) => [name, withProgram(role, name)] as const);
  return { roles: Object.fromEntries(roles) };
}

function inContainer(role: Role, name: string, targetModule: string, platform: string): Partial<Role> {
  const { image = { debian: [] }, volumes, start } = role;
  if (platform !== 'linux')
    throw new UsageError(
      `${start === undefined ? name : 'system.start'}: a container cannot load this machine's packages, which were ` +
        `installed for ${platform}; use --runtime process, or replace the function by an image`,
    );
  const all = [fileURLToPath(targetModule), MAIN].flatMap((file) =>
    listProjects(dirname(realpathSync(file))),
  );
  const outermost = all.filter((path) => !all.some((other) => path.startsWith(`${other}/`)));
  return {
    image,
    command: 'node',
    volumes: { ...Object.fromEntries(outermost.map((path) => [path, path])), ...volumes },
  };
}

/** The directories from which a module in this one can import: itself, and the packages and workspaces around it. */
function listProjects(start: string): string[] {
  const found = [start];
  for (let directory = start; directory !== dirname(directory); directory = dirname(directory)) {
    const packages = join(directory, 'node_modules');
    if (existsSync(join(directory, 'package.json'))) found.push(directory);
    if (existsSync(packages)) found.push(packages, realpathSync(packages));
  }
  return found;
}
