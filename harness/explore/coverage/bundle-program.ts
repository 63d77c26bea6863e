/**
 * Bundles a node program into one text, to be scanned for assertions and points. The bundle has the user's files that
 * the `node` export of the program's module leads to. It leaves out splitbrain and installed packages, and never runs.
 */
import { dirname, resolve, sep } from 'node:path';
import { keepLocations } from '../../base/loading/compile.ts';
import { STOCK, isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { NODE_LIKE_OPTIONS, excludeFiles } from './bundling.ts';

/** The file name that esbuild gives to the entry code which `bundleProgram` passes as text. */
export const GENERATED_ENTRY = '<stdin>';

export async function bundleProgram(programFile: string): Promise<{ text: string; inputs: string[] }> {
  // Importing esbuild at the top would slow down the start of every command.
  const { build } = await import('esbuild');
  const directory = dirname(programFile);
  const { outputFiles, metafile } = await build({
    ...NODE_LIKE_OPTIONS,
    // The bundle never runs, so `start` need not exist. The call only makes `node` count as used.
    stdin: {
      contents: `import { node } from ${JSON.stringify(programFile)}; start(node);`,
      resolveDir: directory,
    },
    metafile: true,
    absWorkingDir: directory,
    // Nothing is written. This makes the paths in the source map relative to the program's directory.
    outfile: `${programFile}.js`,
    plugins: [excludeFiles((file) => !belongsInBundle(file, programFile)), keepLocations],
  });
  const inputs = Object.keys(metafile.inputs).filter((path) => path !== GENERATED_ENTRY);
  return { text: outputFiles[0].text, inputs: inputs.map((path) => resolve(directory, path)) };
}

/** `STOCK` is the folder of the built-in targets. Its files are part of a program only if that program is built in. */
function belongsInBundle(file: string, programFile: string): boolean {
  if (file.startsWith(STOCK)) return programFile.startsWith(STOCK);
  return file === programFile || isProgramFile(file);
}

/** Whether the file is the user's, or part of a built-in target. An installed splitbrain has those in node_modules. */
export function isProgramFile(file: string): boolean {
  const isLibrary = isSplitbrainFile(file) || file.includes(`${sep}node_modules${sep}`);
  return file.startsWith(STOCK) || !isLibrary;
}
