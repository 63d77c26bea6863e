/** Every report begins here, so that all show a run in the same way. */
import type { RunRecord } from '../harness/store/reporter.ts';
import { withoutSecrets } from '../harness/store/secrets.ts';
import { withSystemKeys } from './system-keys.ts';

export function toShownRecord(record: RunRecord): RunRecord {
  return withSystemKeys(withoutSecrets(record));
}
