/**
 * `require` and `node:module` for one host. Loading passes through the same undocumented functions as in Node.js,
 * because packages for aliases and instrumentation replace them.
 */
import { readFileSync } from 'node:fs';
import RealModule from 'node:module';
import { dirname, extname } from 'node:path';
import { pathOf } from '../../../base/stack.ts';
import type { Host } from '../../guard/host.ts';
import { refuse } from '../replace.ts';
import { outsideHost, resolveRequire } from './resolve.ts';

export interface CommonJsModule {
  id: string;
  filename: string;
  readonly path: string;
  exports: unknown;
  loaded: boolean;
  readonly children: CommonJsModule[];
  require(specifier: string): unknown;
  _compile(text: string, file: string): void;
}

type ResolveArguments = [
  specifier: string,
  parent?: CommonJsModule | null | undefined,
  isMain?: boolean,
  options?: NodeJS.RequireResolveOptions | undefined,
];

interface ModuleClass {
  new (id: string): CommonJsModule;
  readonly _cache: object;
  readonly _extensions: object;
  _load(specifier: string, parent?: CommonJsModule | null, isMain?: boolean): unknown;
  _resolveFilename(...given: ResolveArguments): string;
}

interface Loader {
  readonly host: Host;
  getBuiltin(name: string): unknown;
  /** Fills the module's exports from its file, or from this text. */
  run(module: CommonJsModule, file: string, text?: string): void;
}

const internals = RealModule as unknown as { _nodeModulePaths(directory: string): string[] };

export class CommonJs {
  main: CommonJsModule | undefined;
  readonly Module: ModuleClass;

  constructor(loader: Loader) {
    this.Module = createModuleClass(loader, (main) => (this.main = main));
    const refuseHooks = (name: string) => (): never =>
      refuse(loader.host, `module.${name}()`, 'module hooks are not simulated');
    const overrides = {
      Module: this.Module,
      // As in Node.js, a path that ends in a slash stands for a file in that directory.
      createRequire: (file: string | URL) =>
        this.createRequire(new this.Module(pathOf(String(file)).replace(/\/$/, '/noop.js'))),
      register: refuseHooks('register'),
      registerHooks: refuseHooks('registerHooks'),
      // These would change the harness's own modules.
      syncBuiltinESMExports: () => undefined,
      setSourceMapsSupport: () => undefined,
      enableCompileCache: () => ({ status: RealModule.constants.compileCacheStatus.DISABLED }),
    };
    const inherited = Object.entries(RealModule).filter(([name]) => !Object.hasOwn(this.Module, name));
    Object.assign(this.Module, Object.fromEntries(inherited), overrides);
  }

  createRequire(module: CommonJsModule): unknown {
    const { Module } = this;
    const require = (specifier: string): unknown => module.require(specifier);
    const resolve = (specifier: string, options?: NodeJS.RequireResolveOptions): string =>
      Module._resolveFilename(specifier, module, false, options);
    resolve.paths = (specifier: string) => RealModule.createRequire(module.filename).resolve.paths(specifier);
    return Object.assign(require, {
      resolve,
      main: this.main,
      cache: Module._cache,
      extensions: Module._extensions,
    });
  }
}

function readSource(file: string): string {
  return outsideHost(() => readFileSync(file, 'utf8'));
}

function createModuleClass(loader: Loader, setMain: (main: CommonJsModule) => void): ModuleClass {
  const run = (module: CommonJsModule, file: string): void => {
    // A package that transforms code has replaced this method.
    if (Object.hasOwn(module, '_compile')) module._compile(readSource(file), file);
    else loader.run(module, file);
  };
  return class Module implements CommonJsModule {
    static _cache = Object.create(null) as NodeJS.Dict<CommonJsModule>;
    static _extensions: NodeJS.Dict<typeof run> = { '.js': run, '.json': run, '.node': run };
    id: string;
    filename: string;
    readonly path: string;
    readonly parent: CommonJsModule | null | undefined;
    readonly children: CommonJsModule[] = [];
    exports: unknown = {};
    loaded = false;
    #paths: string[] | undefined;

    constructor(id = '', parent?: CommonJsModule | null) {
      this.id = this.filename = id;
      this.path = dirname(id);
      this.parent = parent;
      parent?.children.push(this);
    }

    get paths(): string[] {
      return (this.#paths ??= internals._nodeModulePaths(this.path));
    }

    set paths(paths: string[]) {
      this.#paths = paths;
    }

    static _resolveFilename(...[specifier, parent, , options]: ResolveArguments): string {
      return resolveRequire(specifier, parent?.filename ?? import.meta.filename, options);
    }

    static _load(specifier: string, parent?: CommonJsModule | null, isMain = false): unknown {
      const file = Module._resolveFilename(specifier, parent, isMain);
      const cached = Module._cache[file];
      if (cached !== undefined) return cached.exports;
      if (RealModule.isBuiltin(file)) return loader.getBuiltin(file);
      const module = (Module._cache[file] = new Module(file, parent));
      if (isMain) setMain(Object.assign(module, { id: '.' }));
      try {
        (Module._extensions[extname(file)] ?? run)(module, file);
        module.loaded = true;
      } finally {
        if (!module.loaded) Reflect.deleteProperty(Module._cache, file);
      }
      return module.exports;
    }

    require(specifier: string): unknown {
      return Module._load(specifier, this);
    }

    _compile(text: string, file: string): void {
      loader.run(this, file, text);
    }
  };
}
