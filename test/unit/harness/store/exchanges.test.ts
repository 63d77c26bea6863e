import assert from 'node:assert/strict';
import { appendFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { learnFromHeader } from '../../../../harness/base/secrets/learn.ts';
import {
  EXCHANGES_LENGTH_MAX,
  ExchangeSpool,
  loadExchanges,
  writeExchanges,
} from '../../../../harness/store/exchanges.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { alone, history } from '../../checkers/histories.ts';

describe('the stored exchanges of a run', () => {
  let directory, spool;
  beforeEach(() => {
    directory = temporaryDirectory();
    spool = new ExchangeSpool(directory.path);
  });
  afterEach(() => {
    spool.close();
    directory.remove();
  });

  const add = (operation, fields) =>
    spool.add(operation, JSON.stringify({ operation, exchanges: [{ start: 0, isSent: true, ...fields }] }));

  it('should stay within their limit, and keep the culprit or else the end', () => {
    const count = 20_000;
    const entries = history(...Array.from({ length: count }, () => alone(0, 'read', null, 1)).flat());
    for (let operation = 0; operation < count; operation++)
      add(2 * operation, { response: 'x '.repeat(240) });
    assert.deepEqual(readdirSync(directory.path), [], 'the spool has no name');
    const failed = { valid: false, problems: [{ culprit: 2001 }] };
    for (const [checks, kept, dropped] of [
      [[failed], 2000, 2 * count - 2],
      [[], 2 * count - 2, 2000],
    ]) {
      const lines = spool.select(checks, entries);
      assert.ok(JSON.stringify(lines).length <= EXCHANGES_LENGTH_MAX + 2);
      const operations = new Set(lines.map(({ operation }) => operation));
      assert.deepEqual([operations.has(kept), operations.has(dropped)], [true, false]);
    }
  });

  it('should hide secrets in paths, bodies and errors, and keep other text', () => {
    learnFromHeader('authorization', 'Bearer eyJhbGciOi.eyJzdWIiOi.c2lnbmF0dXJl');
    add(0, {
      path: '/keys/colour?token=abc123xyz',
      body: '{"user":"anna","password":"hunter2"}',
      response: 'hello eyJhbGciOi.eyJzdWIiOi.c2lnbmF0dXJl, and eyJhbGci…',
      error: 'cannot reach postgres://anna:hunter2@db',
    });
    const text = JSON.stringify(spool.select([], []));
    assert.doesNotMatch(text, /hunter2|abc123xyz|eyJ/);
    assert.match(text, /colour.*anna.*hello/);
  });

  it('should load as they were written, without a damaged line', () => {
    assert.deepEqual(loadExchanges(directory.path), {});
    add(4, { node: 'n1', status: 200 });
    const exchanges = spool.select([], []);
    writeExchanges(directory.path, exchanges);
    appendFileSync(join(directory.path, 'exchanges.jsonl'), '{"operation":6,"exch');
    assert.deepEqual(loadExchanges(directory.path), { exchanges });
  });
});
