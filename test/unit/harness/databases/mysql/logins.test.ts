import assert from 'node:assert/strict';
import { MysqlLogins } from '../../../../../harness/databases/mysql/logins.ts';
import { CAPABILITY } from '../../../../../harness/databases/mysql/packets.ts';

const CACHING = 'caching_sha2_password\0';
const MODERN = CAPABILITY.database | CAPABILITY.plugins;

const toPacket = (sequence, body) => `${String.fromCharCode(body.length, 0, 0, sequence)}${body}`;

function toLogin(capabilities, rest) {
  const head = Buffer.alloc(32);
  head.writeInt32LE(capabilities);
  return toPacket(1, head.toString('latin1') + rest);
}

/** The client's bytes arrive one at a time. */
function connect() {
  const accounts = [];
  const { rewrite } = new MysqlLogins((account) => accounts.push(account));
  const pass = (way, text) => rewrite(way, Buffer.from(text, 'latin1')).toString('latin1');
  const respond = (text) => pass('back', text);
  respond(toPacket(0, `\n9.1.0\0salt\0${CACHING}`));
  return { accounts, respond, send: (text) => text.replaceAll(/./gs, (byte) => pass('forth', byte)) };
}

function logIn(capabilities = MODERN) {
  const connection = connect();
  connection.send(toLogin(capabilities, 'ann\0\0shop\0'));
  connection.respond(toPacket(2, '\0'));
  return connection;
}

describe('the logins to MySQL', () => {
  const CHANGE_USER = toPacket(0, '\u0011bob\0\u0003abcother\0-\0');

  it('should lose their password, also after a change of the plugin', () => {
    const { send, respond } = connect();
    assert.equal(send(toLogin(MODERN, 'ann\0\u0003abcshop\0')), toLogin(MODERN, 'ann\0\0shop\0'));
    assert.equal(respond(toPacket(2, `\u00FE${CACHING}`)), toPacket(2, `\u00FE${CACHING}`));
    assert.equal(send(toPacket(3, 'abc')), toPacket(3, ''));
    assert.equal(respond(toPacket(4, '\0')), toPacket(4, '\u0001\u0003') + toPacket(5, '\0'));
    assert.equal(send(toPacket(0, 'query')), toPacket(0, 'query'));
    assert.equal(respond(toPacket(1, '\0')), toPacket(1, '\0'));
  });

  it('should lose their password in a change of the user', () => {
    const { send, accounts } = logIn();
    const query = toPacket(0, 'query');
    assert.equal(send(query + CHANGE_USER), query + toPacket(0, '\u0011bob\0\0other\0-\0'));
    assert.equal(send(toPacket(2, 'abc')), toPacket(2, ''));
    assert.deepEqual(accounts.at(-1), { user: 'bob', name: 'other' });
  });

  it('should not be found in a statement, a file or a compressed stream', () => {
    const statement = toPacket(0, `\u0003${CHANGE_USER}`);
    const upload = statement + toPacket(255, 'a') + CHANGE_USER;
    assert.equal(logIn().send(upload), upload);
    assert.equal(logIn(MODERN | CAPABILITY.compress).send(CHANGE_USER), CHANGE_USER);
  });

  it("should name the server's plugin for a client that knows none, and hide it from that client", () => {
    const { send, respond } = connect();
    const login = toLogin(CAPABILITY.database, 'ann\0\u0003abcshop\0');
    assert.equal(send(login), toLogin(MODERN, `ann\0\0shop\0${CACHING}`));
    assert.equal(respond(toPacket(2, '\0')), toPacket(2, '\0'));
    assert.equal(send(CHANGE_USER), toPacket(0, `\u0011bob\0\0other\0-\0${CACHING}`));
    assert.match(respond(toPacket(1, `\u00FE${CACHING}`)), /mysql_native_password/);
    send(toPacket(2, 'abc'));
    assert.equal(respond(toPacket(3, '\0')), toPacket(3, '\0'));
  });
});
