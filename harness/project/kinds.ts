/**
 * The databases to which the connections of tests can be redirected: those whose protocol has a `redirection`. The
 * scripts that the tests preload contain this file, so it reads only the table of protocols, which has no drivers.
 */
import type { Redirection } from '../databases/redirection.ts';
import { PROTOCOLS, type Wire } from '../databases/wire.ts';

export type Database = Exclude<Wire, 'bytes' | 'http'>;

/** For a project that shows no database, or the drivers of several. */
export const DEFAULT_DATABASE: Database = 'postgres';

const redirected = Object.keys(PROTOCOLS).filter((wire) => PROTOCOLS[wire].redirection) as Database[];

/** In the order of preference. */
export const KINDS = [...new Set([DEFAULT_DATABASE, ...redirected])];

export const REDIRECTIONS = Object.fromEntries(
  KINDS.map((kind) => [kind, PROTOCOLS[kind].redirection]),
) as Readonly<Record<Database, Redirection>>;

export const isDatabase = (wire: string | undefined): wire is Database => KINDS.includes(wire as Database);

export const isMain = (kind: Database): boolean => REDIRECTIONS[kind].isSecondary !== true;
export const MAIN_KINDS = KINDS.filter(isMain);
export const SECONDARY_KINDS = KINDS.filter((kind) => !isMain(kind));

/** The variable in which most projects have the URL of this database. */
export function nameUrlVariable(kind: Database): string {
  return isMain(kind) ? 'DATABASE_URL' : `${kind.toUpperCase()}_URL`;
}
