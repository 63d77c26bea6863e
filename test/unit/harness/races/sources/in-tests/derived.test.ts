import assert from 'node:assert/strict';
import { RequestMemory } from '../../../../../../harness/races/sources/in-tests/derived/memory.ts';
import { listDerivedPairs } from '../../../../../../harness/races/sources/in-tests/derived/pairs.ts';
import { withNewNames } from '../../../../../../harness/races/sources/in-tests/derived/respell.ts';
import { takeSample } from '../../../../../../harness/races/sources/in-tests/derived/sample.ts';
import { listSlots, replaceSlots } from '../../../../../../harness/races/sources/in-tests/derived/slots.ts';
import { Variants } from '../../../../../../harness/races/sources/in-tests/derived/variants.ts';
import { toStatement } from '../../runs.ts';

const toRequest = (path, body = '', headers = {}) => ({
  method: 'POST',
  path,
  headers,
  body: Buffer.from(body),
});

/** Each statement has found or changed one row, unless it names its outcome. */
function sample(name, request, texts, more = {}) {
  const sent = texts.map((text) => {
    const [sql, outcome = `${sql.split(' ')[0].replace('INSERT', 'INSERT 0')} 1`] = [text].flat();
    return toStatement([0, sql, outcome]);
  });
  const tables = sent.flatMap(({ footprint }) => footprint.writes.map((table) => ({ service: 'db', table })));
  const hasWritten = tables.length > 0;
  const recorded = {
    name,
    request,
    tables,
    hasWritten,
    mayWrite: true,
    effect: name,
    grants: [],
    start: [1],
  };
  return takeSample(
    { ...recorded, outcome: hasWritten ? 'ok' : 'refused', index: 0, needs: -1, ...more },
    'a',
    sent,
  );
}

function remember(...samples) {
  const memory = new RequestMemory();
  for (const earlier of samples) memory.add(earlier);
  return memory;
}

function vary(writer, tables, memory = remember(writer)) {
  const listRows = (table) => Promise.resolve((tables[table] ?? []).map((values) => ({ values })));
  return new Variants(writer, memory, new Map([['db', { listRows }]]));
}

const removeMember = (team, actor, member, path = `/teams/${team}/members/${member}`) =>
  sample(path.replaceAll(/\d+/g, ':id'), toRequest(path, '', { authorization: `Bearer token-of-${actor}` }), [
    `SELECT * FROM member WHERE team_id = ${team} AND user_id = ${actor}`,
    `DELETE FROM member WHERE team_id = ${team} AND user_id = ${member}`,
  ]);
const MEMBERS = [
  { team_id: 9, user_id: 91 },
  { team_id: 2, user_id: 21 },
  { team_id: 2, user_id: 22 },
];
const describeRequest = ({ path, headers }) => `${path} ${headers.authorization}`;

describe('the slots of a request', () => {
  const replace = (request, label, value) =>
    replaceSlots(request, new Map([[listSlots(request).find((slot) => slot.label === label), value]]));

  it('should change a short value only under its label, and keep all other bytes', () => {
    const request = toRequest('/a/1?to=1', '{ "from": 1, "big": 9007199254740993, "note": "a \\"1\\": 1" }');
    const changed = replace(request, 'from', '2');
    assert.equal(String(changed.body), String(request.body).replace('1', '2'));
    assert.equal(changed.path, '/a/1?to=1');
  });

  it('should change a long value everywhere, and encode it for each place', () => {
    const request = toRequest('/a/long-value?to=long-value', '["long-value"]', { 'x-team': 'long-value' });
    const { path, body, headers } = replace(request, 'a/:id', '"/&$1');
    assert.deepEqual(
      [path, JSON.parse(body), headers],
      ['/a/%22%2F%26%241?to=%22%2F%26%241', ['"/&$1'], { 'x-team': '"/&$1' }],
    );
  });

  it('should change a field of a form, but no body that is not text', () => {
    const form = toRequest('/', 'a=1&b=x+y', { 'content-type': 'application/x-www-form-urlencoded' });
    assert.equal(String(replace(form, 'a', '2').body), 'a=2&b=x%20y');
    const image = toRequest('/a/1', Buffer.from([0xff, 0x31]));
    assert.deepEqual(replace(image, 'a/:id', '2').body, image.body);
  });
});

describe('the variants of a request', () => {
  it("should take another id from the rows that fit the statement's other conditions", async () => {
    const writer = removeMember(2, 21, 22);
    const requests = await vary(writer, { member: MEMBERS }).changeId(writer.idSlots[1]);
    assert.deepEqual(
      requests.map(({ path }) => path),
      ['/teams/2/members/21', '/teams/2/members/91'],
    );
  });

  it("should swap actor and object, with a token from another user's response", async () => {
    const writer = removeMember(2, 21, 22);
    const logins = [21, 22].map((id) =>
      sample('login', toRequest('/'), [], { grants: [['token', `token-of-${id}`]] }),
    );
    const [request] = await vary(
      writer,
      { member: MEMBERS },
      remember(...logins, writer),
    ).swapActorAndObject();
    assert.equal(describeRequest(request), '/teams/2/members/21 Bearer token-of-22');
  });

  it('should map the removal of another member to the other member of the present fixture', async () => {
    const leave = removeMember(2, 21, 21, '/teams/2/leave');
    const [request] = await vary(leave, { member: MEMBERS }).adapt([removeMember(1, 11, 12)]);
    assert.equal(describeRequest(request), '/teams/2/members/22 Bearer token-of-21');
  });

  it('should map the removal of the user to the present user', async () => {
    const leave = removeMember(2, 21, 21, '/teams/2/leave');
    const [request] = await vary(leave, { member: MEMBERS }).adapt([removeMember(1, 11, 11)]);
    assert.equal(request.path, '/teams/2/members/21');
  });

  it('should rename what a request creates, and not what it looks up', () => {
    const request = toRequest('/', '{"email":"ann@example.org","teamId":7}', { 'idempotency-key': 'a1' });
    const invite = sample('invite', request, [
      'SELECT * FROM team WHERE id = 7',
      ["SELECT * FROM invite WHERE email = 'ann@example.org'", 'SELECT 0'],
      "INSERT INTO invite (email) VALUES ('ann@example.org')",
      "SELECT * FROM invite WHERE email = 'ann@example.org'",
    ]);
    const { body, headers } = withNewNames(invite, 1);
    assert.deepEqual(JSON.parse(body), { email: 'bnn@example.org', teamId: 7 });
    assert.equal(headers['idempotency-key'], 'b1');
  });
});

describe('the derived pairs of a test', () => {
  const save = (name, id = 1, more = {}) =>
    sample(
      name,
      toRequest(`/${name}`),
      [`SELECT * FROM cart WHERE id = ${id}`, `UPDATE cart SET a = 1 WHERE id = ${id}`],
      more,
    );
  const list = (earlier, present, barrier) =>
    listDerivedPairs([present], remember(...earlier, present), {
      findBarrier: ([at]) => (at === 0 ? barrier : undefined),
    })
      .filter(({ secondName, secondRoute, wayToLimit }) => secondName === secondRoute || wayToLimit)
      .map(({ writer, secondName, wayToLimit = '' }) =>
        `${writer.recorded.name}, ${secondName} ${wayToLimit}`.trim(),
      );

  it('should go back to an earlier test only if that has changed the same row, and an undo reaches it', () => {
    const earlier = [save('ship', 1, { start: [0] })];
    assert.deepEqual(list(earlier, save('bill')), ['ship, bill', 'bill, ship']);
    assert.deepEqual(list(earlier, save('bill', 2)), ['bill, ship']);
    assert.deepEqual(list(earlier, save('bill'), 'dropped a table'), ['bill, ship']);
  });

  it('should leave out requests that decide by nothing that the other request writes', () => {
    const log = (name) => sample(name, toRequest(`/${name}`), ["INSERT INTO event (kind) VALUES ('a')"]);
    assert.deepEqual(list([log('ping'), save('ship')], log('pong')), []);
  });

  it('should go to the limit only after a count', () => {
    const refuse = (statement) => sample('join', toRequest('/join'), [statement]);
    assert.deepEqual(list([], refuse('SELECT count(*) FROM guest')), ['join, another join remove']);
    assert.deepEqual(list([], refuse(['SELECT * FROM guest', 'SELECT 2'])), ['join, another join remove']);
    assert.deepEqual(list([], refuse('SELECT * FROM guest WHERE id = 1')), []);
  });
});
