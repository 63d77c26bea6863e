/** Finds out how the harness reads a service of an application: as a database, or as one of its own HTTP mocks. */
import type { DatabaseAddress } from '../cluster/application.ts';
import type { DatabaseKind } from '../databases/database.ts';
import { DATABASES } from '../databases/kinds.ts';
import type { Wire } from '../databases/wire.ts';
import { createMockReaders } from './mocks/reader.ts';

const MOCK: DatabaseKind = {
  ...DATABASES.http,
  createReaders: createMockReaders,
  openLog: async (service) => (await import('./mocks/log.ts')).openMockLog(service),
};

export function findKind({ wire, isMock }: Pick<DatabaseAddress, 'wire' | 'isMock'>): DatabaseKind {
  return isMock === true ? MOCK : DATABASES[wire as Wire];
}
