import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import {
  isAllowed,
  parseAllowed,
  suggestAllowed,
} from '../../../../../../harness/races/sources/in-tests/allow.ts';

const port = (host, number) => ({ host, endpoint: String(number) });
const socket = (endpoint) => ({ host: '', endpoint });

describe('the services that copies may reach', () => {
  it('should allow a port under each name of loopback, and no other port or host', () => {
    for (const address of ['localhost:1025', '127.0.0.1:1025', '[::1]:1025']) {
      const allows = (to) => isAllowed(to, [parseAllowed(address)], {});
      for (const host of ['localhost', '127.0.0.1', '::1']) assert.ok(allows(port(host, 1025)));
      for (const to of [port('localhost', 1026), port('mail.invalid', 1025), socket('1025')])
        assert.ok(!allows(to));
    }
  });

  it('should allow a socket by any path to it, and no other socket', () => {
    const allows = (path) => isAllowed(socket(path), [parseAllowed('./mail.sock')], {});
    assert.deepEqual(['mail.sock', resolve('mail.sock'), 'sms.sock'].map(allows), [true, true, false]);
  });

  it('should refuse other hosts, databases, and what is not an address', () => {
    for (const address of ['mail.invalid:25', '192.0.2.1:25', 'localhost.invalid:25', '[2001:db8::1]:25'])
      assert.throws(() => parseAllowed(address), /is not on loopback/);
    for (const address of [
      'localhost:5432',
      'localhost:03306',
      '[::1]:27017',
      '/run/postgresql/.s.PGSQL.5433',
    ])
      assert.throws(() => parseAllowed(address), /only the databases that splitbrain starts/);
    for (const address of [
      '',
      '1025',
      ':1025',
      'localhost',
      'localhost:0',
      'localhost:65536',
      'smtp://localhost:25',
    ])
      assert.throws(() => parseAllowed(address), /expected a port on loopback/);
    assert.throws(() => parseAllowed('localhost:25,localhost:26'), /repeat the option/);
  });

  it('should neither allow nor suggest a port that the URL of a database names', () => {
    const to = port('localhost', 1025);
    const database = { STORE: 'mongodb://localhost:1025/shop' };
    const others = { MAIL: 'smtp://localhost:1025', STORE: 'mongodb://ann:1025@localhost:10250/shop' };
    assert.deepEqual([isAllowed(to, [to], database), suggestAllowed(to, database)], [false, undefined]);
    assert.deepEqual([isAllowed(to, [to], others), suggestAllowed(to, others)], [true, 'localhost:1025']);
  });

  it('should suggest only addresses that work', () => {
    for (const to of [port('::1', 1025), port('0.0.0.0', 1025), socket('mail.sock'), socket('/run/mail')])
      assert.ok(isAllowed(to, [parseAllowed(suggestAllowed(to, {}))], {}));
    for (const to of [port('mail.invalid', 25), port('localhost', 27_017), socket('\0mail')])
      assert.equal(suggestAllowed(to, {}), undefined);
  });
});
