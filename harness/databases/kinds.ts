/** The kinds of database by name. The compiler checks here that databases.ts has one for each protocol. */
import type { DatabaseAddress } from '../cluster/application.ts';
import type { DatabaseKind } from './database.ts';
import * as databases from './databases.ts';
import { MOCK } from './http/database.ts';
import type { Wire } from './wire.ts';

export const DATABASES = { ...databases } satisfies Record<Wire, DatabaseKind>;

export function findKind({ wire, isMock }: Pick<DatabaseAddress, 'wire' | 'isMock'>): DatabaseKind {
  return isMock === true ? MOCK : DATABASES[wire as Wire];
}
