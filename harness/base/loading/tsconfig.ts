/** Reads the tsconfig.json that is nearest to a file. esbuild uses the same one when it bundles that file. */
import { createRequire } from 'node:module';
import { dirname, resolve } from 'node:path';
import type * as GetTsconfig from 'get-tsconfig';
import { getOrInsert } from '../collections.ts';
import { messageOf } from '../errors.ts';
import { fromHere } from '../shell.ts';

/** What `tsc` would compile. All paths and patterns are absolute. */
export interface Project {
  readonly path: string;
  readonly compilerOptions: object;
  readonly files: readonly string[];
  readonly include: readonly string[];
  readonly exclude: readonly string[];
}

export interface Tsconfig {
  readonly compilerOptions?: object | undefined;
  /** The paths that `paths` and `baseUrl` give for an import. They need not exist. */
  readonly matchPaths?: ((specifier: string) => string[]) | null;
  /** Only with `emitDecoratorMetadata`. */
  readonly metadataProject?: Project | undefined;
  /** Why the file is ignored. Most code loads without it, so this is reported only if loading fails. */
  readonly problem?: string;
}

const byDirectory = new Map<string, Tsconfig>();
const byFile = new Map<string, Tsconfig>();

export function readTsconfig(source: string): Tsconfig {
  return getOrInsert(byDirectory, dirname(source), () => {
    // A command that runs no user's code does not pay for loading the library.
    const library = createRequire(import.meta.url)('get-tsconfig') as typeof GetTsconfig;
    const path = library.findTsconfig(dirname(source));
    return path === undefined ? {} : getOrInsert(byFile, path, () => parse(path, library));
  });
}

function parse(path: string, { parseTsconfig, createPathsMatcher }: typeof GetTsconfig): Tsconfig {
  try {
    const config = parseTsconfig(path);
    const { compilerOptions } = config;
    return {
      compilerOptions,
      matchPaths: createPathsMatcher({ path, config }),
      metadataProject:
        compilerOptions?.emitDecoratorMetadata === true ? describeProject(path, config) : undefined,
    };
  } catch (error) {
    return { problem: `${fromHere(path)} was ignored, because it cannot be read: ${messageOf(error)}` };
  }
}

function describeProject(path: string, config: GetTsconfig.TsConfigJsonResolved): Project {
  const { compilerOptions = {}, files, include = files === undefined ? ['.'] : [], exclude } = config;
  const locate = (paths: string[] = []): string[] => paths.map((each) => resolve(dirname(path), each));
  return { path, compilerOptions, files: locate(files), include: locate(include), exclude: locate(exclude) };
}
