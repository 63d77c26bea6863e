/**
 * The modules of one start of a node. Like a real process, it shares no variable of a module or package with other
 * nodes, and loses them all when it dies. Only splitbrain's own modules are shared.
 *
 * Loading takes no simulated time and no event. Files are found and compiled synchronously outside the host, so the
 * first run of a process is the same as every later one.
 */
import { isBuiltin } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { messageOf } from '../../../base/errors.ts';
import type { Compiler } from '../../../base/loading/commonjs.ts';
import { type Exports, unwrapCommonJs } from '../../../base/loading/loader.ts';
import { readParam } from '../../../base/loading/parameters.ts';
import type { Host } from '../../guard/host.ts';
import { isNodeProgram } from '../replace.ts';
import { CommonJs, type CommonJsModule } from './commonjs.ts';
import { EsModule, ForeignModule, type Importable } from './es-module.ts';
import { isolateGlobals } from './globals.ts';
import { type Key, createOverlay } from './overlay.ts';
import { type Patches, getPatches, watchMembers } from './patches.ts';
import { codedError, outsideHost, resolveImport, resolveRequire } from './resolve.ts';
import { IMPORT } from './rewrite.ts';
import { type EsScript, OWN_GLOBALS, compileGenerated, loadScript } from './scripts.ts';

/** `fs.promises` is the same object as `node:fs/promises`. */
const SUBMODULES = new Set<Key>(['promises', 'posix', 'types']);
/** Each start of a node would otherwise parse thousands of URLs. */
const pathsByUrl = new Map<string, string>();

interface MainOptions {
  /** The arguments of `--require`. */
  readonly requires?: readonly string[];
  readonly compiler?: Compiler | undefined;
}

export class ModuleRegistry {
  readonly #host: Host;
  readonly #process: NodeJS.Process;
  readonly #globals: readonly unknown[];
  readonly #commonJs: CommonJs;
  readonly #patches: Patches;
  readonly #builtins = new Map<string, unknown>();
  readonly #overlays = new Map<object, object>();
  readonly #modulesByUrl = new Map<string, Importable>();
  /** Second views of foreign modules, for importers that unwrap a default export (`EsScript.unwrapsDefault`). */
  readonly #unwrappedByUrl = new Map<string, Importable>();
  #entryFile = import.meta.filename;
  #mainFile: string | undefined;
  #param: string | undefined;
  #compiler: Compiler | undefined;

  /** The given `process` gets this registry's `getBuiltinModule` and `mainModule`. */
  constructor(host: Host, globals: { readonly process?: NodeJS.Process; readonly console?: Console } = {}) {
    this.#host = host;
    this.#patches = getPatches(host);
    this.#commonJs = new CommonJs({
      host,
      getBuiltin: this.#getBuiltin.bind(this),
      run: this.#runCommonJs.bind(this),
    });
    const getBuiltinModule = (name: string): unknown =>
      isBuiltin(name) ? this.#getBuiltin(name) : undefined;
    this.#process = Object.defineProperties(globals.process ?? createProcessOverlay(), {
      getBuiltinModule: { configurable: true, writable: true, value: getBuiltinModule },
      mainModule: { configurable: true, get: () => this.#commonJs.main },
    });
    const overrides = { process: this.#process, console: globals.console ?? createOverlay(console) };
    for (const [name, value] of Object.entries({ ...overrides, module: this.#commonJs.Module }))
      this.#builtins.set(name, value);
    const global = isolateGlobals(host, {
      ...overrides,
      [IMPORT]: (name: unknown) => this.#createImport(this.#entryFile)(name),
    });
    this.#globals = OWN_GLOBALS.map((name): unknown => Reflect.get(global, name));
  }

  async import(url: string): Promise<Exports> {
    return this.load(url);
  }

  /** Like `import`, but the result is a promise only if a module has a top-level await. */
  load(url: string): Exports | Promise<Exports> {
    this.#entryFile = fileURLToPath(url);
    this.#param = readParam(url);
    const module = this.#getModule(resolveImport(this.#entryFile, this.#entryFile));
    const finish = (): Exports => unwrapCommonJs(module.namespace);
    return module.evaluate()?.then(finish) ?? finish();
  }

  /** Runs the file as `node` does. The preloads are the arguments of `--import`. */
  async runMain(
    file: string,
    preloads: readonly string[],
    { requires = [], compiler }: MainOptions = {},
  ): Promise<void> {
    this.#compiler = compiler;
    const directory = this.#process.cwd();
    const importer = join(directory, '[command]');
    this.#mainFile = this.#entryFile = resolveRequire(resolve(directory, file), importer);
    const { Module } = this.#commonJs;
    for (const preload of requires) Module._load(preload, new Module(importer));
    for (const preload of preloads) await this.#createImport(importer)(preload);
    await this.#getModule(pathToFileURL(this.#mainFile).href).evaluate();
  }

  #createImport(importer: string, unwrapsDefault = false): (specifier: unknown) => Promise<Exports> {
    return async (specifier) => {
      // As in Node.js, the rest of the importer's top level runs before the imported module.
      await Promise.resolve();
      const module = this.#getModule(resolveImport(String(specifier), importer), unwrapsDefault);
      await module.evaluate();
      return module.namespace;
    };
  }

  #getModule(url: string, unwrapsDefault = false): Importable {
    const module = this.#modulesByUrl.getOrInsertComputed(url, () => this.#createModule(url, false));
    if (!unwrapsDefault || module instanceof EsModule) return module;
    return this.#unwrappedByUrl.getOrInsertComputed(url, () => this.#createModule(url, true));
  }

  #createModule(url: string, unwrapsDefault: boolean): Importable {
    if (isBuiltin(url)) return new ForeignModule(() => this.#getBuiltin(url), false);
    if (url.startsWith('node:'))
      throw codedError('ERR_UNKNOWN_BUILTIN_MODULE', `No such built-in module: ${url}`);
    if (!url.startsWith('file:'))
      throw codedError('ERR_UNSUPPORTED_ESM_URL_SCHEME', `The simulator imports only files, and not ${url}`);
    const file = pathsByUrl.getOrInsertComputed(url, () => fileURLToPath(url));
    const script = loadScript(file, this.#param, this.#compiler);
    if (script.format === 'module') return this.#createEsModule(url, script);
    if (script.format === 'shared') return new ForeignModule(() => script.exports, true);
    const isMain = file === this.#mainFile;
    // As in Node.js, `module.parent` is null for the main module, and undefined for one that an ES module imports.
    const parent = isMain ? null : undefined;
    return new ForeignModule(() => this.#commonJs.Module._load(file, parent, isMain), unwrapsDefault);
  }

  #createEsModule(url: string, script: EsScript): EsModule {
    const { file, unwrapsDefault } = script;
    this.#patches.expect(script.assigned);
    const meta = {
      dirname: dirname(file),
      filename: file,
      main: file === this.#mainFile,
      resolve: (specifier: string) => resolveImport(specifier, file),
      url,
    };
    return new EsModule(script, {
      meta,
      globals: [this.#createImport(file, unwrapsDefault), ...this.#globals],
      find: (specifier) => this.#getModule(resolveImport(specifier, file), unwrapsDefault),
    });
  }

  #runCommonJs(module: CommonJsModule, file: string, text?: string): void {
    const script =
      text === undefined ? loadScript(file, this.#param, this.#compiler) : compileGenerated(text, file);
    if (script.format === 'commonjs') {
      this.#patches.expect(script.assigned);
      const { exports } = module;
      const require = this.#commonJs.createRequire(module);
      const dynamicImport = this.#createImport(file, script.unwrapsDefault);
      script.run.call(exports, exports, require, module, file, module.path, dynamicImport, ...this.#globals);
    } else if (script.format === 'addon') this.#process.dlopen(module, file);
    else if (script.format === 'json') module.exports = parseJson(script.text, file);
    else if (script.format === 'shared') module.exports = script.exports;
    else module.exports = this.#requireEsModule(file);
  }

  #requireEsModule(file: string): unknown {
    const module = this.#getModule(pathToFileURL(file).href);
    if (module instanceof EsModule && module.isAsync())
      throw codedError(
        'ERR_REQUIRE_ASYNC_MODULE',
        `${file} needs a top-level await; use import() and not require()`,
      );
    void module.evaluate();
    const { namespace } = module;
    if ('module.exports' in namespace) return namespace['module.exports'];
    if (!('default' in namespace)) return namespace;
    // As in Node.js, this marker lets code that was compiled to CommonJS find the default export.
    const __esModule = { value: true, enumerable: true };
    return Object.create(null, { __esModule, ...Object.getOwnPropertyDescriptors(namespace) });
  }

  #getBuiltin(name: string): unknown {
    return this.#builtins.getOrInsertComputed(name.replace(/^node:/, ''), () =>
      this.#getOverlay(outsideHost(() => process.getBuiltinModule(name))),
    );
  }

  #getOverlay(real: unknown): unknown {
    watchMembers(real);
    // A class, such as that of `node:events`, must keep its identity.
    if (typeof real !== 'object' || real === null) return real;
    const read = (key: Key): unknown =>
      SUBMODULES.has(key) ? this.#getOverlay(Reflect.get(real, key)) : Reflect.get(real, key);
    const onChange = (key: Key): void => {
      if (key !== 'globalAgent' || isNodeProgram(this.#host)) return;
      // Node's own code reads the agent from the real module, which keeps one for each host (network/http.ts).
      if (real === process.getBuiltinModule('node:http')) Reflect.set(real, key, Reflect.get(overlay, key));
    };
    const overlay = this.#overlays.getOrInsertComputed(real, () => createOverlay(real, { read, onChange }));
    return overlay;
  }
}

/** A `process` for a host without a simulated one. It keeps the host's listeners off the real process. */
export function createProcessOverlay(replaced: object = {}): NodeJS.Process {
  const noListeners = { _events: Object.create(null) as object, _eventsCount: 0 };
  return Object.assign(createOverlay(process), { env: createOverlay(process.env) }, noListeners, replaced);
}

function parseJson(text: string, file: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new SyntaxError(`${file}: ${messageOf(error)}`, { cause: error });
  }
}
