import assert from 'node:assert/strict';
import { toKeyPattern, toRoute } from '../../../../harness/databases/route.ts';

const IDS = [
  '17',
  'ch_1',
  'deadbeef-0000-4000-8000-abcdefabcdef',
  'deadbeefcafe',
  'Xk3vQ9zLm2Pa7RtY0bNc',
  'kQzXwPbnRtYuLmAs',
  'ann@example.com',
  '2024-05-06',
];

describe('toRoute', () => {
  it('should keep words', () => {
    for (const path of [
      '/',
      '/api/v2/sign-in/',
      '/oauth2/resetPassword',
      '/.well-known/jwks.json',
      '/trpc/user.getById',
    ])
      assert.equal(toRoute(path), path);
  });

  it('should replace ids, and drop the query', () => {
    for (const id of IDS) assert.equal(toRoute(`/orders/${id}/pay?token=a/b`), '/orders/:id/pay');
  });
});

describe('toKeyPattern', () => {
  it('should keep words', () => {
    for (const key of ['stock', 'bull:{mail}:wait', 'rate_limit/sign-in'])
      assert.equal(toKeyPattern(key), key);
  });

  it('should replace ids, and leave no part of a token', () => {
    for (const id of [...IDS, 'ab/Cd3+x/ok', 'a-9Xk_ok', 'john.doe@example.com'])
      assert.equal(toKeyPattern(`cart:${id}:items`), 'cart:*:items');
    assert.equal(toKeyPattern('active-sessions-Xk3vQ9zLm2Pa'), 'active-sessions-*');
  });
});
