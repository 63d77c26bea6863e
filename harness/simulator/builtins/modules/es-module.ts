/**
 * Links and evaluates the ES modules of one host. Linking calls the module's compiled function (scripts.ts) with its
 * imports. That happens as late as possible: just before the module runs, or when an import cycle reads one of its
 * exports earlier. By then most imports have their final values, and can be fast constants instead of live getters.
 */
import { TYPESCRIPT } from '../../../base/loading/compile.ts';
import { type Exports, addImportLine } from '../../../base/loading/loader.ts';
import { outsideHost } from './resolve.ts';
import { DEFAULT, type Imported } from './rewrite.ts';
import type { EsScript, Link } from './scripts.ts';

interface Binding {
  readonly read: () => unknown;
  /** Whether the value can no longer change. */
  readonly isFinal: () => boolean;
}

export type Importable = EsModule | ForeignModule;

interface ModuleEnvironment extends Pick<Link, 'globals'> {
  readonly meta: { readonly url: string };
  find(specifier: string): Importable;
}

/** TypeScript lets a file re-export a type, which does not exist at run time. */
const TYPE_ONLY_BINDING: Binding = { read: () => undefined, isFinal: () => true };

/** A CommonJS, JSON, built-in or shared module, as an ES module sees it. Any name can be imported from it. */
export class ForeignModule {
  hasRun = false;
  readonly #load: () => unknown;
  readonly #unwrapsDefault: boolean;
  #exports: Exports | undefined;
  #namespace: Exports | undefined;

  constructor(load: () => unknown, unwrapsDefault: boolean) {
    this.#load = load;
    this.#unwrapsDefault = unwrapsDefault;
  }

  get namespace(): Exports {
    return (this.#namespace ??= createNamespace(this, ['default', ...this.listExports()]));
  }

  evaluate(): undefined {
    if (!this.hasRun) this.#exports = this.#load() as Exports | undefined;
    this.hasRun = true;
  }

  listExports(): string[] {
    this.evaluate();
    const exports = this.#exports ?? {};
    return Object.hasOwn(exports, '__esModule')
      ? ['__esModule', ...Object.keys(exports)]
      : Object.keys(exports);
  }

  findExport(name: string): Binding {
    const read = (): unknown => {
      this.evaluate();
      const exports = this.#exports;
      if (name !== 'default') return exports?.[name];
      // The default export is `module.exports`, unless that is an ES module that was compiled to CommonJS.
      const isUnwrapped = this.#unwrapsDefault && exports?.['__esModule'] === true && 'default' in exports;
      return isUnwrapped ? exports['default'] : exports;
    };
    return { read, isFinal: () => this.hasRun };
  }
}

export class EsModule {
  hasRun = false;
  readonly #script: EsScript;
  readonly #environment: ModuleEnvironment;
  readonly #bindings = new Map<string, Binding>();
  #resolvedDependencies: readonly Importable[] | undefined;
  #namespace: Exports | undefined;
  #variableReaders: readonly (() => unknown)[] | undefined;
  /** Runs a module that a cycle has linked early. */
  #resumeTopLevel: (() => Promise<void> | undefined) | undefined;
  #hasStarted = false;
  /** The module's position in the chain of imports that is being evaluated. Undefined while it is not in that chain. */
  #stackDepth: number | undefined;
  /** If the module is part of an import cycle: a member that has started earlier, and so finishes later. */
  #cycleAncestor: EsModule | undefined;
  /** Present if the module or one of its imports has a top-level await. Resolves when the module has run. */
  #completion: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(script: EsScript, environment: ModuleEnvironment) {
    this.#script = script;
    this.#environment = environment;
  }

  get namespace(): Exports {
    return (this.#namespace ??= createNamespace(this, this.listExports()));
  }

  get #dependencies(): readonly Importable[] {
    this.#resolvedDependencies ??= this.#script.outline.requests.map((specifier) => {
      try {
        return this.#environment.find(specifier);
      } catch (error) {
        // A SyntaxError names its own line, in the imported file.
        throw error instanceof SyntaxError ? error : this.#withImportLine(specifier, error);
      }
    });
    return this.#resolvedDependencies;
  }

  isAsync(seen = new Set<EsModule>()): boolean {
    if (seen.has(this)) return false;
    seen.add(this);
    if (this.#script.outline.hasAwait) return true;
    return this.#dependencies.some((module) => module instanceof EsModule && module.isAsync(seen));
  }

  /** Runs the imports depth first, and then the module. Returns a promise only if a top-level await delays it. */
  evaluate(depth = 0): Promise<void> | undefined {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#hasStarted) return this.#findPendingCompletion();
    this.#hasStarted = true;
    this.#stackDepth = depth;
    try {
      const pendingImports = this.#evaluateImports(depth + 1);
      if (pendingImports.length === 0) this.#completion = this.#run();
      else this.#completion = Promise.all(pendingImports).then(() => this.#run());
      // If the importer's next import throws, nothing awaits this promise.
      this.#completion?.catch(() => undefined);
      return this.#completion;
    } catch (error) {
      this.#failure = { error };
      throw error;
    } finally {
      this.#stackDepth = undefined;
    }
  }

  /** An import with a top-level await does not hold up the imports after it. */
  #evaluateImports(depth: number): Promise<void>[] {
    return this.#dependencies.flatMap((dependency) => {
      const completion = dependency.evaluate(depth);
      if (dependency instanceof EsModule) this.#joinCycle(dependency.#cycleRoot);
      return completion ?? [];
    });
  }

  /** An import that leads back to a module further up the chain puts this module into that module's cycle. */
  #joinCycle(root: EsModule): void {
    if (root.#stackDepth === undefined) return;
    const knownDepth = this.#cycleRoot.#stackDepth;
    if (knownDepth === undefined || root.#stackDepth < knownDepth) this.#cycleAncestor = root;
  }

  /**
   * What an importer must wait for if this module has started already. An importer outside the module's cycle waits for
   * the root, which finishes last. A member of the cycle must not, because the root waits for that member.
   */
  #findPendingCompletion(): Promise<void> | undefined {
    const root = this.#cycleRoot;
    const isImporterInCycle = root.#stackDepth !== undefined;
    const awaited = isImporterInCycle ? this : root;
    return awaited.hasRun ? undefined : awaited.#completion;
  }

  /** The member of the module's cycle that has started first. A module without a cycle is its own root. */
  get #cycleRoot(): EsModule {
    return this.#cycleAncestor === undefined ? this : this.#cycleAncestor.#cycleRoot;
  }

  listExports(seen = new Set<EsModule>()): string[] {
    if (seen.has(this)) return [];
    seen.add(this);
    const inherited = this.#script.outline.stars.flatMap((request) =>
      this.#dependencies[request].listExports(seen),
    );
    return [...this.#script.exports.keys(), ...inherited.filter((name) => name !== 'default')];
  }

  /** @param importChain the modules whose `export *` has led here */
  findExport(name: string, importChain: readonly EsModule[] = []): Binding | undefined {
    if (this.#bindings.has(name)) return this.#bindings.get(name);
    const source = this.#script.exports.get(name);
    let binding: Binding | undefined;
    if (source === undefined) binding = this.#findStarExport(name, importChain);
    else if (typeof source === 'number') binding = this.#bindVariable(source);
    else binding = this.#bindImport(source);
    if (binding !== undefined) this.#bindings.set(name, binding);
    return binding;
  }

  #findStarExport(name: string, importChain: readonly EsModule[]): Binding | undefined {
    const { stars } = this.#script.outline;
    if (stars.length === 0 || name === 'default' || importChain.includes(this)) return undefined;
    for (const request of stars) {
      const dependency = this.#dependencies[request];
      // A foreign module would return a binding for any name.
      if (dependency instanceof ForeignModule && !dependency.listExports().includes(name)) continue;
      const binding = dependency.findExport(name, [...importChain, this]);
      if (binding !== undefined) return binding;
    }
    return undefined;
  }

  #bindVariable(index: number): Binding {
    const { name, isMutable } = this.#script.outline.variables[index];
    const read = (): unknown => {
      if (this.#variableReaders === undefined) this.#linkEarly();
      const value = this.#variableReaders?.[index]();
      // An anonymous default export has got the name of its generated variable (rewrite.ts).
      if (name === DEFAULT && typeof value === 'function' && value.name === DEFAULT)
        Reflect.defineProperty(value, 'name', { value: 'default' });
      return value;
    };
    return { read, isFinal: () => this.hasRun && !isMutable };
  }

  #bindImport({ request, name }: Imported): Binding {
    const from = this.#dependencies[request];
    if (name === undefined) return { read: () => from.namespace, isFinal: () => from.hasRun };
    const binding = from.findExport(name);
    if (binding !== undefined) return binding;
    const { file, outline } = this.#script;
    const isReexported = outline.exports.some(
      ([, source]) => typeof source !== 'number' && source.name === name,
    );
    if (isReexported && TYPESCRIPT.test(file)) return TYPE_ONLY_BINDING;
    const specifier = outline.requests[request];
    const message = `The requested module '${specifier}' does not provide an export named '${name}'`;
    throw this.#withImportLine(specifier, new SyntaxError(message));
  }

  #withImportLine(specifier: string, error: unknown): unknown {
    return outsideHost(() => addImportLine(error, specifier, this.#environment.meta.url));
  }

  #run(): Promise<void> | undefined {
    const completion = this.#resumeTopLevel
      ? this.#resumeTopLevel()
      : continueTopLevel(this.#link(undefined));
    this.hasRun = completion === undefined;
    return completion?.then(() => {
      this.hasRun = true;
    });
  }

  /** Starts the top level and pauses it before its first line. That makes hoisted functions available to a cycle. */
  #linkEarly(): void {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    const topLevel = this.#link(promise);
    void continueTopLevel(topLevel);
    this.#resumeTopLevel = () => {
      resolve(undefined);
      return continueTopLevel(topLevel);
    };
  }

  /** Passes each final import by value, and each other one as a getter. With `pause`, the top level waits for it. */
  #link(pause: Promise<void> | undefined): Generator | Promise<void> {
    const live = Object.create(null) as object;
    const fixed = this.#script.outline.imports.map(([variable, from]) => {
      const { read, isFinal } = this.#bindImport(from);
      if (isFinal()) return read();
      Object.defineProperty(live, variable, { get: read });
      return undefined;
    });
    const begin: Link['begin'] = (readers) => {
      this.#variableReaders = readers;
      return pause;
    };
    const { globals, meta } = this.#environment;
    return this.#script.link({ globals, meta, fixed, live, begin })();
  }
}

/** A top level is a generator, which must be advanced, or with a top-level await a promise, which runs by itself. */
function continueTopLevel(topLevel: Generator | Promise<void>): Promise<void> | undefined {
  if ('then' in topLevel) return topLevel;
  topLevel.next();
  return undefined;
}

function createNamespace(module: Importable, names: readonly string[]): Exports {
  const namespace = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } }) as Exports;
  for (const name of new Set(names.toSorted())) {
    let binding: Binding | undefined;
    const get = (): unknown => (binding ??= module.findExport(name))?.read();
    Object.defineProperty(namespace, name, { enumerable: true, get });
  }
  return Object.preventExtensions(namespace);
}
