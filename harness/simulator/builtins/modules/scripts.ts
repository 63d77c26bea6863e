/**
 * Compiles each file once in a process, into a function that every host calls anew. Node.js never frees a module, and
 * has `vm.SourceTextModule` only under a flag. Nothing here refers to a host.
 */
import { readFileSync } from 'node:fs';
import Module from 'node:module';
import { dirname, extname, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { compileFunction } from 'node:vm';
import { attempt } from '../../../base/attempt.ts';
import { messageOf } from '../../../base/errors.ts';
import { type Compiler, compileLike } from '../../../base/loading/commonjs.ts';
import { compileAsModule } from '../../../base/loading/compile.ts';
import { isSplitbrainFile } from '../../../base/loading/entry-points.ts';
import { recordLoadedFile } from '../../../base/loading/loaded-files.ts';
import { compileUserModule, isUserFile, setCompiledSource } from '../../../base/loading/loader.ts';
import { withParam } from '../../../base/loading/parameters.ts';
import { isDeclaredEsm } from '../../../base/loading/resolve.ts';
import { isOfPackage } from '../../../base/stack.ts';
import { readOutline } from './outlines.ts';
import { type Property, findAssignedProperties } from './patches.ts';
import { codedError, isFile, outsideHost } from './resolve.ts';
import { IMPORT, type Imported, LINK, type Outline, applyEdits } from './rewrite.ts';
import { readWritten } from './written.ts';

export type Script =
  | EsScript
  | CommonJsScript
  | { readonly format: 'json'; readonly text: string }
  | { readonly format: 'shared'; readonly exports: unknown }
  | { readonly format: 'addon' };

export interface CommonJsScript {
  readonly format: 'commonjs';
  readonly assigned: readonly Property[];
  /** As in `EsScript`, for `import()`. */
  readonly unwrapsDefault?: boolean;
  readonly run: (...values: unknown[]) => unknown;
}

/** The globals that every module gets as variables, because each host has its own. */
export const OWN_GLOBALS = ['globalThis', 'global', 'process', 'console', 'Reflect'];
const NODE_VARIABLES = ['exports', 'require', 'module', '__filename', '__dirname'];
const COMMONJS_VARIABLES = [...NODE_VARIABLES, IMPORT, ...OWN_GLOBALS];

/** Ends each script. V8 drops a variable that no closure uses, and a debugger's console would then lack it. */
const KEEP_GLOBALS = `\n;()=>[${OWN_GLOBALS.join()}]`;

/** Distinguishes the URL of a user's ES module from the harness's own copy, whose offsets differ. */
const SIMULATED = '?simulated';

/** Finds `import(` outside lines that are comments, where JSDoc imports types. */
const MAY_IMPORT = /^(?![ \t]*(?:\/\/|\/?\*(?!.*\*\/.*import))).*\bimport\s*\(/m;

/** By compiler and parameters, and then by file. */
const scripts = new Map<string, Map<string, Script>>();
/** The scripts of users' ES modules, by the URL of the harness's copy. */
const simulatedCopies = new Map<string, { readonly isUsed: boolean }>();
const generated = new Map<string, CommonJsScript>();
/** Whether the files of a package's directory that have one extension are ES modules. */
const isEsmByDirectory = new Map<string, boolean>();
/** Node.js keeps a source map for as long as its module lives. */
const sourceMapHolders: Module[] = [];

/** `param` has the values for `parameters()`, and `compiler` is that of the program's command, if it has one. */
export function loadScript(file: string, param: string | undefined, compiler?: Compiler): Script {
  // Parameters and the compiler do not apply to packages, so all programs share one script of each of their files.
  const ownParam = param === undefined || isOfPackage({ file }) ? undefined : param;
  const ownCompiler = compiler !== undefined && isUserFile(file) ? compiler : undefined;
  const cache = scripts.getOrInsertComputed(`${ownCompiler}\0${ownParam}`, () => new Map<string, Script>());
  const isRealFile = cache.has(file) || outsideHost(() => isFile(file));
  const text = isRealFile ? undefined : readWritten(file);
  if (text === undefined)
    return cache.getOrInsertComputed(file, () => outsideHost(() => readScript(file, ownParam, ownCompiler)));
  // The node has written this file itself, and other nodes may have different texts at the same path.
  return cache.getOrInsertComputed(`${file}\0${text}`, () => outsideHost(() => compileWritten(text, file)));
}

function compileWritten(given: string, file: string): Script {
  const text = hideBomAndShebang(given);
  if (file.endsWith('.json')) return { format: 'json', text };
  const script = /\.m[jt]s$/.test(file) ? undefined : attempt(() => compileCommonJs(text, file));
  return script ?? new EsScript(compileAsModule(file, text), pathToFileURL(file).href, { isCompiled: true });
}

/** Turns a byte order mark or a shebang into something of the same length that may begin a function. */
function hideBomAndShebang(text: string): string {
  return text.replace(/^\uFEFF/, ' ').replace(/^#!/, '//');
}

/** Whether this is the harness's own copy of a module that hosts run too. */
export function hasSimulatedTwin(url: string): boolean {
  return simulatedCopies.get(url)?.isUsed === true;
}

/** For code that a program passes to `module._compile`. */
export function compileGenerated(text: string, file: string): CommonJsScript {
  return generated.getOrInsertComputed(`${file}\0${text}`, () =>
    outsideHost(() => compileCommonJs(text, file)),
  );
}

function readScript(file: string, param: string | undefined, compiler: Compiler | undefined): Script {
  if (!isFile(file)) throw codedError('ERR_MODULE_NOT_FOUND', `Cannot find module '${file}'`);
  // splitbrain's own modules are shared with the harness, so that `instanceof` works. So is fast-check, which only
  // workloads use, and which would slow down each start.
  if (isSplitbrainFile(file) || file.includes(`${sep}node_modules${sep}fast-check${sep}`))
    return { format: 'shared', exports: Module.createRequire(import.meta.url)(file) };
  recordLoadedFile(file);
  if (file.endsWith('.node')) return { format: 'addon' };
  const url = pathToFileURL(file).href;
  const commandScript = compiler && compileForCommand(compiler, file, url);
  if (commandScript !== undefined) return commandScript;
  const compiled = compileUserModule(url);
  const text = hideBomAndShebang(compiled?.source ?? readFileSync(file, 'utf8'));
  if (file.endsWith('.json')) return { format: 'json', text };
  if (compiled?.format === 'module') return createUserScript(text, url, param);
  const mayBeModule = compiled === undefined && !file.endsWith('.cjs');
  // The loader recognises a user's ES module by a line that begins with `import` or `export`. Any other ES module has
  // not been compiled yet.
  const asModule = (): EsScript =>
    isUserFile(file)
      ? createUserScript(compileAsModule(file, text), url, param)
      : new EsScript(text, url, { isCompiled: false });
  if (mayBeModule && isKnownAsEsm(file)) return asModule();
  // `parameters()` reads the values from the name of its caller. Libraries that look at their caller expect a path.
  const name = param !== undefined && /\bparameters\b/.test(text) ? withParam(url, param) : file;
  if (compiled !== undefined) registerSource(name === file ? url : name, text);
  try {
    return compileCommonJs(text, name);
  } catch (error) {
    // As in Node.js, a file that does not parse as CommonJS may be an ES module.
    const script = mayBeModule ? attempt(asModule) : undefined;
    if (script === undefined) throw error;
    return script;
  }
}

function isKnownAsEsm(file: string): boolean {
  if (!isOfPackage({ file })) return isDeclaredEsm(file);
  return isEsmByDirectory.getOrInsertComputed(`${dirname(file)}\0${extname(file)}`, () =>
    isDeclaredEsm(file),
  );
}

function createUserScript(compiled: string, url: string, param: string | undefined): EsScript {
  const script = new EsScript(compiled, withParam(url + SIMULATED, param), { isCompiled: true });
  simulatedCopies.set(url, script).set(withParam(url, param), script);
  return script;
}

function compileForCommand(compiler: Compiler, file: string, url: string): CommonJsScript | undefined {
  const source = compileLike(compiler, file);
  if (source === undefined) return undefined;
  const text = hideBomAndShebang(source);
  const name = `${url}${SIMULATED}-${compiler}`;
  registerSource(name, text);
  simulatedCopies.set(url, { isUsed: true });
  return { ...compileCommonJs(text, name), unwrapsDefault: true };
}

function compileCommonJs(text: string, filename: string): CommonJsScript {
  // The first test only saves the time of the slower second one.
  const mayImport = /\bimport\s*\(/.test(text) && MAY_IMPORT.test(text);
  const body = mayImport ? applyEdits(text, readOutline(text, filename, 'commonjs').edits) : text;
  const compile = (variables: string[]): CommonJsScript['run'] => {
    try {
      return compileFunction(body + KEEP_GLOBALS, variables, { filename }) as CommonJsScript['run'];
    } catch (error) {
      // `const process = …` cannot shadow a parameter, and an outer function would move all offsets.
      const redeclared = /^Identifier '(\w+)' has already been declared/.exec(messageOf(error))?.[1] ?? '';
      if (!OWN_GLOBALS.includes(redeclared) || !variables.includes(redeclared)) throw error;
      return compile(variables.with(variables.indexOf(redeclared), LINK + redeclared));
    }
  };
  return { format: 'commonjs', assigned: findAssignedProperties(text), run: compile(COMMONJS_VARIABLES) };
}

/** What the function of an ES module gets from its host. */
export interface Link {
  /** `import()`, and then the values of `OWN_GLOBALS`. */
  readonly globals: readonly unknown[];
  /** The imports that cannot change any more, at their places in the outline. */
  readonly fixed: readonly unknown[];
  /** Has a getter for each other import. */
  readonly live: object;
  readonly meta: object;
  /** Takes a reader for each exported variable. If it returns a promise, the module pauses before its first line. */
  begin(readers: readonly (() => unknown)[]): Promise<void> | undefined;
}

type Linker = (link: Link) => () => Generator | Promise<void>;

export class EsScript {
  readonly format = 'module';
  readonly file: string;
  readonly outline: Outline;
  readonly assigned: readonly Property[];
  readonly exports: ReadonlyMap<string, Imported | number>;
  /** As in tsc and esbuild, only a CommonJS project unwraps the default export of a compiled ES module. */
  readonly unwrapsDefault: boolean;
  readonly #body: string;
  readonly #options: { readonly filename: string; readonly columnOffset: number };
  readonly #linkers = new Map<string, Linker>();

  constructor(text: string, url: string, { isCompiled }: { readonly isCompiled: boolean }) {
    this.file = fileURLToPath(url);
    this.outline = readOutline(text, this.file, 'module');
    this.assigned = findAssignedProperties(text);
    this.exports = new Map(this.outline.exports);
    this.unwrapsDefault = isCompiled && !isDeclaredEsm(this.file);
    this.#body = applyEdits(text, this.outline.edits);
    const { length } = this.#writePrologue([]);
    // The prologue shifts the columns of the first line. That line of compiled code is not the user's.
    this.#options = { filename: url, columnOffset: isCompiled ? 0 : -length };
    if (isCompiled) registerSource(url, ' '.repeat(length) + text);
  }

  get isUsed(): boolean {
    return this.#linkers.size > 0;
  }

  /** Returns the module's top level. */
  link(link: Link): ReturnType<Linker> {
    const live = Object.getOwnPropertyNames(link.live);
    const compile = (): Linker => {
      const code = `${this.#writePrologue(live)}${this.#body}${KEEP_GLOBALS}}}}`;
      return compileFunction(code, [LINK], this.#options) as Linker;
    };
    return this.#linkers.getOrInsertComputed(live.join(), () => outsideHost(compile))(link);
  }

  /**
   * The code in front of the module's first line. It declares the host's globals and the final imports, and returns the
   * top level as a function. The other imports are looked up through `with`, which is slow. Unused parts are blanked
   * out, so the length never changes, and neither do the columns of stack traces.
   */
  #writePrologue(live: readonly string[]): string {
    const { imports, variables, hasAwait } = this.outline;
    const blankIf = (isBlank: boolean, code: string): string => (isBlank ? ' '.repeat(code.length) : code);
    const declare = (names: string[]): string =>
      names.map((name) => blankIf(live.includes(name), name)).join();
    const begin = `${LINK}.begin([${variables.map(({ name }) => `()=>${name}`).join()}])`;
    return (
      `${blankIf(live.length === 0, `with(${LINK}.live)`)}{let[${declare([IMPORT, ...OWN_GLOBALS])}]=${LINK}.globals;` +
      `{const[${declare(imports.map(([name]) => name))}]=${LINK}.fixed;` +
      `return ${hasAwait ? 'async function' : 'function*'}(){'use strict';` +
      `{const ${LINK}pause=${begin};if(${LINK}pause)${hasAwait ? 'await' : 'yield'} ${LINK}pause}`
    );
  }
}

/** Node.js reads source maps only from its own modules, so an empty module of the same name carries the map. */
function registerSource(url: string, source: string): void {
  setCompiledSource(url, source);
  Module.setSourceMapsSupport(true, Module.getSourceMapsSupport());
  const holder = new Module(url) as Module & { _compile(text: string, name: string, format: string): void };
  const comment = source.slice(source.lastIndexOf('//# sourceMappingURL='));
  // V8 reports it under another name, or coverage would take it for a run of the whole file.
  holder._compile(`//# sourceURL=splitbrain:source-map\n${comment}`, url, 'commonjs');
  sourceMapHolders.push(holder);
}
