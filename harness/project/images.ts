/** Tells from the name of an image which server it has, and in which version. */
import type { Database } from './databases.ts';

export interface ServerImage {
  /** As the project has written it. */
  readonly image: string;
  readonly kind: Database;
  readonly product: string;
  /** The numbers that a compatible server begins with, such as `16` or `8.4`. Undefined for a tag such as `latest`. */
  readonly series: string | undefined;
  /** Whether it adds extensions or modules to the server. */
  readonly hasExtensions: boolean;
  /** Whether it has the users and paths of the official image, so that our services can start it. */
  readonly isStartable: boolean;
}

const MAJOR = /^\d+/;
const MINOR = /^\d+(?:\.\d+)?/;
/** Such tags begin with the version of the extension: `0.8.0-pg16`. */
const AFTER_PG = /(?<=(?:^|-)pg)\d+/;
/** By the last part of the image's name, so that mirrors and other publishers count too. */
const SERVERS = [
  { name: /^postgres(?:ql)?$/, kind: 'postgres', product: 'PostgreSQL', series: MAJOR },
  { name: /^postgis$/, kind: 'postgres', product: 'PostgreSQL', series: MAJOR, hasExtensions: true },
  {
    name: /^(?:pgvector|pgvecto-rs|timescaledb(?:-ha)?|paradedb)$/,
    kind: 'postgres',
    product: 'PostgreSQL',
    series: AFTER_PG,
    hasExtensions: true,
  },
  { name: /^(?:mysql|percona)(?:-server)?$/, kind: 'mysql', product: 'MySQL', series: MINOR },
  { name: /^mariadb$/, kind: 'mysql', product: 'MariaDB', series: MINOR },
  { name: /^redis$/, kind: 'redis', product: 'Redis', series: MAJOR },
  { name: /^redis-stack(?:-server)?$/, kind: 'redis', product: 'Redis', series: MAJOR, hasExtensions: true },
  { name: /^valkey$/, kind: 'redis', product: 'Valkey', series: MAJOR },
] as const;
const STARTABLE =
  `postgres postgis/postgis pgvector/pgvector ankane/pgvector timescale/timescaledb mysql mariadb redis
  valkey/valkey redis/redis-stack redis/redis-stack-server`.split(/\s+/);
/** The host of a registry, and the folder of official images. */
const PREFIX = /^(?:.*\/)?library\/|^[^/]*[.:][^/]*\//;

/** Undefined for the image of any other program. */
export function parseImage(image: string): ServerImage | undefined {
  const [, repository = '', tag = ''] = /^([^@\s]+?)(?::([^/@\s]*))?(?:@\S*)?$/.exec(image) ?? [];
  const server = SERVERS.find(({ name }) => name.test(repository.slice(repository.lastIndexOf('/') + 1)));
  if (server === undefined) return undefined;
  return {
    image,
    kind: server.kind,
    product: server.product,
    series: server.series.exec(tag)?.[0],
    hasExtensions: 'hasExtensions' in server,
    // A variable without a value leaves a name that Docker refuses.
    isStartable: STARTABLE.includes(repository.replace(PREFIX, '')) && !/^\/|:(?:\W|$)/.test(image),
  };
}
