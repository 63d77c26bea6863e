import assert from 'node:assert/strict';
import {
  findSecrets,
  hideInSql,
  hideInTexts,
  hidePasswords,
  hideSecrets,
} from '../../../../harness/base/passwords.ts';

/** Each text has `hunter2` where a secret is, and must keep all the rest. */
function assertHides(hide, texts) {
  for (const text of texts)
    it(`should ${text.includes('hunter2') ? 'hide only the secret of' : 'keep'} ${text}`, () => {
      assert.equal(hide(text), text.replaceAll('hunter2', '***'));
      assert.equal(hide(hide(text)), hide(text));
    });
}

describe('hidePasswords', () => {
  assertHides(hidePasswords, [
    'postgres://ann:hunter2@db/shop',
    "{ password: 'hunter2', user: 'ann' }",
    '{"accessToken":"hunter2","api_key":"hunter2","token":"17","key":"k1"}',
    String.raw`body "{\"token\":\"hunter2\",\"user\":\"ann\"}"`,
    '{"user":"ann","password":"hunter2',
    "ALTER ROLE ann PASSWORD 'hunter2'",
    'host=db password=hunter2 user=ann',
    'GET /orders?api_key=hunter2&page=2',
    'X-Api-Key: hunter2',
    'Authorization: Bearer hunter2',
    'Key (id, token)=(7, hunter2) already exists.',
    "STATEMENT:  INSERT INTO session (id, token) VALUES ('s1', 'hunter2')",
    'postgres://ann@db:5432/shop',
    'password authentication failed for user "ann"',
    `Unexpected token '<', "<html>" is not valid JSON`,
    'invalid token: expired',
    'resetPassword: 3 of 10 failed',
    'granted token=17, then {"token":18,"holder":"n1"}',
    "the token's owner is n1",
    'Bearer authentication failed',
  ]);

  it('should hide the whole of a secret that has delimiters in it', () => {
    assert.equal(hidePasswords('redis://:hun@ter2@db'), 'redis://:***@db');
    assert.equal(hidePasswords('{"password":"hun\\"ter2"}'), '{"password":"***"}');
  });
});

describe('hideInSql', () => {
  assertHides(hideInSql, [
    "INSERT INTO u (name, password) VALUES ('ann', crypt('hunter2', 'hunter2')), ('bob', 'hunter2')",
    "UPDATE u SET name = 'ann', \"apiKey\" = 'hunter2' WHERE id = 'u1' AND 'hunter2' = token",
    "UPDATE u SET password = CASE WHEN a AND b THEN 'hunter2' END WHERE name IN ('ann', 'bob')",
    "SELECT token /* ann's */ FROM session WHERE name = 'ann'",
    "INSERT INTO u (name, token) SELECT 'hunter2'::text, 'hunter2'",
    "INSERT INTO tokens VALUES ('hunter2')",
    "INSERT INTO notes VALUES ('ann', 'forgot her password')",
    "UPDATE locks SET token = '17' WHERE name = 'a'",
  ]);
});

describe('hideSecrets', () => {
  it('should hide the values of secret fields at any depth, and keep the others', () => {
    const row = { id: 7, api_key: 'a', user: { password: 1234, tokens: ['b'], url: 'redis://:c@db' } };
    assert.deepEqual(hideSecrets(row), {
      id: 7,
      api_key: '***',
      user: { password: '***', tokens: ['***'], url: 'redis://:***@db' },
    });
  });

  it('should keep fencing tokens, labels and absent secrets, without a copy', () => {
    const rows = [{ token: 17 }, { token: '17' }, { token: 'work 3' }, { password: null, hasSecret: true }];
    assert.equal(hideSecrets(rows), rows);
  });
});

describe('hideInTexts', () => {
  it('should keep what stands under the name of an operation', () => {
    const counts = { resetPassword: { ok: 3, error: 'password=hunter2' } };
    assert.deepEqual(hideInTexts(counts), { resetPassword: { ok: 3, error: 'password=***' } });
  });

  it('should hide a known secret where it has no name, unless it is a common word', () => {
    const known = findSecrets([{ password: 'hunter2' }, { password: 'unknown' }, { user: 'ann-1234' }]);
    assert.equal(hideInTexts('unknown login ann-1234/hunter2.', known), 'unknown login ann-1234/***.');
  });
});
