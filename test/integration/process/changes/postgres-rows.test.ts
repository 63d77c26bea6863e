/** How the log of changes of PostgreSQL fetches rows: the latest rows of a table, and very large rows. */
import assert from 'node:assert/strict';
import { usePostgresLog } from './postgres-log.ts';

describe("the rows in PostgreSQL's log of changes", () => {
  const { open, tryOut } = usePostgresLog();

  it('should list the latest rows, and log the removal of a row that nothing refers to', async () => {
    const log = await open(`CREATE TABLE "r" (id int PRIMARY KEY); CREATE TABLE part (id int REFERENCES r);
      INSERT INTO r VALUES (1), (2); INSERT INTO part VALUES (1)`);
    const position = await log.mark();
    const rows = await log.listRows('r', undefined);
    assert.deepEqual(await Promise.all(rows.map((row) => row.remove())), [true, false]);
    assert.deepEqual(
      (await log.read(position)).map(({ before }) => before),
      [rows[0].values],
    );
  });

  it('should undo rows so large that they are stored apart, and fill the queue', async () => {
    const log = await open('CREATE TABLE file (id int, content text)');
    const large = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 500) i)";
    const changes = await tryOut(
      log,
      `INSERT INTO file SELECT n, CASE n WHEN 1 THEN ${large} END FROM generate_series(1, 5000) n`,
    );
    assert.equal(changes[0][2].content.length, 16_000);
  });
});
