import assert from 'node:assert/strict';
import { invariants } from '../../../../../../checkers/standard/invariants.ts';
import { attributeStatements } from '../../../../../../harness/run/checks/evidence/attribute.ts';
import { withStatements } from '../../../../../../harness/run/checks/evidence/statements.ts';
import { formatProofTable } from '../../../../../../reports/proof-table.ts';
import { buildScene } from '../../../../../../reports/scene.ts';

const REQUESTS = ['a', 'b', 'c', 'd'];

/**
 * Each step is `sender: text → outcome`, 10 ms after the last. The sender `-` is a worker. The invariant held at the
 * start, and was violated at the step `seen`, or at the end.
 */
function explain(row, reads, steps, { failed = '', isTraced = true } = {}) {
  const time = (steps.includes('seen') ? steps.indexOf('seen') : steps.length) * 10e6;
  const call = (type, at) => (f, process) => {
    const last = steps.findLastIndex((step) => step.startsWith(`${f}:`));
    const ended = type === 'ok' && failed === f ? 'info' : type;
    return { f, process, type: ended, value: null, node: 'app-1', time: at * (last * 10e6 + 1e6) };
  };
  const value = { name: 'rule', checks: 1, hasChanged: true, broken: { rows: [row], count: 1, heldNs: 0 } };
  const history = [
    ...REQUESTS.map(call('invoke', 0)),
    ...REQUESTS.map(call('ok', 1)),
    { f: 'invariants', process: 'nemesis', type: 'info', time, value },
  ].map((entry, index) => ({ ...entry, index }));
  const open = new Set();
  const saved = steps.flatMap((step, at) => {
    const [, sender, text, outcome = 'ok'] = /^(.): (.*?)(?: → (.*))?$/.exec(step) ?? [];
    if (sender === undefined) return [];
    const continues = open.has(sender);
    if (text === 'BEGIN') open.add(sender);
    const connection = REQUESTS.indexOf(sender);
    const traced = isTraced && { operation: connection < 0 ? null : connection };
    const from = connection < 0 ? 'mailer' : 'app-1';
    return { atMs: at * 10, from, to: 'db', connection, text, outcome, continues, fault: '', ...traced };
  });
  const statements = attributeStatements(saved, { history, startedMs: 0 });
  const violated = [{ name: 'rule', reads: { db: Array.isArray(reads) ? { wire: 'postgres', tables: reads } : reads } }];
  const problem = withStatements(invariants.check(history).problems[0], { history, statements, violated });
  const terminal = formatProofTable(buildScene(problem, { history, plan: {}, results: {} }), 90, 6).join('\n');
  return { ...problem, terminal, culprits: problem.operations.map((index) => REQUESTS[index]).join('') };
}

describe('the culprits of a violated invariant', () => {
  const check = (who, id) => `${who}: SELECT FROM follows WHERE person = $1 -- ${id} → SELECT 0`;
  const insert = (who, id, rows = 1) => `${who}: INSERT INTO follows VALUES ($1) -- ${id} → INSERT 0 ${rows}`;
  const follows = (steps, more) => explain({ person: 3 }, ['follows'], steps, more);

  it('should be the writers of a duplicate, and not those of other rows, tables or times', () => {
    const race = [check('a', 3), check('b', 3), check('c', 2), insert('a', 3), insert('b', 3), insert('c', 2)];
    const others = ['d: INSERT INTO comment VALUES (3) → INSERT 0 1', insert('d', 3, 0), 'seen', insert('d', 3)];
    const { culprits, explanation, remark } = follows([...race, ...others]);
    assert.deepEqual([culprits, remark], ['ab', undefined]);
    assert.match(explanation, /written to follows by the operations shown\. They raced/);
  });

  it('should not have a writer whose row was deleted, or rolled back', () => {
    const end = [insert('c', 3), insert('d', 3)];
    const remove = (id) => `b: DELETE FROM follows WHERE person = ${id} → DELETE 1`;
    assert.equal(follows([insert('a', 3), remove(3), ...end]).culprits, 'cd');
    assert.equal(follows([insert('a', 3), remove(2), ...end]).culprits, 'acd');
    assert.equal(follows(['a: BEGIN', insert('a', 3), 'a: ROLLBACK → ROLLBACK', ...end]).culprits, 'cd');
    assert.equal(follows(['a: BEGIN', insert('a', 3), 'a: COMMIT → COMMIT', ...end]).culprits, 'acd');
  });

  it('should be both sides of an orphan, whichever comes last', () => {
    const orphan = (steps) => explain({ id: 17, post_id: 4 }, ['post', 'reply'], steps).culprits;
    const publish = 'd: INSERT INTO post (id) VALUES (4) → INSERT 0 1';
    const read = 'a: SELECT FROM post WHERE id = 4 → SELECT 1';
    const reply = 'a: INSERT INTO reply (post_id) VALUES (4) → INSERT 0 1';
    const clear = 'b: DELETE FROM reply WHERE post_id = 4 → DELETE 0';
    const remove = 'b: DELETE FROM post WHERE id = 4 → DELETE 1';
    const other = 'c: DELETE FROM post WHERE id = 5 → DELETE 1';
    assert.equal(orphan([publish, read, clear, remove, other, reply]), 'ab');
    assert.equal(orphan([publish, clear, read, reply, remove, other]), 'ab');
  });

  const read = (who, id, value, lock = '') => `${who}: SELECT n FROM account WHERE id = ${id}${lock} → SELECT 1: ${value}`;
  const write = (who, id, value) => `${who}: UPDATE account SET n = $1 WHERE id = $2 -- ${value}, ${id} → UPDATE 1`;
  const sum = (steps, more) => explain({ sum: 395 }, ['account'], steps, more);
  const SERIAL = [read('c', 2, 100), write('c', 2, 1), read('d', 2, 1), write('d', 2, 7)];

  it('should be the two sides of a lost update for a sum, unless the read has waited for a lock', () => {
    const steps = (lock) => [read('a', 1, 100, lock), read('b', 1, 100, lock), write('a', 1, 95), write('b', 1, 90)];
    assert.equal(sum([...steps(''), ...SERIAL]).culprits, 'ab');
    assert.match(sum([...steps(' FOR UPDATE'), ...SERIAL]).terminal, /only the last writers, and so a guess/);
  });

  it('should be the request that was interrupted, or caught between its writes', () => {
    assert.equal(sum([write('a', 1, 95), ...SERIAL], { failed: 'a' }).culprits, 'a');
    assert.equal(sum([write('b', 1, 95), ...SERIAL, 'seen', write('b', 3, 105)]).culprits, 'b');
  });

  it("should be found in MySQL's and Redis's statements", () => {
    const get = (who, id) => `${who}: SELECT \`n\` FROM \`shop\`.\`account\` WHERE \`id\` = ? -- ${id} → SELECT 1: 9`;
    const set = (who, id) => `${who}: UPDATE \`account\` SET \`n\` = ? WHERE \`id\` = ? -- 8, ${id} → UPDATE 1`;
    const sql = [get('a', 1), get('b', 1), get('c', 2), set('a', 1), set('c', 2), set('b', 1)];
    assert.equal(explain(false, { wire: 'mysql', tables: ['account'] }, sql).culprits, 'ab');
    const commands = ['a: GET n → 1', 'c: GET n → 1', 'b: GET m → 1', 'd: GET m → 1', 'a: SET n 2', 'c: SET n 2'];
    const redis = [...commands, 'b: SET m 2', 'd: SET m 2'];
    assert.equal(explain(false, { wire: 'redis', tables: ['n'] }, redis).culprits, 'ac');
  });

  it('should be named as background work, or as a guess', () => {
    const worker = follows([insert('a', 2), insert('-', 3), insert('-', 3)]);
    assert.deepEqual([worker.culprits, worker.terminal], ['', 'Written by background work on mailer.']);
    assert.deepEqual(worker.statements.columns, ['time', 'other work on mailer']);
    const untraced = follows([insert('a', 3), insert('b', 3), insert('c', 2), insert('d', 1)], { isTraced: false });
    assert.match(untraced.terminal, /a guess/);
  });

  it("should keep the checker's guess if no statement shows a write", () => {
    assert.match(follows(['a: SELECT follow(3) → SELECT 1']).explanation, /The operations shown are a guess/);
  });

  it('should keep their writes in the table, whatever else they send', () => {
    const noise = Array.from({ length: 50 }, () => 'b: SELECT FROM comment → SELECT 0');
    const { statements } = follows([check('a', 3), check('b', 3), insert('a', 3), insert('b', 3), ...noise]);
    assert.equal(JSON.stringify(statements.rows).match(/follows/g).length, 4);
    assert.match(statements.title, /40 of 54/);
  });
});
