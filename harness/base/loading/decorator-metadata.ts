/**
 * Compiles the files that need `emitDecoratorMetadata`, as those of Nest and TypeORM do. esbuild cannot, because the
 * metadata depends on other files: an imported name may be a class, an enum or an interface. For the same reason this
 * compiles the whole project at once, and again if any of its sources has changed.
 *
 * The compiler is the project's own `tsc`, in a child process. Its command line is the same in every version, whereas
 * TypeScript 7 has another API, and nothing of it stays in the memory of a process that simulates.
 */
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Acorn from 'acorn';
import { attempt, tryReadFile } from '../attempt.ts';
import { UsageError } from '../errors.ts';
import { fromHere } from '../shell.ts';
import { isOfPackage } from '../stack.ts';
import { readCached, writeCached } from './cache.ts';
import { isDeclaredEsm } from './resolve.ts';
import type { Project } from './tsconfig.ts';

interface Compiler {
  readonly script: string;
  readonly version: string;
}

interface Build {
  /** The digest of each source that the compiler has read, by path. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The code of each file with decorators, by path. It ends with its source map. */
  readonly outputs: Readonly<Partial<Record<string, string>>>;
}

/** Whatever the project sets, there is one script and one map for each source. `null` removes a setting. */
const OUTPUT_OPTIONS = {
  noEmit: false,
  noEmitOnError: false,
  emitDeclarationOnly: false,
  emitBOM: false,
  declaration: false,
  declarationMap: false,
  declarationDir: null,
  composite: false,
  incremental: false,
  tsBuildInfoFile: null,
  outFile: null,
  rootDir: '/',
  sourceMap: true,
  inlineSourceMap: false,
  inlineSources: true,
  sourceRoot: null,
  mapRoot: null,
  // Files without decorators are compiled by esbuild, which imports such an enum like any other value.
  preserveConstEnums: true,
  skipLibCheck: true,
  // Versions before 5.5 complain about this one, and compile all the same.
  noCheck: true,
};

/** By the name in the cache. */
const builds = new Map<string, Build>();

/** Returns JavaScript with the file's imports and exports. Throws a UsageError if the project has no compiler. */
export function compileWithMetadata(file: string, text: string, project: Project): string {
  const compiler = findCompiler(file, project);
  const name = `metadata-${hash('sha1', JSON.stringify([compiler, project, OUTPUT_OPTIONS]))}`;
  let build = builds.get(name) ?? readCurrentBuild(name);
  if (build?.outputs[file] === undefined || build.inputs[file] !== hash('sha1', text)) {
    // A loaded file may be outside the project. Earlier files stay in the build, or two such files would evict each
    // other.
    const earlier = Object.keys(build?.outputs ?? {}).filter((path) => existsSync(path));
    build = runCompiler(compiler, project, file, earlier);
    writeCached(name, JSON.stringify(build));
  }
  builds.set(name, build);
  return build.outputs[file] as string;
}

function findCompiler(file: string, project: Project): Compiler {
  const manifest = attempt(() => createRequire(file).resolve('typescript/package.json'));
  if (manifest === undefined)
    throw new UsageError(
      `${fromHere(file)} has decorators, and ${fromHere(project.path)} sets emitDecoratorMetadata, which needs ` +
        "the project's own TypeScript; run npm install --save-dev typescript",
    );
  const { bin, version } = JSON.parse(readFileSync(manifest, 'utf8')) as {
    bin: Record<string, string>;
    version: string;
  };
  // Beside version 7, the command of version 6 has another name.
  return { script: resolve(dirname(manifest), Object.values(bin)[0]), version };
}

function readCurrentBuild(name: string): Build | undefined {
  const build = readCached(name, (bytes) => JSON.parse(String(bytes)) as Build);
  const isCurrent = Object.entries(build?.inputs ?? {}).every(
    ([path, digest]) => digestFile(path) === digest,
  );
  return isCurrent ? build : undefined;
}

function digestFile(path: string): string {
  return hash('sha1', tryReadFile(path));
}

function runCompiler(
  compiler: Compiler,
  project: Project,
  file: string,
  earlierFiles: readonly string[],
): Build {
  const outDir = mkdtempSync(join(tmpdir(), 'splitbrain-tsc-'));
  try {
    const config = join(outDir, 'tsconfig.json');
    const compilerOptions = { ...OUTPUT_OPTIONS, ...chooseModuleOptions(compiler), outDir };
    const { path, include, exclude } = project;
    const files = [...new Set([file, ...earlierFiles, ...project.files])];
    writeFileSync(config, JSON.stringify({ extends: path, compilerOptions, files, include, exclude }));
    const args = [compiler.script, '--project', config, '--listFiles', '--pretty', 'false'];
    // Its exit code does not matter: as everywhere else, errors in types do not keep a file from running.
    const result = spawnSync(process.execPath, args, { encoding: 'utf8', maxBuffer: Infinity });
    const output = result.error?.message ?? result.stdout + result.stderr;
    const lines = output.split(/\r?\n/);
    const listed = lines.filter((line) => line.startsWith('/') && existsSync(line));
    const outputs = Object.fromEntries(listed.map((source) => [source, readOutput(source, outDir)]));
    if (outputs[file] === undefined)
      throw new UsageError(
        `TypeScript ${compiler.version} did not compile ${fromHere(file)}; make "npx tsc -p ${fromHere(path)}" work: ` +
          lines
            .filter((line) => line !== '' && !listed.includes(line))
            .slice(0, 5)
            .join(' '),
      );
    const inputs = listed.filter((source) => !isOfPackage({ file: source }) || outputs[source] !== undefined);
    // A file that was saved while the compiler ran gets an empty digest, so that the next load compiles it again.
    const begunMs = statSync(config).ctimeMs;
    const digest = (source: string): string => (statSync(source).ctimeMs > begunMs ? '' : digestFile(source));
    return { inputs: Object.fromEntries(inputs.map((source) => [source, digest(source)])), outputs };
  } finally {
    rmSync(outDir, { recursive: true, force: true });
  }
}

/** Imports and exports stay as they are, so that a file has the same format as it would have without decorators. */
function chooseModuleOptions({ version }: Compiler): object {
  const [major, minor] = version.split('.').map(Number);
  if (major < 5) return { module: 'esnext', moduleResolution: 'node' };
  return { module: major === 5 && minor < 4 ? 'esnext' : 'preserve', moduleResolution: 'bundler' };
}

/** Undefined for a file without decorators. */
function readOutput(source: string, outDir: string): string | undefined {
  const path = join(outDir, source.replace(/\.([cm]?)tsx?$/, '.$1js'));
  const output = [path, `${path}x`].find((each) => existsSync(`${each}.map`));
  const code = output === undefined ? '' : readFileSync(output, 'utf8');
  if (!code.includes('__decorate(')) return undefined;
  const map = JSON.parse(readFileSync(`${output}.map`, 'utf8')) as object;
  const inline = Buffer.from(JSON.stringify({ ...map, sources: [pathToFileURL(source).href] }));
  const body = code.slice(0, code.lastIndexOf('//# sourceMappingURL='));
  const comment = `//# sourceMappingURL=data:application/json;base64,${inline.toString('base64')}`;
  return (isDeclaredEsm(source) ? body : hoistClasses(body)) + comment;
}

/**
 * Entities import each other, and their metadata names each other's classes. In CommonJS, a class that is not defined
 * yet reads as `undefined`. Here the files run as ES modules, where it throws unless it is a `var`.
 */
function hoistClasses(code: string): string {
  const { parse } = createRequire(import.meta.url)('acorn') as typeof Acorn;
  // acorn does not know JSX.
  const statements = attempt(() => parse(code, { ecmaVersion: 'latest', sourceType: 'module' }).body) ?? [];
  return statements.reduceRight((text, statement) => {
    const node = statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement;
    if (!node) return text;
    const before = text.slice(0, node.start);
    const declaration = text.slice(node.start, node.end);
    const after = text.slice(node.end);
    if (node.type === 'ClassDeclaration') return `${before}var ${node.id.name} = ${declaration};${after}`;
    // tsc writes a class that has a decorator of its own as `let Name = class`.
    return node.type === 'VariableDeclaration' ? before + declaration.replace(/^let/, 'var') + after : text;
  }, code);
}
