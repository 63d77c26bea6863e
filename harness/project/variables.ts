/**
 * Reads a project's files of variables. `.env` itself holds real secrets, so `init` reads only its example.
 * The syntax is dotenv's, which skips what it does not understand; Compose's reader would refuse such files.
 */
import { existsSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'dotenv';
import { readText, refuseAt } from '../external/compose/text-file.ts';

export interface Variable {
  readonly name: string;
  readonly value: string;
  /** The example has it in a comment, so the user's `.env` may set it. */
  readonly isOptional: boolean;
  /** Where it is set, if a program may load it from there. Only addresses.ts gives this. */
  readonly file?: string;
}

const EXAMPLE_FILES = [
  '.env.example',
  '.env.sample',
  '.env.template',
  '.env.dist',
  '.example.env',
  'example.env',
  'env.example',
];

const COMMENTED = /^[ \t]*#+[ \t]*((?:export[ \t]+)?[A-Z][A-Z\d_]*[ \t]*=.*)/gm;
/** Without quotes, the last line of a key would look like a definition, with a part of the key as its name. */
const PEM_KEY = /(?<=-----BEGIN [A-Z ]+-----)[A-Za-z\d+/=\s]+(?=-----END )/g;

/** The first of the example files that exists. One that is a link to `.env` does not count. */
export function findExampleFile(project: string): string | undefined {
  return EXAMPLE_FILES.find((name) => {
    const file = join(project, name);
    return existsSync(file) && EXAMPLE_FILES.includes(basename(realpathSync(file)));
  });
}

/** Throws a UsageError that names the file. */
export function readProjectFile(project: string, name: string): string {
  return readText(join(project, name), refuseAt(name));
}

export function parseVariables(text: string): Variable[] {
  const plain = text.replaceAll(PEM_KEY, '');
  const active = new Map(Object.entries(parse(plain)));
  const commented = new Map(
    [...plain.matchAll(COMMENTED)].flatMap(([, line]) => Object.entries(parse(line))),
  );
  return [
    ...[...active].map(([name, value]) => ({ name, value, isOptional: false })),
    ...[...commented].flatMap(([name, value]) => (active.has(name) ? [] : { name, value, isOptional: true })),
  ];
}
