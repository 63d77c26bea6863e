/** The shop of docs/tutorial-app.md, as `init` writes it and as the tutorial fixes it. */
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain } from './cli.ts';
import { follow, sectionsOf } from './page-steps.ts';

export const SHOP = './shop.target.ts';

export async function createShop(cwd: string, packages = join(ROOT, 'node_modules')): Promise<void> {
  const { code, stderr } = await splitbrain(['init', '--template', 'app'], { cwd });
  assert.equal(code, 0, stderr);
  mkdirSync(join(cwd, 'node_modules'));
  for (const name of ['pg', 'fast-check']) symlinkSync(join(packages, name), join(cwd, 'node_modules', name));
}

export function fixShop(cwd: string): Promise<void> {
  const edits = sectionsOf('docs/tutorial-app.md')
    .flat()
    .filter(({ kind }) => kind === 'edit');
  return follow(edits, cwd, assert.fail);
}
