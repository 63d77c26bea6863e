import assert from 'node:assert/strict';
import {
  hideInCode,
  hideInSql,
  hidePasswords,
  hideSecrets,
  listSecretSettings,
  namesSecret,
  namesSecretHeader,
  namesSecretVariable,
} from '../../../../harness/base/passwords.ts';

/** Each text has `hunter2` where a secret is, and must keep all the rest. */
function assertHides(hide, texts) {
  for (const text of texts)
    it(`should ${text.includes('hunter2') ? 'hide only the secret of' : 'keep'} ${text}`, () => {
      assert.equal(hide(text), text.replaceAll('hunter2', '***'));
      assert.equal(hide(hide(text)), hide(text));
    });
}

describe('the names of secrets', () => {
  const EVIDENCE =
    `passenger compass COMPASS bypass passed PASS PWD OLDPWD author boarding_pass firstPass pass_count
    tokenizer secretary`.split(/\s+/);

  it('should include short forms of "password", in each place', () => {
    for (const name of [
      'DB_PASS',
      'MYSQL_PWD',
      'smtpPass',
      'db-pass',
      'PGPASS',
      'pwd_hash',
      'pass',
      'apiKey',
    ])
      assert.ok(namesSecret(name) && namesSecretHeader(name) && namesSecretVariable(name), name);
  });

  it('should not include words that only resemble them', () => {
    assert.deepEqual(EVIDENCE.filter(namesSecretHeader), []);
    assert.deepEqual(['BYPASS_CACHE', 'KEYBOARD', 'SHIPPING'].filter(namesSecretVariable), []);
  });

  it('should include sessions only in headers, and keys only in variables', () => {
    const listPlaces = (name) =>
      [namesSecret, namesSecretHeader, namesSecretVariable].map((names) => names(name));
    assert.deepEqual(listPlaces('SESSION_ID'), [false, true, false]);
    assert.deepEqual(listPlaces('STRIPE_KEY'), [false, false, true]);
  });
});

describe('listSecretSettings', () => {
  const CASES = [
    ['INSERT INTO setting VALUES ($1, $2)', 'smtp_password', 'hunter2'],
    ['INSERT INTO s (value, name) VALUES ($1, $2), ($3, $4)', 'dark', 'theme', 'hunter2', 'api_key'],
    ['UPDATE `options` SET `option_value` = ? WHERE `option_name` = ?', 'hunter2', 'mailserver_pass'],
    ["UPDATE setting SET value = $1 WHERE key = 'secret_key_base'", 'hunter2'],
    ['UPDATE setting SET value = $1 WHERE name = $2', '8', 'password_min_length'],
    ['INSERT INTO audit VALUES ($1, $2)', 'password_changed', 'ann'],
    ['INSERT INTO audit (event, value) VALUES ($1, $2)', 'password', 'ann'],
    ['SELECT value FROM setting WHERE name IN ($1, $2)', 'smtp_password', 'theme'],
  ];
  for (const [sql, ...parameters] of CASES)
    it(`should find only the secret of ${sql} with ${parameters.join(', ')}`, () => {
      const secrets = parameters.filter((value) => value === 'hunter2');
      assert.deepEqual(listSecretSettings(sql, parameters), secrets);
    });
});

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
    'Authorization: Basic hunter2',
    '{"Authorization":"Token hunter2"}',
    'DB_PASS=hunter2 MYSQL_PWD="hunter2" PWD=/home/ann OLDPWD=/srv1',
    'UID=ann;PWD=hunter2;',
    "{ user: 'ann', pass: 'hunter2', passenger: 'bob1', compass: 'n1', author: 'eve1' }",
    '--b Content-Disposition: form-data; name="password" hunter2 --b Content-Disposition: form-data; name="user" ann',
    'form-data; name="password"\r\n\r\nhunter2\r\n--b--',
    "{ name: 'smtp_password', value: 'hunter2' }, { name: 'theme', value: 'dark1' }",
    '{"key":"api_key","value":"hunter2"}',
    "form.set('password', 'hunter2')",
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
    'the Basic plan, or Basic Membership',
    'did not pass "linearizable" in pass=2 with bypass=cache1',
    'SELECT ("password", "userId") FROM member',
  ]);

  it('should hide the whole of a secret that has delimiters in it', () => {
    assert.equal(hidePasswords(`sent Basic ${btoa('ann:hunter2')}.`), 'sent Basic ***.');
    assert.equal(hidePasswords('redis://:hun@ter2@db'), 'redis://:***@db');
    assert.equal(hidePasswords('{"password":"hun\\"ter2"}'), '{"password":"***"}');
  });
});

describe('hideInCode', () => {
  // Reports hide the secrets in all their texts once more.
  assertHides(
    (line) => hidePasswords(hideInCode(line)),
    [
      "await pool.query('INSERT INTO member (name, password) VALUES ($1, $2)', [name, 'hunter2']);",
      "await pool.query('INSERT INTO setting VALUES ($1, $2)', ['smtp_password', 'hunter2']);",
      'cursor.execute("UPDATE member SET api_key = ?", ("hunter2",))',
      "await pool.query('INSERT INTO member (name) VALUES ($1)', ['ann']);",
    ],
  );
});

describe('hideInSql', () => {
  assertHides(hideInSql, [
    "INSERT INTO u (name, password) VALUES ('ann', crypt('hunter2', 'hunter2')), ('bob', 'hunter2')",
    "UPDATE u SET name = 'ann', \"apiKey\" = 'hunter2' WHERE id = 'u1' AND 'hunter2' = token",
    "UPDATE u SET password = CASE WHEN a AND b THEN 'hunter2' END WHERE name IN ('ann', 'bob')",
    "SELECT token /* ann's */ FROM session WHERE name = 'ann'",
    "INSERT INTO u (name, token) SELECT 'hunter2'::text, 'hunter2'",
    "INSERT INTO setting VALUES ('smtp_password', 'hunter2'), ('theme', 'dark')",
    "UPDATE setting SET value = 'hunter2', author = 'ann' WHERE name = 'smtp_password'",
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

  it('should hide the value of a secret setting, and keep its name and other settings', () => {
    const others = [
      { name: 'theme', value: 'dark' },
      { name: 'password_min_length', value: '8' },
    ];
    assert.deepEqual(hideSecrets([{ id: 1, name: 'smtp_password', value: '1234' }, ...others]), [
      { id: 1, name: 'smtp_password', value: '***' },
      ...others,
    ]);
  });

  it('should keep fencing tokens, labels and absent secrets, without a copy', () => {
    const rows = [{ token: 17 }, { token: '17' }, { token: 'work 3' }, { password: null, hasSecret: true }];
    assert.equal(hideSecrets(rows), rows);
  });
});
