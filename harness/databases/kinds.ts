/** The kinds of database by name. The compiler checks here that databases.ts has one for each protocol. */
import type { DatabaseKind } from './database.ts';
import * as databases from './databases.ts';
import type { Wire } from './wire.ts';

export const DATABASES = { ...databases } satisfies Record<Wire, DatabaseKind>;
