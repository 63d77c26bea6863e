/** `testcontainer`: a service whose container the user builds. processes/testcontainer-node.ts runs it. */
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { findCallingScript, pathOf } from '../../base/stack.ts';
import { only } from '../../base/strict-object.ts';
import { addDriverRoot } from '../../databases/driver-roots.ts';
import { DATABASES } from '../../databases/kinds.ts';
import { assertOptions } from '../../databases/options.ts';
import { WIRE } from '../shape.ts';
import type { Service, System } from '../system.ts';
import type { ContainerBuilder, TestcontainerOptions } from './start-testcontainer.ts';

const TEXT = z.string();
const LOGIN = only({ user: TEXT, password: TEXT, database: TEXT, rootPassword: TEXT }).partial();

/**
 * Defines a service of an `app` whose container you build with testcontainers. The function returns a new container,
 * without starting it. splitbrain starts the container, injects faults into it, and removes it.
 *
 * @example
 * import { GenericContainer } from 'testcontainers';
 * const cache = testcontainer(() => new GenericContainer('redis:7').withExposedPorts(6379), { protocol: 'redis' });
 * const system = app({ uses: { cache }, image: 'shop', env: ({ cache }) => ({ REDIS_URL: cache.url }) });
 */
export function testcontainer(
  create: () => ContainerBuilder | Promise<ContainerBuilder>,
  options: TestcontainerOptions = {},
): System<'db'> {
  if (typeof create !== 'function')
    throw new UsageError(
      'testcontainer: expected a function, because each run needs a new container; ' +
        'write testcontainer(() => new GenericContainer(…)), without .start()',
    );
  assertOptions('testcontainer', { protocol: WIRE, port: z.int().positive(), login: LOGIN }, options);
  addDriverRoot(pathOf(findCallingScript(testcontainer)));
  const { protocol = 'bytes' } = options;
  const { ready } = { ...DATABASES[protocol].project?.createServer() } as Partial<Service>;
  const container = { ...options, create };
  return { kind: 'service', ports: ['db'], protocol, container, ...(ready && { ready }) };
}
