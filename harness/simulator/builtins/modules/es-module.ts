/**
 * Links and evaluates the ES modules of one host. A module is linked as late as possible: just before it runs, or when
 * a cycle reads one of its exports earlier. By then most of its imports have their final values.
 */
import { TYPESCRIPT } from '../../../base/loading/compile.ts';
import { type Exports, addImportLine } from '../../../base/loading/loader.ts';
import { outsideHost } from './resolve.ts';
import { DEFAULT, type Imported } from './rewrite.ts';
import type { EsScript, Link } from './scripts.ts';

interface Binding {
  readonly read: () => unknown;
  readonly isFinal: () => boolean;
}

export type Importable = EsModule | ForeignModule;

interface Surroundings extends Pick<Link, 'globals'> {
  readonly meta: { readonly url: string };
  find(specifier: string): Importable;
}

/** TypeScript lets a file re-export a type, which does not exist at run time. */
const TYPE: Binding = { read: () => undefined, isFinal: () => true };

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
    const all = this.#exports ?? {};
    return Object.hasOwn(all, '__esModule') ? ['__esModule', ...Object.keys(all)] : Object.keys(all);
  }

  findExport(name: string): Binding {
    const read = (): unknown => {
      this.evaluate();
      const all = this.#exports;
      if (name !== 'default') return all?.[name];
      return this.#unwrapsDefault && all?.['__esModule'] === true && name in all ? all[name] : all;
    };
    return { read, isFinal: () => this.hasRun };
  }
}

export class EsModule {
  hasRun = false;
  readonly #script: EsScript;
  readonly #surroundings: Surroundings;
  readonly #bindings = new Map<string, Binding>();
  #requested: readonly Importable[] | undefined;
  #namespace: Exports | undefined;
  #readers: readonly (() => unknown)[] | undefined;
  /** Runs a module that a cycle has linked early. */
  #resume: (() => Promise<void> | undefined) | undefined;
  #hasBegun = false;
  /** The number of importers above it, while `evaluate` runs. */
  #depth = Infinity;
  /** A module of the same cycle that has begun earlier, and so runs later. */
  #cycle: EsModule | undefined;
  #pending: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(script: EsScript, surroundings: Surroundings) {
    this.#script = script;
    this.#surroundings = surroundings;
  }

  get namespace(): Exports {
    return (this.#namespace ??= createNamespace(this, this.listExports()));
  }

  get #dependencies(): readonly Importable[] {
    return (this.#requested ??= this.#script.outline.requests.map((specifier) => {
      try {
        return this.#surroundings.find(specifier);
      } catch (error) {
        throw error instanceof SyntaxError ? error : this.#blameImport(specifier, error);
      }
    }));
  }

  /** Whether this module, or one that it imports, has a top-level await. */
  isAsync(seen = new Set<EsModule>()): boolean {
    if (seen.has(this)) return false;
    seen.add(this);
    return (
      this.#script.outline.hasAwait ||
      this.#dependencies.some((one) => one instanceof EsModule && one.isAsync(seen))
    );
  }

  /** Returns a promise only if a top-level await is in the way. Modules that do not depend on it run meanwhile. */
  evaluate(depth = 0): Promise<void> | undefined {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#hasBegun) return this.#waitForCycle();
    this.#hasBegun = true;
    this.#depth = depth;
    try {
      const awaited = this.#dependencies.flatMap((one) => {
        const pending = one.evaluate(depth + 1);
        if (one instanceof EsModule && one.#findRoot().#depth < this.#findRoot().#depth)
          this.#cycle = one.#findRoot();
        return pending ?? [];
      });
      this.#pending = awaited.length === 0 ? this.#run() : Promise.all(awaited).then(() => this.#run());
      // This promise is never awaited if a later import throws.
      this.#pending?.catch(() => undefined);
      return this.#pending;
    } catch (error) {
      this.#failure = { error };
      throw error;
    } finally {
      this.#depth = Infinity;
    }
  }

  /** An importer outside a cycle waits for all of it. */
  #waitForCycle(): Promise<void> | undefined {
    const root = this.#findRoot();
    const last = root.#depth === Infinity ? root : this;
    return last.hasRun ? undefined : last.#pending;
  }

  #findRoot(): EsModule {
    return this.#cycle === undefined ? this : this.#cycle.#findRoot();
  }

  listExports(seen = new Set<EsModule>()): string[] {
    if (seen.has(this)) return [];
    seen.add(this);
    const inherited = this.#script.outline.stars.flatMap((request) =>
      this.#dependencies[request].listExports(seen),
    );
    return [...this.#script.exports.keys(), ...inherited.filter((name) => name !== 'default')];
  }

  /** @param asking the modules whose `export *` has led here */
  findExport(name: string, asking: readonly EsModule[] = []): Binding | undefined {
    if (this.#bindings.has(name)) return this.#bindings.get(name);
    const from = this.#script.exports.get(name);
    let binding: Binding | undefined;
    if (from === undefined) binding = this.#searchStars(name, asking);
    else binding = typeof from === 'number' ? this.#bindVariable(from) : this.#bindImport(from);
    if (binding !== undefined) this.#bindings.set(name, binding);
    return binding;
  }

  #searchStars(name: string, asking: readonly EsModule[]): Binding | undefined {
    const { stars } = this.#script.outline;
    if (stars.length === 0 || name === 'default' || asking.includes(this)) return undefined;
    const path = [...asking, this];
    for (const request of stars) {
      const one = this.#dependencies[request];
      const binding =
        one instanceof EsModule || one.listExports().includes(name) ? one.findExport(name, path) : undefined;
      if (binding !== undefined) return binding;
    }
    return undefined;
  }

  #bindVariable(index: number): Binding {
    const { name, isMutable } = this.#script.outline.variables[index];
    const read = (): unknown => {
      if (this.#readers === undefined) this.#linkEarly();
      const value = this.#readers?.[index]();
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
    const isExported = outline.exports.some(([, one]) => typeof one !== 'number' && one.name === name);
    if (isExported && TYPESCRIPT.test(file)) return TYPE;
    const specifier = outline.requests[request];
    const message = `The requested module '${specifier}' does not provide an export named '${name}'`;
    throw this.#blameImport(specifier, new SyntaxError(message));
  }

  #blameImport(specifier: string, error: unknown): unknown {
    return outsideHost(() => addImportLine(error, specifier, this.#surroundings.meta.url));
  }

  #run(): Promise<void> | undefined {
    const running = this.#resume === undefined ? advance(this.#link(undefined)) : this.#resume();
    this.hasRun = running === undefined;
    return running?.then(() => {
      this.hasRun = true;
    });
  }

  /** Makes the module's hoisted functions available. Its other variables throw until it has run. */
  #linkEarly(): void {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    const topLevel = this.#link(promise);
    void advance(topLevel);
    this.#resume = () => {
      resolve(undefined);
      return advance(topLevel);
    };
  }

  #link(pause: Promise<void> | undefined): Generator | Promise<void> {
    const live = Object.create(null) as object;
    const fixed = this.#script.outline.imports.map(([variable, from]) => {
      const { read, isFinal } = this.#bindImport(from);
      if (isFinal()) return read();
      Object.defineProperty(live, variable, { get: read });
      return undefined;
    });
    const begin: Link['begin'] = (readers) => {
      this.#readers = readers;
      return pause;
    };
    const { globals, meta } = this.#surroundings;
    return this.#script.link({ globals, meta, fixed, live, begin })();
  }
}

function advance(topLevel: Generator | Promise<void>): Promise<void> | undefined {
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
