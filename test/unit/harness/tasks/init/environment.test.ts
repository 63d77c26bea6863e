/** From dependencies and an example of `.env` to the databases and variables of a target. */
import assert from 'node:assert/strict';
import { planEnvironment } from '../../../../../harness/tasks/init/environment.ts';
import { parseVariables } from '../../../../../harness/project/variables.ts';

function plan(packages: string[], ...lines: string[]) {
  const { databases, settings } = planEnvironment(packages, parseVariables(lines.join('\n')));
  const { PORT, ...codes } = Object.fromEntries(settings.map(({ name, code }) => [name, code]));
  assert.equal(PORT, 'port');
  const open = settings.filter(({ todo }) => todo !== undefined).map(({ name }) => name);
  return { databases: Object.fromEntries(databases), codes, open };
}

/** Each row has a line of the example, and the code that the target must have for it. */
function assertCodes(packages: string[], rows: Record<string, string>): void {
  const { codes } = plan(packages, ...Object.keys(rows));
  const expected = Object.entries(rows).map(([line, code]) => [/\w+/.exec(line)[0], code]);
  assert.deepEqual(codes, Object.fromEntries(expected));
}

describe('the environment that init writes', () => {
  it('should find databases by scheme, name, port, dialect or driver', () => {
    for (const [packages, lines, databases] of [
      [[], ['STORE=postgresql://a/b', 'CACHE=rediss://c'], { postgres: 'db', redis: 'redisDb' }],
      [[], ['MYSQL_HOST=a'], { mysql: 'db' }],
      [['pg', 'mysql2'], ['DB_HOST=a', 'DB_PORT=3306'], { mysql: 'db' }],
      [['pg', 'mysql2'], ['DB_HOST=a', 'DB_DIALECT=mariadb'], { mysql: 'db' }],
      [['pg', 'mysql2'], ['DB_HOST=a'], { postgres: 'db' }],
      [['bullmq'], [], { redis: 'db' }],
      [['pg'], ['REDIS_ENABLED=false', '# MYSQL_URL=mysql://a'], { postgres: 'db' }],
      [['mongoose'], ['DATABASE_URL=mongodb://a/b'], {}],
    ])
      assert.deepEqual(plan(packages, ...lines).databases, databases, String(lines));
  });

  it('should connect every form of variable to its database', () => {
    assertCodes(['pg'], {
      'DATABASE_URL_TEST=postgres://ann:hunter2@db.example.com/shop': 'db.url',
      '# DIRECT_URL=postgres://db.example.com/shop': 'db.url',
      'DB_HOST=db.example.com': 'db.host',
      'DB_PORT=6543': 'db.port',
      'DB_USERNAME=ann': "'postgres'",
      'DB_PASS=hunter2': "'unused'",
      'POSTGRES_DB=shop': "'postgres'",
      'DB_SSL=true': "'false'",
      'PGHOST=': 'db.host',
      'PGSSLMODE=require': "'disable'",
      'QUEUE_HOST=queue.example.com': 'redisDb.host',
      'QUEUE_PORT=6379': 'redisDb.port',
      'REDIS_PASSWORD=hunter2': "''",
      'REDIS_DB=4': '0',
    });
  });

  it('should lead all other addresses to the instance or the mock, and leave none empty', () => {
    assertCodes(['pg'], {
      'DATABASE_URL=': 'db.url',
      'APP_PORT=3000': 'port',
      'HOST=0.0.0.0': 'host',
      'APP_URL=https://shop.example.com': '`http://${host}:${port}`',
      'PAYMENTS=https://key@pay.example.com': 'mock.url',
      'SENTRY_DSN=': 'mock.url',
      '# S3_ENDPOINT=': 'mock.url',
      'SMTP_HOST=mail.example.com': 'mock.host',
      'SMTP_PORT=587': 'mock.port',
      'MONGO_DB_HOST=mongo.example.com': 'mock.host',
      'BROKER=amqps://ann:hunter2@mq.example.com': '`amqp://${mock.host}:${mock.port}`',
      '# KAFKA=kafka.example.com:9092,10.0.0.2:9092': 'mock.addresses[0]',
      'METRICS_PORT=9100': '0',
    });
  });

  it('should copy only values of a harmless form', () => {
    assertCodes([], {
      'NODE_ENV=production': "'production'",
      'SIGN_UP=true': "'true'",
      'TOKEN_EXPIRES_IN=15m': "'15m'",
      'POOL_MAX=10': "'10'",
      'GREETING=': "''",
      'JWT_SECRET=': 'SECRET',
      'ADMIN_PASSWORD=test': 'SECRET',
      'MAX_KEY=123456': 'SECRET',
      '# STRIPE_KEY=sk_live_1': 'SECRET',
      'STRIPE=sk_live_1': "'TODO'",
      'DOOR_CODE=1234': "'TODO'",
      'UPSTREAM=db.example.com': "'TODO'",
    });
    assert.deepEqual(plan([], 'STRIPE=sk_live_1', '# COLOUR=red', 'DEBUG=1').open, ['STRIPE']);
  });

  it('should mark the name that it guesses for a database without a variable', () => {
    const { codes, open } = plan(['pg', 'ioredis'], 'DB_HOST=a');
    assert.deepEqual([codes, open], [{ DB_HOST: 'db.host', REDIS_URL: 'redisDb.url' }, ['REDIS_URL']]);
  });

  it("should read dotenv's syntax, and take no part of a value for a name", () => {
    const text = [
      '# Settings',
      'export A = 1 # one',
      'B="two # 2" # two',
      "C='first",
      "INNER=second'",
      'D=-----BEGIN PRIVATE KEY-----',
      'c2VjcmV0cw==',
      '-----END PRIVATE KEY-----',
      'E="unclosed',
      '# A=2',
      'F: ${A:?}',
    ].join('\n');
    const values = Object.fromEntries(parseVariables(text).map(({ name, value }) => [name, value]));
    assert.deepEqual(Object.keys(values), ['A', 'B', 'C', 'D', 'E', 'F']);
    assert.deepEqual([values.A, values.B, values.C], ['1', 'two # 2', 'first\nINNER=second']);
  });
});
