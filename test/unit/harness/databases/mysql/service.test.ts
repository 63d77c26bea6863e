import assert from 'node:assert/strict';
import { splitScript } from '../../../../../harness/databases/mysql/script.ts';
import { mysql } from '../../../../../harness/databases/mysql/service.ts';

describe('mysql()', () => {
  it('should tell MariaDB from MySQL by the version', () => {
    assert.deepEqual(
      [undefined, 8, '5.7', '10.11', 11].map((version) => mysql(version && { version }).image),
      [{ debian: ['mariadb-server'] }, 'mysql:8', 'mysql:5.7', 'mariadb:10.11', 'mariadb:11'],
    );
  });

  it('should name a wrong option', () => {
    assert.throws(() => mysql({ version: 'latest' }), /mysql: version: expected a version/);
  });

  it('should refuse the simulator by name', () => {
    assert.throws(() => mysql().findServer(), { name: 'UsageError', message: 'mysql() cannot be simulated' });
  });
});

describe('splitScript', () => {
  const split = (script) => [...splitScript(script)].map(({ sql }) => sql.trim());

  it('should not split inside quotes and comments', () => {
    const statement = String.raw`DO 'a\';', "b;"";", ${'`c;`'} /* ; */ # ;` + '\n-- ;\n, 1--1';
    assert.deepEqual(split(`-- it's\n${statement};; DO 2\n`), [statement, 'DO 2']);
  });

  it('should follow DELIMITER only between statements, also with CRLF', () => {
    const lines = [
      'delimiter $$',
      'BEGIN DO 1; END$$',
      'DELIMITER ;',
      'CREATE TABLE t (',
      'delimiter char);',
    ];
    assert.deepEqual(split(lines.join('\r\n')), ['BEGIN DO 1; END', 'CREATE TABLE t (\r\ndelimiter char)']);
  });

  it('should keep the comments that the server runs, without the accounts of another server', () => {
    const data = "INSERT INTO t VALUES ('DEFINER=`a`@`b`')";
    const script = String.raw`/*M!999999\- enable the sandbox mode */ /*!40101 SET NAMES utf8mb4 */;`;
    assert.deepEqual(split(`${script} /*!50003 CREATE*/ /*!50017 DEFINER=\`a\`@\`%\`*/ TRIGGER t; ${data}`), [
      '/*!40101 SET NAMES utf8mb4 */',
      '/*!50003 CREATE*/ /*!50017 */ TRIGGER t',
      data,
    ]);
  });
});
