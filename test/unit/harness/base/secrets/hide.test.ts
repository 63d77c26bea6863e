import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { matchesHidden } from '../../../../../harness/base/passwords.ts';
import {
  hideInData,
  hideInJson,
  hideInLines,
  hideInStored,
  hideInStream,
  hideInTexts,
  hideInName,
  hideText,
  hideValues,
} from '../../../../../harness/base/secrets/hide.ts';
import { learnFromHeader } from '../../../../../harness/base/secrets/learn.ts';
import { learnConfiguration, learnVariables } from '../../../../../harness/base/secrets/variables.ts';
import { anySecret, findInText } from '../../../../support/secrets.ts';
import { sized } from '../../../../support/size.ts';

const RUNS = { seed: 1, numRuns: sized({ quick: 30, full: 500 }), endOnFailure: true };
const base64 = (text) => Buffer.from(text).toString('base64');

const SOURCES = {
  variable: (secret) => learnVariables({ SHOP_KEY: secret }),
  argument: (secret) => learnConfiguration({ args: ['--admin-password', secret] }),
  file: (secret) => learnConfiguration({ files: { 'shop.conf': `port = 1\nlicense_key = "${secret}"` } }),
  url: (secret) => learnVariables({ DB_URL: `postgres://ann:${encodeURIComponent(secret)}@db/shop` }),
  basic: (secret) => learnFromHeader('Authorization', `Basic ${base64(`ann:${secret}`)}`),
  field: (secret) => hideInData({ user: { password: secret } }),
  log: (secret) => hideText(`using ${JSON.stringify({ api_key: secret })}`),
};

const SPELLINGS = [
  (secret) => `refused ${secret}.`,
  (secret) => JSON.stringify({ body: JSON.stringify([secret]) }),
  (secret) => `GET /login/${encodeURIComponent(secret)}?${new URLSearchParams({ q: secret })}`,
  ...['a', 'an', 'ann'].map((user) => (secret) => base64(`${user}:${secret}`)),
];

describe('hiding by value', () => {
  for (const [source, learn] of Object.entries(SOURCES))
    it(`should hide the secret of a ${source} in every spelling, and keep JSON valid`, async () => {
      const secrets = anySecret().filter((secret) => source !== 'file' || !secret.includes('"'));
      await fc.assert(
        fc.property(secrets, (plain) => {
          // The registry keeps what earlier cases have taught it.
          const secret = plain.replace(/^.{3}/, source.slice(0, 3));
          const texts = SPELLINGS.map((spell) => spell(secret));
          for (const text of texts) assert.deepEqual(findInText(hideText(text), { secret }), ['secret']);
          learn(secret);
          const lines = hideInLines(`${texts.join('\n')}\n${JSON.stringify(texts)}`);
          assert.deepEqual(findInText(lines + hideInJson(JSON.stringify(texts)), { secret }), []);
          assert.equal(JSON.parse(lines.split('\n').at(-1)).length, texts.length);
          assert.equal(hideInLines(lines), lines);
        }),
        RUNS,
      );
    });

  it('should give one value one placeholder and two values two, also as keys', () => {
    const hidden = hideInData({ tokens: ['k3Jx9fT2a', 'k3Jx9fT2b'], owner: { k3Jx9fT2a: 'k3Jx9fT2b' } });
    const [first, second] = hidden.tokens;
    assert.match(`${first} ${second}`, /^hidden\(\w+\) hidden\(\w+\)$/);
    assert.notEqual(first, second);
    assert.deepEqual(hidden.owner, { [first]: second });
  });

  it('should give a placeholder that only the processes of one command can compute', () => {
    const shown = hideText('token=p8Qw2mZx7');
    const module = import.meta.resolve('../../../../../harness/base/secrets/hide.ts');
    const script = `process.stdout.write((await import(${JSON.stringify(module)})).hideText('token=p8Qw2mZx7'))`;
    const hideElsewhere = (env) =>
      execFileSync(process.execPath, ['--input-type=module', '-e', script], {
        env,
        stdio: 'pipe',
      }).toString();
    assert.equal(hideElsewhere(process.env), shown);
    assert.notEqual(hideElsewhere({}), shown);
  });

  it('should hide the beginning of a secret that was cut, but no word that merely begins like it', () => {
    learnVariables({ CUT_TOKEN: 'c7Hn4Rb8Lq2Vd6' });
    assert.equal(hideValues('got c7Hn4Rb8… and c7Hn4Rb8x'), 'got hidden-cut(CUT_TOKEN)… and c7Hn4Rb8x');
    assert.equal(hideInJson('["got c7Hn4Rb8Lq2","c7Hn4Rb8"]'), '["got hidden-cut(CUT_TOKEN)","c7Hn4Rb8"]');
  });

  it('should hide a short secret only as a whole word', () => {
    learnVariables({ SHORT_PASSWORD: 'abc4567' });
    assert.equal(hideValues('abc4567 abc45678'), 'hidden(SHORT_PASSWORD) abc45678');
  });

  it('should hide each line of a private key', () => {
    const pem = '-----BEGIN PRIVATE KEY-----\nMIIEvQ9k3Jx\nBADAN7fT2q\n-----END PRIVATE KEY-----\n';
    learnConfiguration({ files: { 'tls.pem': pem } });
    assert.match(hideValues('BADAN7fT2q'), /^hidden\(files\.tls\.pem/);
  });

  it('should keep common words, numbers, paths, and a password that is also the name of the user', () => {
    const variables = { PGPASSWORD: 'postgres', API_KEY: '1', PIN: '12345678', TLS_KEY: '/etc/tls/n1.key' };
    learnVariables({ ...variables, MYSQL_PASSWORD: 'shop_test1', MYSQL_USER: 'shop_test1' });
    const text = 'postgres 1 12345678 /etc/tls/n1.key shop_test1';
    assert.equal(hideText(text), text);
  });

  it("should hide the key of an API in a query, but not a register's", () => {
    assert.match(hideText('/?key=AIza4k9Jx2mQ7w'), /^\/\?key=hidden\(\w+\)$/);
    for (const text of ['/?key=3', '/?key=k12', '/?key=account-1234567']) assert.equal(hideText(text), text);
  });
});

describe('hiding by name', () => {
  it('should hide a common word in a text, but not in data that a checker compares', () => {
    const data = { password: 'test', error: 'password=test' };
    assert.deepEqual(hideInTexts(data), { password: 'test', error: 'password=***' });
    assert.equal(hideInStored(data), data);
  });

  it('should keep a count under the name of an operation, and large numbers, in a line of JSON', () => {
    const line = '{"resetPassword":3,"id":12345678901234567890,"error":"password=test"}\n';
    assert.equal(hideInLines(line), line.replace('=test', '=***'));
  });

  it('should keep fencing tokens, and values whose name is only about a secret', () => {
    hideInData([{ token: '1234567' }, { tokenHolder: 'broker-17' }, { token: 'invalid_signature' }]);
    const text = '1234567 broker-17 invalid_signature';
    assert.equal(hideValues(text), text);
  });

  it('should not take the argument or the error of an operation such as resetPassword for a secret', () => {
    const json = '{"f":"resetPassword","value":"member-4711","counts":{"resetPassword":"status-503x"}}';
    assert.equal(hideInJson(json), json);
    hideInTexts(JSON.parse(json));
    hideInData({ credentials: { user: 'member-4711', id: 'n3Kd8Wq1Zx5' } });
    assert.match(hideValues('member-4711 status-503x n3Kd8Wq1Zx5'), /^member-4711 status-503x hidden\(/);
  });

  it('should give a failure the same name in every run', () => {
    assert.equal(hideInName('token=v5Tg8Nc3 was refused: v5Tg8Nc3'), 'token=*** was refused: ***');
  });
});

describe('hideInStream', () => {
  it('should hide secrets in texts and in buffers, and pass other bytes on', async () => {
    learnVariables({ STREAM_KEY: 's4Df7Gh2Jk' });
    const stream = new PassThrough();
    hideInStream(stream);
    for (const chunk of ['s4Df7Gh2Jk ', Buffer.from('s4Df7Gh2Jk '), Buffer.from('s4Df7Gh2Jk \xFF', 'latin1')])
      stream.write(chunk);
    assert.equal(
      (await buffer(stream.end())).toString('latin1'),
      'hidden(STREAM_KEY) hidden(STREAM_KEY) hidden(STREAM_KEY) \xFF',
    );
  });
});

describe('matchesHidden', () => {
  it('should accept any text for a hidden part, and none for the rest', () => {
    const shown = 'a hidden(KEY) b *** c';
    assert.ok(matchesHidden(shown, 'a 1 b 2 c'));
    for (const text of ['x 1 b 2 c', 'a 1 x 2 c', 'a 1 b 2 x', 'a 1 b c'])
      assert.ok(!matchesHidden(shown, text), text);
  });
});
