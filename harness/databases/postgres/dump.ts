/**
 * Fits a dump to the server of a test, which is not the one that it came from. There the application has one database,
 * `postgres`, so that takes the place of the database which `pg_dump --create` names.
 */
import type { ScriptPart } from './psql-script.ts';

/** These protect psql, or tell it the encoding. Here, all text is sent as UTF-8. */
const IGNORED =
  /^(?:\\(?:restrict|unrestrict|encoding|set\s+ON_ERROR_STOP)(?:\s|$)|SET\s+client_encoding\b)/i;
const NAME = String.raw`(?:"[^"]*")+|[^\s;"]+`;
const CONNECT = new RegExp(String.raw`^\\c(?:onnect)?(?:\s+-reuse-previous=on)?(?:\s+(${NAME}))?\s*;?$`);
const CREATE_OR_DROP = new RegExp(
  String.raw`^(?:CREATE|DROP)\s+DATABASE\s+(?:IF\s+EXISTS\s+)?(${NAME})`,
  'i',
);
const DATABASE_REFERENCE = new RegExp(
  String.raw`^((?:ALTER|COMMENT ON|(?:GRANT|REVOKE) [\w ,]+ ON|ALTER ROLE (?:${NAME}) IN)\s+DATABASE\s+)(${NAME})`,
  'i',
);

const DROP =
  /^(?:DROP\s|ALTER (?:FOREIGN )?TABLE .* DROP (?:CONSTRAINT|DEFAULT)\b|SELECT pg_catalog\.lo_unlink)/i;
/** The SQLSTATEs of a missing table, object, function, schema and database. */
const MISSING = ['42P01', '42704', '42883', '3F000', '3D000'];
/** The SQLSTATEs that can be ignored for certain statements, because the database still ends up as intended. */
const HARMLESS: readonly (readonly [RegExp, readonly string[]])[] = [
  // `--clean` drops what an empty database does not have.
  [DROP, MISSING],
  // A newer pg_dump sets these to their defaults.
  [/^SET (?:transaction_timeout = 0|default_table_access_method = heap);/, ['42704']],
  // Only a superuser may own these, and a dump does not say who is one.
  [/^ALTER (?:EVENT TRIGGER|FOREIGN DATA WRAPPER) .* OWNER TO /, ['42501']],
];

/** Whether pg_dump has written the text, even if its comments were removed. */
export function isDump(script: string): boolean {
  return /^(?:-- PostgreSQL database dump|SELECT pg_catalog\.set_config\('search_path', '', false\);)/m.test(
    script,
  );
}

export const isIgnored = (statement: string): boolean => IGNORED.test(statement);

export function isHarmless(statement: string, sqlState: string | undefined): boolean {
  return HARMLESS.some(([pattern, states]) => states.includes(sqlState ?? '') && pattern.test(statement));
}

/** The statements to send. `refuse` gets the place and the problem of what cannot be sent. */
export function planStatements(
  parts: readonly ScriptPart[],
  refuse: (index: number, problem: string) => never,
): ScriptPart[] {
  const database = parts.map(readConnect).find((name) => name !== undefined);
  return parts.flatMap((part): ScriptPart | [] => {
    const { kind, text, index, rows } = part;
    if (isIgnored(text)) return [];
    if (rows?.isComplete === false)
      refuse(index, 'the rows of this COPY do not end with a line "\\."; is the dump cut off?');
    if (kind === 'statement') {
      const isDumpedDatabase = (name: string | undefined): boolean =>
        name !== undefined && unquote(name) === database;
      if (isDumpedDatabase(CREATE_OR_DROP.exec(text)?.[1])) return [];
      const renamed = text.replace(DATABASE_REFERENCE, (match, before: string, name: string) =>
        isDumpedDatabase(name) ? `${before}postgres` : match,
      );
      return { ...part, text: renamed };
    }
    if (!CONNECT.test(text))
      refuse(
        index,
        `psql's command ${text.split(/\s/, 1)[0]} is not supported here; replace it with SQL, or remove it`,
      );
    if ((readConnect(part) ?? database) !== database)
      refuse(
        index,
        '\\connect names a second database, but the application gets one; dump only that, with pg_dump',
      );
    // `\connect` would begin a new session, so it becomes a reset of this one.
    return { kind: 'statement', text: 'DISCARD ALL', index };
  });
}

/** The database that a `\connect` names. pg_dump writes an unusual name as a connection string. */
export function readConnect({ text }: ScriptPart): string | undefined {
  const word = CONNECT.exec(text)?.at(1);
  if (word === undefined) return undefined;
  const name = unquote(word);
  return /^dbname='(.*)'$/.exec(name)?.[1].replaceAll(/\\(.)/g, '$1') ?? name;
}

function unquote(name: string): string {
  return name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name.toLowerCase();
}
