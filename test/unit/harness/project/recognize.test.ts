/** The first bytes of databases and of other services. */
import assert from 'node:assert/strict';
import { isHttp, recognizeHandshake } from '../../../../harness/project/recognize.ts';

const toBytes = (text) => Buffer.from(text, 'latin1');
const TLS = '\x16\x03\x01\x02\0';

describe('the first bytes of a connection', () => {
  for (const [title, sender, text, kind, isSupported = true] of [
    ['a login to PostgreSQL', 'client', '\0\0\0\x12\0\x03\0\0user\0ann\0\0', 'postgres'],
    ['a login with a later protocol', 'client', '\0\0\x01\n\0\x03\x27\x0f_pq_.test\0', 'postgres'],
    ['a request for TLS', 'client', '\0\0\0\x08\x04\xd2\x16\x2f', 'postgres'],
    ['a request for GSSAPI', 'client', '\0\0\0\x08\x04\xd2\x16\x30', 'postgres'],
    ['direct TLS to PostgreSQL', 'client', `${TLS}\0\x10\0\r\0\x0b\npostgresql`, 'postgres', false],
    ["MariaDB's greeting", 'server', 'n\0\0\0\n5.5.5-10.11.6-MariaDB\0', 'mysql'],
    ['a login to MySQL', 'client', `\x55\0\0\x01${'\xff'.repeat(9)}${'\0'.repeat(23)}root\0`, 'mysql'],
    ["MySQL's X protocol", 'server', '\x05\0\0\0\x0b\x08\x05\x1a\0', 'mysql', false],
    ['a command of Redis', 'client', '*1\r\n$4\r\nPING\r\n', 'redis'],
    ['a typed command of Redis', 'client', 'PING\nset a 1\n', 'redis'],
  ])
    it(`should show a database in ${title}`, () => {
      assert.deepEqual(recognizeHandshake(sender, toBytes(text)), { kind, isSupported });
    });

  for (const [title, sender, text] of [
    ['HTTP', 'client', 'DELETE /a HTTP/1.1\r\n\r\nFLUSHALL\r\n'],
    ['TLS', 'client', `${TLS}\0\x10\0\x0b\0\x09\x08http/1.1`],
    ["Kafka's request for metadata", 'client', '\0\0\0\x19\0\x03\0\x01\0\0\0\x01\0\x06sarama'],
    ['Memcached', 'client', 'set a 0 0 1\r\n1\r\n'],
    ['a ping of ClamAV', 'client', 'PING\n'],
    ['SMTP', 'server', '220 mail ESMTP\r\n'],
    ['IMAP', 'server', '* OK ready\r\n'],
  ])
    it(`should show no database in ${title}`, () => {
      assert.equal(recognizeHandshake(sender, toBytes(text)), undefined);
    });

  it('should show HTTP in a request and in TLS that offers it, but not in other TLS', () => {
    const texts = [
      'GET / HTTP/1.1\r\n',
      'PRI * HTTP/2.0\r\n',
      `${TLS}\0\x10\0\x05\0\x03\x02h2`,
      `${TLS}\x02h2`,
      'GET key\r\n',
    ];
    assert.deepEqual(texts.map(toBytes).map(isHttp), [true, true, true, false, false]);
  });
});
