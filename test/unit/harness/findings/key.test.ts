import assert from 'node:assert/strict';
import { covers, formatName, parseName } from '../../../../harness/findings/key.ts';

describe('the key of a finding', () => {
  it('should have a name on one line, which matches as well as the name with its control characters', () => {
    const key = { check: 'assertions', kind: 'ordered\u0007\nPASS' };
    assert.equal(formatName(key), 'assertions: ordered PASS');
    for (const name of [formatName(key), `assertions: ${key.kind}`])
      assert.ok(covers(parseName(`${name} under kill`, 'user'), parseName(formatName(key)), ['kill:one']));
  });

  const KEYS = {
    'run-away': { check: 'run-away' },
    'crash [Error: no …]': { check: 'crash', origin: 'Error: no …' },
    'logs: an error: crashed': { check: 'logs', kind: 'an error: crashed' },
    'races: lost update [cart:[*]]': { check: 'races', kind: 'lost update', origin: 'cart:[*]' },
    'own: a [b] [c]': { check: 'own', kind: 'a [b]', origin: 'c' },
    'uncaught: error [boom, thrown in f of a.ts] without faults': {
      check: 'uncaught',
      kind: 'error',
      origin: 'boom',
      thrownIn: 'f of a.ts',
      triggers: [[]],
    },
    'safe: lost under kill and pause or statements:reply': {
      check: 'safe',
      kind: 'lost',
      triggers: [['kill', 'pause'], ['statements:reply']],
    },
  };
  for (const [name, key] of Object.entries(KEYS))
    it(`should be written as "${name}", and be read from that`, () => {
      assert.equal(formatName(key), name);
      assert.deepEqual(parseName(name, 'user'), key);
    });

  const means = (given, name) => covers(parseName(given, 'user'), parseName(name));

  it('should take the end of a kind for neither an origin nor faults', () => {
    assert.ok(means('own: a [b]', 'own: a [b] [c]') && means('own: a under kill', 'own: a under kill'));
    assert.ok(!means('own: a', 'own: a [b] [c]') && !means('own: a', 'own: a under kill'));
  });

  it('should not take the star of a pattern of keys for a wildcard', () => {
    const given = 'races: lost update [user:*]';
    assert.ok(means(given, given) && means('races: lost update [user*]', given));
    assert.ok(!means(given, 'races: lost update [user:*:balance]'));
  });
});
