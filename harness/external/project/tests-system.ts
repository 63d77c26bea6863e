/**
 * The system for tests that run the application inside their own process: the services and the migration, without
 * instances and workers. The tests are a role that is never started, so that they get proxies and variables.
 */
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { MIGRATION, describeShellCommand } from '../app/app.ts';
import { INSTANCE_PORT } from '../app/instance-protocol.ts';
import { describePlace, describeService } from '../app/place.ts';
import type { Placement, Role, System } from '../system.ts';
import { pointVariables, readDatabases } from './project.ts';

type Variables = Readonly<Record<string, string | number>>;

/**
 * @param directory of the target's file
 * @param migrate a shell command in place of the target's migration
 */
export function adaptToTests(system: System, directory: string, migrate: string | undefined): System {
  const roles = system.kind === 'roles' ? Object.entries(system.roles) : [];
  const application = roles.find(([, { runs }]) => runs === 'instance' || runs === 'tests');
  if (application === undefined)
    throw new UsageError('--tests: only an app(…) can run inside tests; use --record for this system');
  const [name, own] = application;
  const services = roles.filter(([, { protocol }]) => protocol !== undefined);
  const found = readDatabases(directory);

  function listVariables({ env }: Role, node: Placement): Variables {
    const addresses = describePlace(node).roles;
    const firsts = services
      .toReversed()
      .map(
        ([service, { protocol }]) =>
          [String(protocol), describeService(addresses[service], protocol)] as const,
      );
    return {
      ...pointVariables(found, Object.fromEntries(firsts)),
      ...(typeof env === 'function' ? env(node) : env),
    };
  }

  const after = services.map(([service]) => service);
  const shared = { ports: [INSTANCE_PORT], after, ...defined({ files: own.files }) };
  const declared = roles.find(([, { runs }]) => runs === 'once')?.[1];
  const migration: Role | undefined =
    migrate === undefined
      ? declared && { ...declared, env: (node) => listVariables(declared, node) }
      : {
          ...shared,
          ...describeShellCommand(migrate),
          env: (node) => ({ ...(process.env as Variables), ...listVariables(own, node) }),
          runs: 'once',
        };
  const tests: Role = {
    ...shared,
    command: 'sh',
    env: (node) => listVariables(own, node),
    after: migration === undefined ? after : [...after, MIGRATION],
    clients: true,
    runs: 'tests',
  };
  return {
    kind: 'roles',
    roles: { ...Object.fromEntries(services), ...(migration && { [MIGRATION]: migration }), [name]: tests },
  };
}
