/** `npm run tool -- site` builds the manual as a static site with a search. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { Project } from '../links/project.ts';
import { deadAnchors, deadLinks } from '../links/rules.ts';
import { collectFiles, readSidebar } from './pages.ts';

const { from, base } = parseArgs({
  options: { from: { type: 'string', default: '.' }, base: { type: 'string', default: '/' } },
}).values;

// The checkout may belong to a different user, as under sudo.
const listed = execFileSync(
  'git',
  ['-c', 'safe.directory=*', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'],
  { cwd: from },
);
const project = new Project({
  files: String(listed)
    .split('\0')
    .filter((file) => file && existsSync(join(from, file))),
  read: (file) => readFileSync(join(from, file)),
});

// VitePress checks neither anchors nor links to other files than pages.
const dead = [...deadLinks(project), ...deadAnchors(project)];
if (dead.length > 0) {
  process.stderr.write(`${dead.join('\n')}\nFix these links, and build the site again.\n`);
  process.exit(1);
}

// Only the site needs VitePress, so it is not among the project's packages.
execFileSync('npm', ['ci', '--prefer-offline', '--prefix', import.meta.dirname], { stdio: 'inherit' });
const { build } = await import('vitepress');

const locate = (name: string): string => JSON.stringify(join(import.meta.dirname, name));
const files = collectFiles(project)
  .set(
    '.vitepress/config.mjs',
    // A computed import leaves the file to Node.js. Vite's own compiler is too old for our tsconfig.json.
    `const { configure } = await import(String(${locate('config.ts')}));
     export default configure(${JSON.stringify(readSidebar(project))});`,
  )
  .set(
    '.vitepress/theme/index.js',
    `export { default } from 'vitepress/theme'; import ${locate('style.css')};`,
  );

const stage = realpathSync(mkdtempSync(join(tmpdir(), 'splitbrain-site-')));
try {
  symlinkSync(join(import.meta.dirname, 'node_modules'), join(stage, 'node_modules'));
  for (const [path, content] of files) {
    mkdirSync(dirname(join(stage, path)), { recursive: true });
    writeFileSync(join(stage, path), content);
  }
  const outDir = resolve(from, 'site');
  // Vite reads the tsconfig.json of the working directory, too.
  process.chdir(stage);
  await build(stage, { outDir, base });
  process.stdout.write(`The site is in ${outDir}.\n`);
} finally {
  rmSync(stage, { recursive: true });
}
