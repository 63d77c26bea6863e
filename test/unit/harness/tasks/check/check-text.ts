/** Checks a history that a test gives as text. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkFile, type Checked } from '../../../../../harness/tasks/check/check-file.ts';

export async function checkText(text: string, options: object = { model: 'register' }): Promise<Checked> {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-text-'));
  try {
    writeFileSync(join(directory, 'h'), text);
    return await checkFile(join(directory, 'h'), options);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export const verdict = async (text: string, options?: object) => (await checkText(text, options)).valid;
