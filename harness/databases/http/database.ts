/** The services that are not databases, as the harness sees them. It can look only into its own mocks. */
import type { DatabaseKind } from '../database.ts';
import { createMockReaders } from './reader.ts';

export const ANY_SERVICE: DatabaseKind = { toUrl: (address) => `http://${address}` };

export const MOCK: DatabaseKind = {
  ...ANY_SERVICE,
  createReaders: createMockReaders,
  openLog: async (service) => (await import('./log.ts')).openMockLog(service),
};
