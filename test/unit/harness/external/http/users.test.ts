/** `user(name)` and `state`, as a target's functions get them, against two servers on loopback. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { hideValues } from '../../../../../harness/base/secrets/hide.ts';
import { duringVisit } from '../../../../../harness/external/visit.ts';
import { HttpError, Refusal, running } from '../../../../../harness/index.ts';
import { clientOn, listening, release } from '../../../../fixtures/external/loopback.ts';

const COOKIE = 's%3Aq7Xk29fLm0Zp.c2lnbmF0dXJl';

/** The query says how to respond. By default, the response describes the request. */
function serve(node, seen) {
  return createServer(async (request, response) => {
    const { method, url, headers } = request;
    const bytes = await buffer(request);
    const { status = 200, text, ...more } = Object.fromEntries(new URL(url, 'http://a').searchParams);
    seen.push(`${method} ${url.split('?')[0]}`);
    if (url === '/login')
      response.writeHead(302, { location: '/home', 'set-cookie': `sid=${COOKIE}; Secure` }).end();
    else if (url === '/loop') response.writeHead(302, { location: '/loop' }).end();
    else
      response
        .writeHead(Number(status), more)
        .end(text ?? JSON.stringify({ node, method, url, headers, body: bytes.toString('latin1') }));
  });
}

async function start(client, { setup, ...parts } = {}) {
  const seen = [];
  const nodes = {
    a: { http: await listening(serve('a', seen)) },
    b: { http: await listening(serve('b', seen)) },
  };
  const system = running({ nodes, ...(setup && { setup }) });
  return { seen, ...(await clientOn({ system, client, ...parts })) };
}

/** A user outside any operation. */
async function startUser() {
  const { cluster, seen } = await start({});
  return { ann: cluster.system.access('a', 30_000).user('ann'), seen };
}

const logIn = ({ user }) => user('ann').post('/login');

describe('user(name)', () => {
  afterEach(release);

  it("should keep a user's cookies and headers from setup on, on every node, for one user and one run", async () => {
    const client = {
      who: async ({ user, value }) => {
        const { node, headers } = await user(value).get('/');
        return [node, headers.cookie ?? null, headers.authorization ?? null];
      },
      moveOn: () => Promise.reject(new Error('lost')),
    };
    async function setup(node) {
      await logIn(node);
      node.user('ann').headers.Authorization = 'Bearer 1';
    }
    const { perform } = await start(client, { setup });
    assert.deepEqual((await perform('who', 'ann')).value, ['a', `sid=${COOKIE}`, 'Bearer 1']);
    await perform('moveOn');
    assert.deepEqual((await perform('who', 'ann')).value, ['b', `sid=${COOKIE}`, 'Bearer 1']);
    assert.deepEqual((await perform('who', 'bob')).value, ['b', null, null]);
    assert.deepEqual((await (await start(client)).perform('who', 'ann')).value, ['a', null, null]);
  });

  it('should share `state` within one run', async () => {
    const client = { count: ({ state }) => (state.count = (state.count ?? 0) + 1) };
    const { perform } = await start(client, { setup: ({ state }) => (state.count = 10) });
    assert.deepEqual([(await perform('count')).value, (await perform('count')).value], [11, 12]);
    assert.equal((await (await start(client)).perform('count')).value, 1);
  });

  it('should take node and deadline from the call that sends, and not from the one that made the user', async () => {
    const { system } = (await start({})).cluster;
    const visit = (node, ms, work) => {
      const access = system.access(node, ms);
      return duringVisit({ access, harmless: 0 }, () => work(access));
    };
    const ann = visit('a', 0, ({ user }) => user('ann'));
    await assert.rejects(
      visit('a', 0, () => ann.get('/')),
      /the time of the operation was over/,
    );
    assert.equal((await visit('b', 30_000, () => ann.get('/'))).node, 'b');
    assert.equal((await ann.get('/')).node, 'a');
  });

  it('should send each kind of body with its type, and let options replace headers', async () => {
    const { ann } = await startUser();
    const send = async (method, ...rest) => {
      const got = await ann[method]('/', ...rest);
      return [got.method, got.headers['content-type'], got.body];
    };
    assert.deepEqual(await send('post', { a: [1] }), ['POST', 'application/json', '{"a":[1]}']);
    assert.deepEqual(await send('delete', 0), ['DELETE', 'application/json', '0']);
    assert.deepEqual(await send('post', null), ['POST', undefined, '']);
    assert.deepEqual(await send('put', 'tea'), ['PUT', 'text/plain; charset=utf-8', 'tea']);
    assert.deepEqual(await send('put', Uint8Array.of(1, 255, 3).subarray(1)), [
      'PUT',
      'application/octet-stream',
      '\xff\x03',
    ]);
    assert.deepEqual(await send('patch', new URLSearchParams({ a: '1&2' })), [
      'PATCH',
      'application/x-www-form-urlencoded',
      'a=1%262',
    ]);
    ann.headers['content-type'] = 'text/csv';
    assert.equal((await send('post', 'a'))[1], 'text/csv');
    assert.equal((await send('post', 'a', { headers: { 'Content-Type': undefined } }))[1], undefined);
    assert.equal(
      (await ann.get('/é b?a=1', { b: [2, 'x y'], c: undefined })).url,
      '/%C3%A9%20b?a=1&b=2&b=x+y',
    );
  });

  it('should send a form with files, whatever they contain', async () => {
    const { ann } = await startUser();
    const form = new FormData();
    form.append('a"b', '\r\n--splitbrain-boundary--\r\n');
    form.append('file', new Blob([Uint8Array.of(0, 255)], { type: 'image/png' }), 'x.png');
    const { headers, body } = await ann.post('/', form);
    const got = await new Response(Buffer.from(body, 'latin1'), { headers }).formData();
    assert.equal(got.get('a"b'), form.get('a"b'));
    const file = got.get('file');
    assert.deepEqual([file.name, file.type, ...(await file.bytes())], ['x.png', 'image/png', 0, 255]);
  });

  it('should name the slips of a caller, and send nothing', async () => {
    const { ann, seen } = await startUser();
    await assert.rejects(ann.post('http', '/orders'), /TypeError: user: expected a path .* got 'http'/);
    await assert.rejects(ann.get('/', { headers: { a: '1' } }), /TypeError: .* come after the body/);
    await assert.rejects(ann.post('/', Promise.resolve()), /TypeError: expected plain data/);
    await assert.rejects(ann.post('/', {}, { header: {} }), /TypeError: .* no option "header"/);
    assert.deepEqual(seen, []);
  });

  it('should resolve to the parsed body, throw by the status, and give any response to `request`', async () => {
    const { ann } = await startUser();
    assert.deepEqual([await ann.get('/?text=hi'), await ann.post('/?status=204')], ['hi', null]);
    for (const [status, kind] of [
      [400, Refusal],
      [499, Refusal],
      [500, HttpError],
    ])
      await assert.rejects(ann.post(`/?status=${status}&text=no`), (error) => {
        assert.deepEqual([error.status, error.text, error.message], [status, 'no', `status ${status}: no`]);
        return error instanceof kind;
      });
    const response = await ann.request('/?status=503&text=[1]&retry-after=1', { method: 'put' });
    assert.partialDeepStrictEqual(response, { status: 503, body: [1], headers: { 'retry-after': '1' } });
  });

  it('should follow redirects on the same node, except the one with which a form is done', async () => {
    const { ann, seen } = await startUser();
    await ann.post('/login');
    assert.deepEqual([seen, ann.cookies], [['POST /login'], { sid: COOKIE }]);
    assert.equal((await ann.get('/login')).url, '/home');
    assert.equal((await ann.request('/login')).headers.location, '/home');
    const moved = await ann.post('/?status=308&location=http://localhost/new', [1]);
    assert.partialDeepStrictEqual(moved, { node: 'a', method: 'POST', url: '/new', body: '[1]' });
    await assert.rejects(
      ann.get('/?status=302&location=//other.invalid/'),
      /other.invalid, which is not under test/,
    );
    await assert.rejects(ann.post('/?status=301&location=/new'), { name: 'HttpError', status: 301 });
    await assert.rejects(ann.get('/loop'), /too many redirects/);
  });

  it('should not take a redirect to the login page for a success, unless the operation always ends there', async () => {
    const redirectTo =
      (method) =>
      ({ user, value }) =>
        user('ann')[method](`/?status=302&location=${value}`);
    const { perform } = await start({
      write: redirectTo('post'),
      read: redirectTo('get'),
      signUp: redirectTo('post'),
    });
    const findType = async (f, location) => (await perform(f, location)).type;
    for (const f of ['write', 'read']) {
      assert.equal(await findType(f, '/authors?from=/login'), 'ok');
      assert.partialDeepStrictEqual(await perform(f, '/users/sign_in?token=1'), {
        type: 'info',
        error:
          'redirected to the login page /users/sign_in; if a fault may end a session, move the login to `connect`',
      });
      assert.equal(await findType(f, '/notes/1'), 'ok');
    }
    assert.deepEqual([await findType('signUp', '/login'), await findType('signUp', '/login')], ['ok', 'ok']);
  });

  it('should record a refusal as having no effect only if no other request may have written', async () => {
    const before = {
      nothing: () => undefined,
      read: ({ user }) => user('ann').get('/'),
      refusal: ({ user }) =>
        user('ann')
          .post('/?status=404')
          .catch(() => undefined),
      write: ({ user }) => user('bob').post('/'),
      error: ({ user }) => user('ann').request('/?status=500', { method: 'POST' }),
      helper: ({ post }) => post('http', '/'),
    };
    async function buy(call) {
      await before[call.value](call);
      await call.user('ann').post('/?status=409&text=sold out');
    }
    const { perform } = await start({ buy }, { setup: logIn });
    for (const first of ['nothing', 'read', 'refusal'])
      assert.partialDeepStrictEqual(await perform('buy', first), {
        type: 'fail',
        error: 'status 409: sold out',
      });
    for (const first of ['write', 'error', 'helper']) {
      const error = 'status 409: sold out, after a part of the operation was sent';
      assert.partialDeepStrictEqual(await perform('buy', first), { type: 'info', error });
    }
  });

  it('should send nothing more for an operation that was refused', async () => {
    const { promise: refused, resolve } = Promise.withResolvers();
    let late;
    function buy({ user }) {
      late = refused.then(() => user('ann').post('/late'));
      return Promise.all([late, user('ann').post('/?status=409')]);
    }
    const { perform, seen } = await start({ buy }, { setup: logIn });
    assert.equal((await perform('buy')).type, 'fail');
    resolve();
    await assert.rejects(late, /the operation was over/);
    assert.deepEqual(seen, ['POST /login', 'POST /']);
  });

  it('should keep cookies and tokens out of the history', async () => {
    const client = {
      async refuse({ user }) {
        user('ann').headers = {
          authorization: 'token 0123456789abcdef',
          'accept-language': 'en-GB-oxendict',
        };
        await user('ann').get('/', { status: 403, text: 'q7Xk29fLm0Zp 0123456789abcdef en-GB-oxendict' });
      },
      user: ({ user }) => user('ann'),
      async response({ user }) {
        const response = await user('ann').request('/login');
        assert.deepEqual(response.headers['set-cookie'], [`sid=${COOKIE}; Secure`]);
        return response;
      },
    };
    const { perform } = await start(client, { setup: logIn });
    const { error } = await perform('refuse');
    assert.match(hideValues(error), /^status 403: hidden\(\w+\) hidden\(\w+\) en-GB-oxendict$/);
    for (const f of ['user', 'response']) {
      const { type, value } = await perform(f);
      assert.equal(type, 'ok');
      assert.doesNotMatch(JSON.stringify(value), /q7Xk29|0123456789/);
    }
  });
});

describe("`session` as a client's name", () => {
  afterEach(release);
  const logInBySession = ({ session }) => session('ann').post('/login');
  const describeName = ({ session }) => [typeof session, `${session}`, { session }];

  it('should stay a string in a target that never calls it, whatever else the target calls', async () => {
    const driver = { session: (name) => name };
    const client = {
      name: (call) => [...describeName(call), driver.session(call.session) === call.connection],
      slip: () => driver.sesion(),
    };
    const { perform } = await start(client, { connect: ({ session }) => session });
    assert.deepEqual((await perform('name')).value, ['string', '0.0', { session: '0.0' }, true]);
    assert.match((await perform('slip')).error, /^client threw: driver.sesion is not a function/);
    assert.equal((await perform('name')).value[0], 'string');
  });

  it('should convert to the same string in a target that calls it', async () => {
    const { perform } = await start({ name: describeName }, { setup: logInBySession });
    assert.deepEqual((await perform('name')).value, ['function', '0.0', { session: '0.0' }]);
  });

  it('should be callable without setup: in a helper, by another name, and in connect', async () => {
    const callers = [
      { client: { buy: async (call) => void (await logInBySession(call)) } },
      { client: { buy: ({ session: as }) => as('ann').post('/login') } },
      {
        client: { buy: ({ connection }) => connection.post('/login') },
        connect: ({ session }) => session('ann'),
      },
    ];
    for (const { client, ...parts } of callers) {
      const { perform, seen } = await start(client, parts);
      assert.equal((await perform('buy')).type, 'ok');
      assert.deepEqual(seen, ['POST /login']);
    }
  });

  it('should not start an operation again that may have had an effect before its first call', async () => {
    let effects = 0;
    async function buy(call) {
      await setImmediate(effects++);
      await logInBySession(call);
    }
    const { perform } = await start({ buy });
    assert.match((await perform('buy')).error, /^the first call of session\(name\) .* write user\(name\)/);
    assert.equal(effects, 1);
    assert.equal((await perform('buy')).type, 'ok');
  });

  it('should stay a string beside `user`', async () => {
    const { perform } = await start({ name: describeName }, { setup: logIn });
    assert.deepEqual((await perform('name')).value, ['string', '0.0', { session: '0.0' }]);
  });

  it('should give the same users as `user`', async () => {
    const isSame = ({ session, user, value }) => session('ann') === user(value);
    const { perform } = await start({ isSame }, { setup: logInBySession });
    assert.equal((await perform('isSame', 'ann')).value, true);
    assert.equal((await perform('isSame', 'bob')).value, false);
  });
});

describe('a client function that calls `user`', () => {
  afterEach(release);

  for (const [when, type, work] of [
    ['at once', 'ok', logIn],
    ['after a wait', 'ok', (call) => setImmediate().then(() => logIn(call))],
    ['before a typo', 'info', ({ user }) => user('ann').psot('/')],
    ['before `session`', 'info', ({ user, session }) => [user('ann'), session('bob')]],
  ])
    it(`should run once if it does so ${when}`, async () => {
      const buy = mock.fn(work);
      const { perform } = await start({ buy });
      assert.deepEqual([(await perform('buy')).type, buy.mock.callCount()], [type, 1]);
    });

  it('should connect once', async () => {
    const connect = mock.fn(({ user }) => user('ann'));
    const { perform, seen } = await start({ buy: ({ connection }) => connection.post('/') }, { connect });
    await perform('buy');
    assert.deepEqual([seen, connect.mock.callCount()], [['POST /'], 1]);
  });
});
