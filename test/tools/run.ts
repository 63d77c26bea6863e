/** `npm run tool -- <name> [arguments]` starts one of the project's own tools. Without a name, it lists them. */
import { fileURLToPath } from 'node:url';
import { EXIT } from '../../harness/base/errors.ts';
import { TOOLS } from './tools.ts';

const [node, , name = '--help', ...given] = process.argv;
const tool = TOOLS.get(name);

if (tool === undefined) {
  const list = [...TOOLS].map(([each, { summary }]) => `  ${each.padEnd(14)}${summary}\n`).join('');
  const usage = `Usage: npm run tool -- <name> [arguments]\n\n${list}`;
  if (name === '--help') process.stdout.write(usage);
  else {
    process.stderr.write(`There is no tool "${name}".\n${usage}`);
    process.exitCode = EXIT.usage;
  }
} else {
  const { folder = name, args = [] } = tool;
  const script = new URL(`${folder}/run.ts`, import.meta.url);
  // Each tool reads its arguments as if Node had started it directly.
  process.argv = [node, fileURLToPath(script), ...args, ...given];
  await import(script.href);
}
