/** Asks a database which of its commands or functions write. The statement proxy cannot see that in their replies. */
import type { Catalog, DatabaseAddress } from '../../cluster/application.ts';
import { SYSTEM_SCHEMAS, withMysql } from '../databases/mysql/client.ts';
import { withPostgres, withRedis } from './queries.ts';

/** Only a volatile function can write. A keyword before a bracket, as in `IN (1, 2)`, looks like a call too. */
const READING_FUNCTIONS = `
  SELECT lower(proname) AS name FROM pg_proc UNION SELECT word FROM pg_get_keywords()
  EXCEPT SELECT lower(proname) FROM pg_proc WHERE provolatile = 'v'`;
/** A function's own declaration, such as READS SQL DATA, is not enforced. */
const STORED_FUNCTIONS = `
  SELECT lower(routine_name) AS name FROM information_schema.routines
  WHERE routine_type = 'FUNCTION' AND routine_schema NOT IN ${SYSTEM_SCHEMAS}`;

/** An entry of the response to COMMAND. Redis 6 has added the categories, and Redis 7 the subcommands. */
type Command = [string, number, string[], number, number, number, string[]?, unknown?, unknown?, Command[]?];

/** Undefined for an unknown protocol. */
export async function readCatalog(
  { wire, address }: Pick<DatabaseAddress, 'wire' | 'address'>,
  timeoutMs: number,
): Promise<Catalog | undefined> {
  if (wire === 'bytes' || wire === 'http') return undefined;
  if (wire === 'redis')
    return classify((await withRedis(address, timeoutMs, (client) => client.call('COMMAND'))) as Command[]);
  if (wire === 'mysql') {
    const [functions] = await withMysql(address, timeoutMs, (client) => client.query(STORED_FUNCTIONS));
    return { reads: [], writes: (functions as { name: string }[]).map(({ name }) => name) };
  }
  const { rows } = await withPostgres(address, timeoutMs, (client) =>
    client.query<{ name: string }>(READING_FUNCTIONS),
  );
  return { reads: rows.map(({ name }) => name), writes: [] };
}

/** A script, or PUBLISH, has neither flag. */
function classify(commands: readonly Command[]): Catalog {
  const all = commands.flatMap((command) => [command, ...(command[9] ?? [])]);
  const list = (...marks: string[]): string[] =>
    all.flatMap(({ 0: name, 2: flags, 6: categories = [] }) =>
      [...flags, ...categories].some((mark) => marks.includes(mark)) ? name.toLowerCase() : [],
    );
  return { reads: list('readonly', '@connection', '@admin'), writes: list('write') };
}
