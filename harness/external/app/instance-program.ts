/**
 * Turns the `start` function of an application into a command. The instance loads the user's files and packages where
 * they are, so a container gets them as read-only mounts at the same paths. A bundle would miss what drivers load by
 * computed names, and its stack traces would not lead to the libraries' sources.
 */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { mapRoles } from '../roles.ts';
import type { Role, Roles, Service } from '../system.ts';
import { describePlace } from './app.ts';
import { CONFIG_VARIABLE, type InstanceConfig } from './instance-protocol.ts';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './instance-main'));
/** A container keeps its files when it restarts. Without a cache, each restart would take three times as long. */
const CONTAINER_CACHE = '/tmp/splitbrain-compile-cache';

export function withInstancePrograms(
  system: Service | Roles,
  target: Pick<InstanceConfig, 'targetModule' | 'variant'>,
  runtime: 'process' | 'docker',
): Service | Roles {
  return mapRoles(system, (role): Role => {
    if (role.start === undefined) return role;
    const { env = {} } = role;
    const cache = runtime === 'process' ? process.env['NODE_COMPILE_CACHE'] : CONTAINER_CACHE;
    return {
      ...role,
      ...(runtime === 'process' ? { command: process.execPath } : inContainer(role, target.targetModule)),
      args: [MAIN],
      env: (node) => ({
        ...defined({ NODE_COMPILE_CACHE: cache }),
        ...(typeof env === 'function' ? env(node) : env),
        [CONFIG_VARIABLE]: JSON.stringify({ ...target, place: describePlace(node) } satisfies InstanceConfig),
      }),
    };
  });
}

function inContainer({ image = { debian: [] }, volumes }: Role, targetModule: string): Partial<Role> {
  if (process.platform !== 'linux')
    throw new UsageError(
      "system.start: a container cannot load this machine's packages, which were installed for " +
        `${process.platform}; install the databases and use --runtime process, or replace start by an image`,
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
