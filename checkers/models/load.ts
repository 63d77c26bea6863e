/**
 * Loads a model by reference: the name of a built-in model, or a module and its export. Functions cannot be sent to a
 * worker thread, but a reference can. So a model that is given as a value is searched in the calling thread.
 */
import { UsageError, didYouMean } from '../../harness/base/errors.ts';
import { pathOf } from '../../harness/base/stack.ts';
import { models } from './index.ts';
import type { Model } from './model.ts';

/** A model in a user's module. */
export interface ModelReference {
  /** The module's URL: `import.meta.url`, or `pathToFileURL(path).href`. */
  readonly module: string;
  /** The name of the export. Default `default`. */
  readonly export?: string;
}

/** A model, given as the name of a built-in model, as a reference to your module, or as a `Model` object. */
export type ModelSource = string | ModelReference | Model;

/** A model, and the reference by which a worker thread loads it. A model given as a value has no reference. */
export interface LoadedModel {
  readonly model: Model;
  readonly reference: string | ModelReference | undefined;
}

/** Throws a UsageError if there is no model of this name, or the module has no such export. */
export async function loadModel(source: ModelSource): Promise<LoadedModel> {
  if (typeof source === 'string') return { model: builtIn(source), reference: source };
  if ('module' in source) return { model: await fromModule(source), reference: source };
  const name = Object.entries<Model>(models).find(([, model]) => model === source)?.[0];
  return { model: source, reference: name };
}

function builtIn(name: string): Model {
  const model = Object.entries<Model>(models).find(([candidate]) => candidate === name)?.[1];
  if (model !== undefined) return model;
  const names = Object.keys(models);
  throw new UsageError(
    `unknown model "${name}"${didYouMean(name, names)}; the available models are ${names.join(', ')}`,
  );
}

async function fromModule(reference: ModelReference): Promise<Model> {
  const { importUserModule, whyNotLoaded } = await import('../../harness/base/loading/loader.ts');
  const name = reference.export ?? 'default';
  let exports: Readonly<Record<string, unknown>>;
  try {
    exports = await importUserModule(reference.module);
  } catch (error) {
    throw new UsageError(`cannot load the model in ${pathOf(reference.module)}: ${whyNotLoaded(error)}`, {
      cause: error,
    });
  }
  const model = exports[name];
  if (isModel(model)) return model;
  const found = Object.keys(exports).join(', ') || 'nothing';
  throw new UsageError(
    `the export "${name}" of ${pathOf(reference.module)} is not a model: ` +
      `expected an object with name, summary, operations, init and step (see defineModel); ` +
      `the module exports ${found}`,
  );
}

function isModel(value: unknown): value is Model {
  if (typeof value !== 'object' || value === null) return false;
  const model = value as Readonly<Record<string, unknown>>;
  const functions = ['init', 'step'].every((field) => typeof model[field] === 'function');
  return functions && typeof model['name'] === 'string' && typeof model['operations'] === 'object';
}
