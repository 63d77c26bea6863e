import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hideInFile } from '../../../../../harness/base/secrets/hide.ts';
import { isSecretVariable, learnEnvFiles } from '../../../../../harness/base/secrets/variables.ts';

const judge = (entry) => isSecretVariable(...entry.split(/=(.*)/s, 2));

describe('isSecretVariable', () => {
  for (const entry of [
    'LICENSE_KEY=7d1x-9f3k',
    'PGPASSWORD=postgres',
    'npm_config_authToken=9f3k2abc',
    'AWS_SECRET_ACCESS_KEY=/k3Jx9/fT2+q',
    'DATABASE_URL=postgres://ann:hunter2@db/shop',
    'SENTRY_DSN=https://3e9r7d1x@errors.invalid/1',
    'SLACK_WEBHOOK_URL=https://hooks.invalid/T1/B2/x9f3k2',
  ])
    it(`should hide ${entry}`, () => assert.equal(judge(entry), true));

  for (const entry of [
    'BUG=lost-update',
    'PWD=/home/ann',
    'SSH_AUTH_SOCK=/tmp/ssh-x1/agent.7',
    'TLS_KEY_FILE=server1.key',
    'GOOGLE_APPLICATION_CREDENTIALS=/etc/google/account1.json',
    'TOKEN_TTL=3600s',
    'MAX_TOKENS=100',
    'USE_PASSWORD=true',
    'API_KEY=',
    'DATABASE_URL=postgres://ann@db/shop',
  ])
    it(`should show ${entry}`, () => assert.equal(judge(entry), false));
});

describe('learnEnvFiles', () => {
  it('should find the secrets of a file in any encoding', () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'splitbrain-env-'));
    for (const [encoding, mark] of [
      ['utf8', '\ufeff'],
      ['utf16le', '\ufeff'],
      ['latin1', ''],
    ] as const) {
      const secret = `7d1x-9f3k-${encoding}`;
      writeFileSync(join(directory.path, '.env'), `${mark}API_KEY=${secret}\r\n# Größe\r\n`, encoding);
      assert.equal(hideInFile('a.txt', secret), secret);
      learnEnvFiles(directory.path);
      assert.notEqual(hideInFile('a.txt', secret), secret);
    }
  });
});
