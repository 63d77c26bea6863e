import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { CookieJar } from '../../../../../harness/external/http/cookies.ts';

function jarWith(headers, path = '/login') {
  const jar = new CookieJar();
  for (const header of headers) jar.store(header, path);
  return (to = '/') => jar.list(to).map(({ name, value }) => `${name}=${value}`);
}

describe('the cookies of a user', () => {
  afterEach(() => mock.restoreAll());

  it('should keep the latest value as it is, whatever the domain and the scheme', () => {
    const secure = '__Secure-id=a=b%20"c"; Secure; HttpOnly; Domain=example.com; SameSite=Strict';
    const sent = jarWith(['lang=de', secure, ' lang = en ', 'no value', '=no name']);
    assert.deepEqual(sent(), ['lang=en', '__Secure-id=a=b%20"c"']);
  });

  it('should send a cookie only below its path, and the longest path first', () => {
    const sent = jarWith(['id=root; Path=/', 'id=api; pAtH=/api', 'own=1', 'odd=1; Path=x'], '/auth/login');
    assert.deepEqual(sent('/api/orders'), ['id=api', 'id=root']);
    assert.deepEqual(sent('/api'), ['id=api', 'id=root']);
    assert.deepEqual(sent('/apiary'), ['id=root']);
    assert.deepEqual(sent('/auth/logout'), ['own=1', 'odd=1', 'id=root']);
  });

  it('should delete a cookie that has expired, and only at the same path', () => {
    for (const end of ['Max-Age=0', 'max-age=-1', 'Expires=Thu, 01-Jan-1970 00:00:00 GMT']) {
      assert.deepEqual(jarWith(['id=1', `id=; ${end}`])(), []);
      assert.deepEqual(jarWith(['id=1', `id=; Path=/other; ${end}`])(), ['id=1']);
    }
  });

  it('should let time end a cookie, by Max-Age before Expires', () => {
    let nowMs = Date.parse('2030-01-01T00:00:00Z');
    mock.method(Date, 'now', () => nowMs);
    const minute = 'Expires=Tue, 01 Jan 2030 00:01:00 GMT';
    const sent = jarWith([`short=1; Max-Age=10; ${minute}`, `long=1; ${minute}`, 'ever=1; Expires=never']);
    assert.deepEqual(sent(), ['short=1', 'long=1', 'ever=1']);
    nowMs += 10_000;
    assert.deepEqual(sent(), ['long=1', 'ever=1']);
    nowMs += 50_000;
    assert.deepEqual(sent(), ['ever=1']);
  });
});
