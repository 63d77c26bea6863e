/** Part of package.test.ts. The build leaves out files, and must leave out none that a user can reach. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/e2e/cli.ts';

const HOME = 'node_modules/splitbrain';

export function describeContents(project: string, run): void {
  const home = join(project, HOME);
  const list = (pattern, cwd = home) => globSync(pattern, { cwd }).sort();

  describe('in its files', () => {
    it('should have exactly the types that its exports and built-in targets need', async () => {
      const { exports } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
      const names = Object.keys(exports).filter((name) => name !== './package.json');
      const targets = list('dist/targets/**/*.js').filter((file) =>
        /^export default /m.test(readFileSync(join(home, file), 'utf8')),
      );
      assert.ok(targets.includes('dist/targets/dynamo-kv/strict.js'));
      const imports = [
        ...names.map((name) => join('splitbrain', name)),
        ...targets.map((file) => `./${HOME}/${file}`),
      ];
      writeFileSync(
        join(project, 'everything.ts'),
        imports.map((path) => `void import('${path}');`).join('\n'),
      );
      // With skipLibCheck, a missing file would silently turn its types into `any`.
      const { code, stdout } = await run(project, [
        process.execPath,
        join(ROOT, 'node_modules/typescript-7/bin/tsc'),
        ...'everything.ts --ignoreConfig --strict --noEmit --module nodenext --listFiles --types node'.split(
          ' ',
        ),
        ...['--typeRoots', join(ROOT, 'node_modules/@types')],
      ]);
      assert.equal(code, 0, stdout.replaceAll(/^\/.*\n/gm, ''));
      const used = stdout.match(/(?<=node_modules\/splitbrain\/)dist\/.*\.d\.ts$/gm);
      assert.deepEqual(list('dist/**/*.d.ts'), used.sort());
    });

    it('should have every module at its path, and the sources that the debugger shows', () => {
      const built = list('{harness,targets,checkers,nemesis,reports}/**/*.ts', ROOT)
        .filter((file) => !/^targets\/(examples|external)\/|node_modules|\.d\.ts$/.test(file))
        .map((file) => `dist/${file.replace(/ts$/, 'js')}`);
      const wanted = [...built, ...list('targets/**/*.ts', ROOT), 'SECURITY.md'];
      assert.deepEqual(
        wanted.filter((file) => !existsSync(join(home, file))),
        [],
      );
    });

    it('should have neither tests nor the site', () => {
      assert.deepEqual(list('{docs,site,test}'), ['docs']);
    });

    it('should replay the repro of an earlier release @full', async () => {
      cpSync(
        join(ROOT, 'test/fixtures/stored/repros/raft.volatile-vote.json'),
        join(project, 'old/repro.json'),
      );
      const launcher = join(home, 'harness/cli/splitbrain.js');
      const { code, stdout, stderr } = await run(project, [
        process.execPath,
        launcher,
        'replay',
        'old/repro.json',
      ]);
      assert.equal(code, 1, stdout + stderr);
      assert.match(stdout, /FAIL/);
    });
  });
}
