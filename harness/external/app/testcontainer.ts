/**
 * `testcontainer`: a service whose container the user builds with testcontainers. The user's copy of that package may
 * have any version, so these types name only the few public methods that are used. processes/testcontainer-node.ts
 * starts the container.
 */
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { findCallingScript, pathOf } from '../../base/stack.ts';
import type { Credentials } from '../databases/credentials.ts';
import { lookForDriverFrom } from '../databases/mysql/client.ts';
import { mysql } from '../databases/mysql/service.ts';
import { assertOptions } from '../databases/options.ts';
import { postgres } from '../databases/postgres/service.ts';
import { redis } from '../databases/redis/service.ts';
import type { Wire } from '../databases/wire.ts';
import { WIRE, only } from '../shape.ts';
import type { Service, System } from '../system.ts';

/**
 * A container of testcontainers that has not been started.
 *
 * @example
 * const builder: ContainerBuilder = new GenericContainer('memcached:1.6').withExposedPorts(11211);
 */
export interface ContainerBuilder {
  /** splitbrain adds the labels by which it removes the container. */
  withLabels(labels: Record<string, string>): unknown;
  /** splitbrain calls it once. */
  start(): Promise<{ getId(): string; stop(): Promise<unknown> }>;
}

/**
 * Options of `testcontainer`.
 *
 * @example
 * const options: TestcontainerOptions = { protocol: 'postgres', login: { password: 'secret' } };
 */
export interface TestcontainerOptions {
  /** `postgres`, `mysql` or `redis` for such a database, `http`, or `bytes` for any other service. Default: `bytes`. */
  readonly protocol?: Wire;
  /** The port inside the container that the application uses. Default: the only exposed port. */
  readonly port?: number;
  /** The login of a database in a `GenericContainer`. Modules such as `PostgreSqlContainer` tell it themselves. */
  readonly login?: Credentials;
}

/** Internal. */
export interface Testcontainer extends TestcontainerOptions {
  create(this: void): ContainerBuilder | Promise<ContainerBuilder>;
}

const TEXT = z.string();
const LOGIN = only({ user: TEXT, password: TEXT, database: TEXT, rootPassword: TEXT }).partial();
const SERVERS: Partial<Record<Wire, () => System>> = { postgres, mysql, redis };

/**
 * Defines a service of an `app` whose container you build with testcontainers. The function returns a new container,
 * without starting it. splitbrain starts the container, injects faults into it, and removes it.
 *
 * @example
 * app({
 *   uses: { db: testcontainer(() => new PostgreSqlContainer('postgres:17'), { protocol: 'postgres' }) },
 *   command: 'npm',
 *   args: ['start'],
 *   env: ({ db, port }) => ({ DATABASE_URL: db.url, PORT: port }),
 * });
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
  lookForDriverFrom(pathOf(findCallingScript(testcontainer)));
  const { protocol = 'bytes' } = options;
  const { ready } = { ...SERVERS[protocol]?.() } as Partial<Service>;
  const container = { ...options, create };
  return { kind: 'service', ports: ['db'], protocol, container, ...(ready && { ready }) };
}
