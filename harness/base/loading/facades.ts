/** How the build (cli/build/chunks.ts) tells own-imports.ts which chunk has a module. All paths start at dist/. */

export const CHUNK_INDEX = 'chunks.json';
export const ZOD_CHUNK = 'harness/chunk-zod.js';

export interface PlaceInChunk {
  readonly chunk: string;
  /** Tells the module's exports from those of the other modules in its chunk. */
  readonly position: number;
  readonly names: readonly string[];
}

export type ChunkIndex = Readonly<Partial<Record<string, PlaceInChunk>>>;

export function nameInChunk(name: string, { position }: PlaceInChunk): string {
  return `${name}$${position}`;
}

export function writeFacade(place: PlaceInChunk, chunkSpecifier: string): string {
  const names = place.names.map((name) => `${nameInChunk(name, place)} as ${name}`);
  return `export { ${names.join()} } from ${JSON.stringify(chunkSpecifier)};`;
}
