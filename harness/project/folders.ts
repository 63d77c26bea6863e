/**
 * The folders whose files say something about a project's tests. In a monorepo, the driver is often in another
 * package, and the Compose file or `.env` at the root.
 */
import { existsSync, globSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';
import { attempt, tryReadFile } from '../base/attempt.ts';
import { readJson } from '../base/files/json-file.ts';

export const MANIFEST = 'package.json';
export const PNPM_WORKSPACE = 'pnpm-workspace.yaml';
/** What shows the root of a repository that was unpacked from an archive, and so has no `.git`. */
const ROOT_FILES = ['.github', '.gitlab-ci.yml'];

const PATTERNS = z.array(z.string());
export const WORKSPACES = z.union([
  PATTERNS,
  z.object({ packages: PATTERNS.default([]) }).transform(({ packages }) => packages),
]);
const PACKAGES = z.record(z.string(), z.unknown()).catch({});
export const MANIFEST_FIELDS = z.object({
  name: z.string().catch(''),
  dependencies: PACKAGES,
  devDependencies: PACKAGES,
  scripts: z.record(z.string(), z.string().catch('')).catch({}),
  workspaces: WORKSPACES.optional().catch(undefined),
});

/** The project's folder, the packages that it has or depends on, and then its parents within the repository. */
export function listFolders(directory: string): string[] {
  const project = resolve(directory);
  const parents = listParents(project);
  const siblings = new Map(
    parents.flatMap(listMembers).map((folder) => [tryReadManifest(folder).name, folder]),
  );
  const folders = new Set([project, ...listMembers(project)]);
  // The loop also visits the folders that it adds.
  for (const folder of folders)
    for (const sibling of listDependencies(folder).flatMap((name) => siblings.get(name) ?? []))
      folders.add(sibling);
  return [...new Set([...folders, ...parents])];
}

export function listDependencies(folder: string): string[] {
  const { dependencies, devDependencies } = tryReadManifest(folder);
  return Object.keys({ ...dependencies, ...devDependencies });
}

/** A file that is missing or broken counts as empty. */
export function tryReadManifest(folder: string): z.infer<typeof MANIFEST_FIELDS> {
  return attempt(() => MANIFEST_FIELDS.parse(readJson(join(folder, MANIFEST)))) ?? MANIFEST_FIELDS.parse({});
}

export function readWorkspaces(folder: string): string[] | undefined {
  return (
    attempt(() => WORKSPACES.parse(parse(tryReadFile(join(folder, PNPM_WORKSPACE))))) ??
    tryReadManifest(folder).workspaces
  );
}

/** The nearest parent first. Folders outside the repository belong to other projects. */
function listParents(project: string): string[] {
  const chain = [project];
  for (let folder = project; dirname(folder) !== folder; folder = dirname(folder))
    chain.push(dirname(folder));
  const looksLikeRoot = (folder: string): boolean =>
    ROOT_FILES.some((name) => existsSync(join(folder, name))) || readWorkspaces(folder) !== undefined;
  const root =
    chain.find((folder) => existsSync(join(folder, '.git'))) ?? chain.find(looksLikeRoot) ?? project;
  return chain.slice(1, chain.indexOf(root) + 1);
}

function listMembers(root: string): string[] {
  const patterns = readWorkspaces(root) ?? [];
  const find = (pattern: string): string[] =>
    globSync(join(pattern, MANIFEST), { cwd: root, exclude: (path) => basename(path) === 'node_modules' });
  const excluded = new Set(
    patterns.flatMap((pattern) => (pattern.startsWith('!') ? find(pattern.slice(1)) : [])),
  );
  return patterns
    .flatMap((pattern) => (pattern.startsWith('!') ? [] : find(pattern).sort()))
    .filter((file) => !excluded.has(file))
    .map((file) => resolve(root, dirname(file)));
}
