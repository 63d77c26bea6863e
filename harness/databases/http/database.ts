/** The services that are not databases. The harness can look only into its own mocks (harness/external/mocks). */
import type { DatabaseKind } from '../database.ts';

export const ANY_SERVICE: DatabaseKind = { toUrl: (address) => `http://${address}` };
