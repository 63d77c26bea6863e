import assert from 'node:assert/strict';
import { SUPPORT } from '../../../../harness/project/databases.ts';
import { redirectPrisma } from '../../../../harness/project/redirect.ts';
import { redirectUrls } from '../../../../harness/project/routes.ts';

const redirect = (text) => redirectUrls(text, { servers: { postgres: 1 }, ownPorts: [1, 2], kinds: {} });

describe('the URLs for native code', () => {
  for (const [given, expected = given] of [
    ['psql postgres://ann@db/shop&&echo', 'psql postgres://ann@127.0.0.1:1/shop&&echo'],
    ['URL=postgresql://a:p(&@db:5/b?schema=c&ssl=1', 'URL=postgresql://a:p(&@127.0.0.1:1/b?schema=c'],
    ['{"url":"postgres://db/$NAME"}', '{"url":"postgres://127.0.0.1:1/$NAME"}'],
    ['postgres://localhost:2/second'],
    ['postgres://localhost:${PORT}/shop'],
    ['startsWith("postgres://")'],
    ['mysql://db/shop'],
  ])
    it(`should be ${expected} for ${given}`, () => assert.equal(redirect(given), expected));

  it("should be redirected in the options of Prisma's engine", () => {
    const describeOptions = (url) => ({
      datamodel: `url = "${url}"`,
      env: { URL: url },
      datasourceOverrides: { db: url },
      logQueries: false,
    });
    const addOn = {
      QueryEngine: function (...args) {
        this.args = args;
      },
    };
    redirectPrisma(addOn, redirect);
    const { args } = new addOn.QueryEngine(describeOptions('postgres://db/shop'), 'log');
    assert.deepEqual(args, [describeOptions('postgres://127.0.0.1:1/shop'), 'log']);
  });
});

describe('a login', () => {
  const createFilter = (kind) => SUPPORT[kind].acceptAnyLogin()({ host: '127.0.0.1', port: 1 })();

  for (const [given, expected = given] of [
    ['AUTH secret', 'AUTH default any'],
    ['auth ann secret', 'AUTH default any'],
    ['HELLO 3 AUTH ann secret SETNAME shop', 'HELLO 3 AUTH default any SETNAME shop'],
    ['SET auth secret'],
  ])
    it(`should reach Redis as ${expected} for ${given}`, () => {
      const encode = (line) => {
        const words = line.split(' ').map((word) => `$${word.length}\r\n${word}\r\n`);
        return `*${words.length}\r\n${words.join('')}*1\r\n$4\r\nPING\r\n`;
      };
      assert.equal(
        String(createFilter('redis').rewrite('forth', Buffer.from(encode(given)))),
        encode(expected),
      );
    });
});
