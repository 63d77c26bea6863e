/** Bugs that searches found in the correct targets. Each file is the `repro.json` of one, and must pass. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { assertMended } from '../../../harness/api/mended.ts';

const FOLDER = join(import.meta.dirname, '../../fixtures/regressions');

describe('regressions of the correct targets', () => {
  for (const file of readdirSync(FOLDER)) it(`should pass ${file}`, () => assertMended(join(FOLDER, file)));
});
