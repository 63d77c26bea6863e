import assert from 'node:assert/strict';
import { Users } from '../../../../../harness/external/http/users.ts';
import { Refusal } from '../../../../../harness/node/program.ts';
import { prepareRequests, send } from '../../../../../harness/races/execution/send.ts';

/** An instance that responds as the path says, and gives a new cookie with each response. */
function createSystem() {
  const cookies = [];
  const users = new Users({ findAccess: () => access, report: () => undefined });
  const request = async (_port, path, { headers }) => {
    cookies.push(headers.cookie);
    return { status: Number(path.slice(1)), headers: { 'set-cookie': [`n=${cookies.length}`] }, text: '{}' };
  };
  const access = { reach: { http: '' }, timeoutMs: 600_000, user: users.user, request };
  return { cookies, access, system: { entries: ['app-1'], access: () => access } };
}

describe('a request that is raced', () => {
  const raise = (error) => () => Promise.reject(error);
  const CASES = {
    ok: [
      ({ user }) => user('ann').post('/201'),
      () => undefined,
      () => ({ status: 404, title: 'a body with a field of that name' }),
      () => new Response(null, { status: 204 }),
      () => ({ data: { paid: true } }),
      () => ({ imported: 3, errors: [{ message: 'line 4 is empty' }] }),
    ],
    refused: [
      ({ user }) => user('ann').post('/409'),
      ({ user }) => user('ann').request('/403'),
      raise(new Refusal('sold out')),
      raise(Object.assign(new Error('as axios throws it'), { response: { status: 422 } })),
      () => new Response(null, { status: 400 }),
      () => ({ data: null, errors: [{ message: 'as GraphQL says it' }] }),
    ],
    failed: [
      ({ user }) => user('ann').post('/500'),
      ({ user }) => user('ann').request('/503'),
      raise(new Error('connection reset')),
    ],
  };
  for (const [type, requests] of Object.entries(CASES))
    it(`should end as "${type}" by its status or its error`, async () => {
      for (const request of requests)
        assert.equal((await send('pay', request, createSystem().access)).outcome.type, type, String(request));
    });

  it('should tell a bug in its code from a network error of fetch', async () => {
    const { access } = createSystem();
    assert.ok((await send('pay', ({ nothing }) => nothing(), access)).bug instanceof TypeError);
    const lost = raise(new TypeError('fetch failed', { cause: new Error('reset') }));
    assert.partialDeepStrictEqual(await send('pay', lost, access), { bug: undefined, isLost: true });
  });

  it('should begin with the cookies of the starting state, and keep those that it gets meanwhile', async () => {
    const { system, access, cookies } = createSystem();
    const prepare = async ({ user }) => {
      await user('ann').post('/200');
      return {
        twice: () =>
          user('ann')
            .post('/200')
            .then(() => user('ann').post('/200')),
      };
    };
    const { requests } = await prepareRequests(prepare, system, 600_000);
    await send('twice', requests.twice, access);
    await send('twice', requests.twice, access);
    assert.deepEqual(cookies, [undefined, 'n=1', 'n=2', 'n=1', 'n=4']);
  });
});

describe("a target's requests", () => {
  for (const [what, prepare, message] of [
    ['returns nothing', () => undefined, /expected a function for each request.*got nothing/],
    ['returns a list', () => [() => 1], /expected a function for each request/],
    ['sends a request itself', ({ user }) => ({ pay: user('ann').post('/500') }), /"pay" is not a function/],
    ['is refused', ({ user }) => user('ann').post('/401'), /requests failed: status 401/],
    ['calls an operation without start', ({ operations }) => operations.buy(), /no start function/],
  ])
    it(`should be refused if it ${what}`, async () => {
      await assert.rejects(prepareRequests(prepare, createSystem().system, 600_000), {
        name: 'UsageError',
        message,
      });
    });
});
