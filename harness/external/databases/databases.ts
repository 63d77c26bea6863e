/** The table of the databases. protocols.ts has the part that the statement proxy needs. */
import type { DatabaseAddress, Wire } from '../../cluster/application.ts';
import type { DatabaseKind } from './database.ts';
import { ANY_SERVICE, MOCK } from './http/database.ts';
import { MYSQL } from './mysql/database.ts';
import { POSTGRES } from './postgres/database.ts';
import { REDIS } from './redis/database.ts';

export const DATABASES = {
  postgres: POSTGRES,
  mysql: MYSQL,
  redis: REDIS,
  http: ANY_SERVICE,
  bytes: ANY_SERVICE,
} satisfies Record<Wire, DatabaseKind>;

export function findKind({ wire, isMock }: Pick<DatabaseAddress, 'wire' | 'isMock'>): DatabaseKind {
  return isMock === true ? MOCK : DATABASES[wire];
}
