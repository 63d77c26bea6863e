/**
 * The triggers of MySQL's log. They add the key of each written row to a queue, and read no table, so they take no lock
 * that another transaction could wait for. The queue has no AUTO_INCREMENT, which leaves LAST_INSERT_ID alone.
 */
import { LOG_NAME, quoteName } from '../client.ts';
import { tokenizeMysql } from '../sql.ts';
import { type Table, digest } from './catalog.ts';
import { IS_HARNESS, SQL_MODE, type Session, findErrno } from './session.ts';
import { writeKey } from './values.ts';

export const QUEUE = quoteName(LOG_NAME, 'queue');
/** Followed by a connection's id: the lock that holds that connection after its next write. */
export const HOLD_LOCK = `${LOG_NAME} hold `;
const OWN_LOCK = `CONCAT('${HOLD_LOCK}', CONNECTION_ID())`;
/** Under LOCK TABLES, MariaDB may refuse a write if several triggers name one table. So only this procedure does. */
const ENQUEUE = quoteName(LOG_NAME, 'enqueue');
const INSTALL = `
  CREATE DATABASE IF NOT EXISTS ${quoteName(LOG_NAME)} CHARACTER SET ascii;
  CREATE TABLE IF NOT EXISTS ${QUEUE} (
    id bigint unsigned PRIMARY KEY, tableId char(16), oldKey longtext, newKey longtext, mayCascade bool
  ) ENGINE = InnoDB;
  CREATE PROCEDURE ${ENQUEUE} (tableId char(16), oldKey longtext, newKey longtext, mayCascade bool) BEGIN
    INSERT INTO ${QUEUE} VALUES (UUID_SHORT(), tableId, oldKey, newKey, mayCascade);
    IF IS_USED_LOCK(${OWN_LOCK}) THEN DO GET_LOCK(${OWN_LOCK}, 86400), RELEASE_LOCK(${OWN_LOCK}); END IF;
  END`;
/** MySQL has IF NOT EXISTS for procedures only since 8.0.29. */
const PROCEDURE_EXISTS = 1304;
/** True outside the log's session. MySQL would evaluate `IS NULL` once, and reuse the result in other sessions. */
const GUARD = `IF NOT (${IS_HARNESS} <=> 1) THEN`;
const UNKNOWN_COLUMN = 1054;
const EVENTS = ['INSERT', 'UPDATE', 'DELETE'] as const;

export interface QueueEntry {
  readonly id: string | number;
  readonly tableId: string;
  readonly oldKey: string | null;
  readonly newKey: string | null;
  readonly mayCascade: number;
}

type Definition = Record<'Trigger' | 'sql_mode' | 'SQL Original Statement' | 'collation_connection', string>;

export async function installTriggers(session: Session, tables: readonly Table[]): Promise<void> {
  await session.query(INSTALL).catch((error: unknown) => {
    if (findErrno(error) !== PROCEDURE_EXISTS) throw error;
  });
  const missing: string[] = [];
  for (const table of tables) {
    const wanted = new Map(EVENTS.map((event) => writeTrigger(table, event)));
    for (const { db, name } of table.triggers.filter((trigger) => trigger.name.startsWith(LOG_NAME))) {
      // A trigger's name is a digest of its definition, so a trigger with a wanted name is up to date.
      if (wanted.has(name)) wanted.delete(name);
      else await session.query(`DROP TRIGGER ${quoteName(db, name)}`);
    }
    missing.push(...wanted.values());
    await guardTriggers(session, table);
  }
  // A renamed table has taken its triggers along, so their names are free only now.
  for (const statement of missing) await session.query(statement);
}

/** The handler lets the application go on after it has renamed a column. All tables are read anew after DDL. */
function writeTrigger(table: Table, event: (typeof EVENTS)[number]): [name: string, statement: string] {
  const oldKey = event === 'INSERT' ? 'NULL' : writeKey(table.lookup, 'OLD.');
  const newKey = event === 'DELETE' ? 'NULL' : writeKey(table.lookup, 'NEW.');
  const referred = [...new Set(table.cascades.map(({ column }) => quoteName(column)))];
  const differences = referred.map(
    (name) => `NOT (CAST(OLD.${name} AS BINARY) <=> CAST(NEW.${name} AS BINARY))`,
  );
  const mayCascade = { INSERT: 'FALSE', UPDATE: differences.join(' OR ') || 'FALSE', DELETE: 'TRUE' }[event];
  const definition = `AFTER ${event} ON ${table.sqlName} FOR EACH ROW BEGIN
    DECLARE CONTINUE HANDLER FOR ${UNKNOWN_COLUMN} BEGIN END;
    ${GUARD} CALL ${ENQUEUE}('${table.id}', ${oldKey}, ${newKey}, ${mayCascade}); END IF;
  END`;
  const name = `${LOG_NAME}_${digest(definition)}`;
  return [name, `CREATE TRIGGER ${quoteName(table.db, name)} ${definition}`];
}

/**
 * MySQL cannot switch a trigger off, so those of the application get a condition that is false during an undo. All of
 * the table's are created anew, which keeps their order.
 */
async function guardTriggers(session: Session, { db, sqlName, triggers }: Table): Promise<void> {
  const applicationTriggers = triggers.filter(({ name }) => !name.startsWith(LOG_NAME));
  if (applicationTriggers.every(({ body }) => body.includes(GUARD))) return;
  const definitions: Definition[] = [];
  for (const { name } of applicationTriggers)
    definitions.push(...(await session.query<Definition>(`SHOW CREATE TRIGGER ${quoteName(db, name)}`)));
  await session.query(`USE ${quoteName(db)}; LOCK TABLES ${sqlName} WRITE`);
  try {
    for (const definition of definitions) {
      await session.query('SET sql_mode = ?, collation_connection = ?', [
        definition.sql_mode,
        definition.collation_connection,
      ]);
      await session.query(`DROP TRIGGER ${quoteName(db, definition.Trigger)}`);
      await session.query(addGuard(definition['SQL Original Statement']));
    }
  } finally {
    await session.query(
      `UNLOCK TABLES; USE ${quoteName(LOG_NAME)}; SET NAMES utf8mb4, sql_mode = '${SQL_MODE}'`,
    );
  }
}

function addGuard(statement: string): string {
  if (statement.includes(GUARD)) return statement;
  const tokens = tokenizeMysql(statement);
  // The trigger's body begins after FOR EACH ROW.
  const { index } = tokens[tokens.findIndex(({ text }) => /^each$/i.test(text)) + 2];
  return `${statement.slice(0, index)} BEGIN ${GUARD} ${statement.slice(index).replace(/;\s*$/, '')}\n; END IF; END`;
}
