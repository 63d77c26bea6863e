/** Finds the files that `docker compose up` would merge into the given one. */
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { isFile } from '../pods/copy.ts';
import type { Context } from './field.ts';

const STANDARD_NAME = /^(docker-)?compose\.ya?ml$/;
const EXTENSIONS = ['.override.yml', '.override.yaml'];

/** The given file comes first. Later files override earlier ones. */
export function listComposeFiles(file: string, { variables, warnings }: Context): string[] {
  const directory = dirname(file);
  const listed = (variables.get('COMPOSE_FILE') ?? '')
    .split(variables.get('COMPOSE_PATH_SEPARATOR') ?? delimiter)
    .flatMap((name) => (name === '' ? [] : resolve(directory, name)));
  if (listed[0] === file) return listed;
  if (listed.length > 0) warnings.add(`COMPOSE_FILE is ignored, because it does not begin with ${file}`);
  const isStandard = STANDARD_NAME.test(basename(file));
  const stems = isStandard ? ['compose', 'docker-compose'] : [basename(file).replace(/\.ya?ml$/, '')];
  const found = stems.flatMap((stem) => EXTENSIONS.map((end) => join(directory, stem + end))).filter(isFile);
  // Compose merges an override file by itself only into a file with a standard name.
  const read = found.splice(0, isStandard ? 1 : 0);
  for (const other of read) warnings.add(`${other} overrides ${basename(file)}`);
  for (const other of found)
    warnings.add(`${other} is not read; to merge it, list all files in COMPOSE_FILE, in system.env`);
  return [file, ...read];
}
