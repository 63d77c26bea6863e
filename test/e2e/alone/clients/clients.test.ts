/** What a run records of its client's requests, and whether it blames the client or the server. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { loadRun } from '../../../../harness/store/load.ts';
import { testCases } from '../../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { findFalseClaimsOfRun } from '../../../support/proofs/index.ts';

const TOKEN = 'c2VjcmV0LXRva2VuLTEyMw';
const LOAD = '--interval 2s --rate 40 --seed 1 --no-shrink';
const simulated = (client, more = '') =>
  `test ./target.ts --runtime sim --time-limit 8s --nemesis kill,pause ${LOAD} --param client=${client} ${more}`.trim();
const real = (client) =>
  `test ./target.ts --runtime process --time-limit 2s --nemesis none ${LOAD} --rate 200 --param client=${client}`;

const readLatest = (store, file) => readFileSync(join(store, 'latest', file), 'utf8');

/** The exchanges of each successful operation of this function. */
async function readExchanges(store, f) {
  const { history, exchanges } = await loadRun(join(store, 'latest'));
  const hasSucceeded = ({ index, process }) =>
    history.find((entry) => entry.index > index && entry.process === process)?.type === 'ok';
  const own = exchanges.filter(
    ({ operation }) => history[operation].f === f && hasSucceeded(history[operation]),
  );
  assert.ok(own.length > 0);
  return own.map((line) => ({ invoke: history[line.operation], exchanges: line.exchanges }));
}

async function assertWritesRecorded(_, store) {
  for (const { invoke, exchanges } of await readExchanges(store, 'write')) {
    const { node, method, path, body, status, response } = exchanges.at(-1);
    assert.deepEqual(
      [node, method, path, body, status],
      ['n1', 'PUT', `/${invoke.key}`, `{"value":${invoke.value}}`, 200],
    );
    assert.match(response, /^\{"swapped":true/);
  }
}

async function assertRedirectsRecorded(output, store) {
  await assertWritesRecorded(output, store);
  assert.doesNotMatch(output, /no request/);
  const routes = (await readExchanges(store, 'write')).map(({ exchanges }) =>
    exchanges.map(({ node, status }) => `${node} ${status}`).join(),
  );
  assert.deepEqual([...new Set(routes)].sort(), ['n1 200', 'n2 307,n1 200', 'n3 307,n1 200']);
  // The server repeats the token in its response.
  assert.match(
    readLatest(store, 'exchanges.jsonl'),
    /"headers":\["authorization"\].*seen.{5}Bearer hidden\(\w+\)/,
  );
  for (const file of readdirSync(join(store, 'latest'), { withFileTypes: true }).filter((each) =>
    each.isFile(),
  ))
    assert.ok(!readFileSync(join(file.parentPath, file.name), 'utf8').includes(TOKEN), file.name);
}

async function assertTrafficRecorded(_, store) {
  const reads = (await readExchanges(store, 'read')).map(({ exchanges }) => exchanges);
  for (const [{ traffic, body, response }, ...others] of reads) {
    assert.deepEqual([traffic.roundTrips, body, response, others], [1, undefined, undefined, []]);
    assert.ok(traffic.sent > 0 && traffic.received > 0);
  }
  assert.deepEqual([...new Set(reads.map(([{ node }]) => node))].sort(), ['n1', 'n2', 'n3']);
}

describe('the client of a server', () => {
  shareCommandProcess();

  for (const [runtime, command] of Object.entries({ 'sim @full': simulated, process: real }))
    testCases('clients', {
      [`should record the HTTP helpers on ${runtime}, and name the nodes without a request`]: {
        command: `${command('helpers')} --param leads=true`,
        exit: 0,
        says: /PASS .* Some nodes got no request: n2 and n3\./,
        check: assertWritesRecorded,
      },
      [`should record node:http on ${runtime} @full`]: {
        command: `${command('http')} --param leads=true`,
        exit: 0,
        says: /PASS/,
        check: assertWritesRecorded,
      },
      [`should record fetch on ${runtime}, with its redirects and without its token`]: {
        command: command('fetch'),
        exit: 0,
        says: /PASS/,
        check: assertRedirectsRecorded,
      },
      [`should record the nodes of another protocol on ${runtime} @full`]: {
        command: command('lines'),
        exit: 0,
        says: /PASS/,
        check: assertTrafficRecorded,
      },
    });

  testCases('clients', {
    'should blame a server that loses data, and quote the exchange': {
      command: simulated('fetch', '--param bug=forget'),
      exit: 1,
      says: /violated its claim .* Request .*n1: (GET|POST) \/\d+ .*→ (200|404) .*n1.* (was|were) killed and down/,
      async check(output, store) {
        assert.doesNotMatch(output, /Check the client|client has a bug/);
        assert.deepEqual(findFalseClaimsOfRun(await loadRun(join(store, 'latest'))), []);
      },
    },
    'should keep the verdict of a client with a cache @full': {
      command: simulated('cache', '--seed 2'),
      exit: 1,
      says: /violated its claim .* If the client has a cache, the result came from there/,
    },
    'should allow a read that timed out to count as refused @full': {
      command: simulated('refused-read'),
      exit: 0,
      says: /PASS/,
    },
    'should ask for leads if the user aims at the leader @full': {
      command: simulated('fetch', '--nemesis kill:leader,pause'),
      exit: 2,
      says: /kill:leader never occurred .*`leads` in an external system/,
    },
    'should name only the faults that a search has left out @full': {
      command: 'explore ./target.ts --runtime sim --runs 1 --jobs 1',
      edits: [
        ['target.ts', /under: \[.*?\]/g, "under: { except: ['files', 'bit-flip'] }"],
        ['server.ts', '`${JSON.stringify([key, value])}\\n`', '$&, { flush: true }'],
      ],
      exit: [0, 1],
      says: /^(?!.*power loss).*damaged disks/,
    },
    'should not pass a client that sends everything to one node, if no leader is known @full': {
      command: simulated('helpers'),
      exit: 2,
      says: /some nodes got no request: n2 and n3\. .* name it with `leads`/,
    },
    'should blame a success that no node can have given': {
      command: simulated('swallowed-error'),
      exit: 2,
      says: /function "read" \(at \S*clients\.ts:\d+\) reported a success that no node can have given.* Await each/,
    },
    'should end a search at a bug of the client @full': {
      command: 'explore ./target.ts --runtime sim --runs 40 --jobs 1 --param client=refused-write',
      exit: 2,
      says: /function "write" .* reported a refusal that no node has given/,
      check: (output) => assert.doesNotMatch(output, /\b40 runs/),
    },
    'should blame a write whose lost response counts as a refusal @full': {
      command: simulated('refused-write'),
      exit: 2,
      says: /function "write" .* reported a refusal that no node has given: PUT .* Throw a Refusal only if/,
    },
    'should refuse a cas that returns an object @full': {
      command: simulated('cas-object'),
      exit: 254,
      says: /function "cas" .* returned \{ swapped: false \}.* return true or false/,
    },
    'should not pass a client that never touches the cluster': {
      command: simulated('in-memory'),
      exit: 2,
      says: /The client never reached the cluster: no node got a request/,
    },
  });

  const LOG = `test ./log-target.ts --runtime sim --time-limit 2s --nemesis none ${LOAD}`;
  testCases('clients', {
    'should not blame the client for the mark of a final read @full': {
      command: LOG,
      exit: 1,
      says: /^(?!.*Check the client).*missed message \d+ at the end of the test/,
    },
    'should point at a client that publishes without the value @full': {
      command: LOG,
      edits: [['log-target.ts', '{ value }', '{ value: 0 }']],
      exit: 1,
      says: /Check the client first: function "publish" .* Put the value into the request/,
    },
  });

  const hints = {
    'ignored-status': /"write" \S+ \S+ reported a success after PUT \/\d+ to n1 → 400/,
    'ignored-field': /"cas" \S+ \S+ reported a success, but the response has "swapped": false/,
    'dropped-zero': /"read" \S+ \S+ returned nil, but the response has 0/,
    'one-key': /sent the same request, GET \/all, for the keys/,
    'no-await': /"write" \S+ \S+ reported a success before any node had responded/,
    'read-then-write': /"cas" \S+ \S+ sends GET \/\d+ and then PUT \/\d+ without a condition/,
  };
  for (const [client, hint] of Object.entries(hints))
    testCases('clients', {
      [`should point at the client with the bug ${client}${client === 'ignored-field' ? '' : ' @full'}`]: {
        command: simulated(
          client,
          client === 'read-then-write' ? '--rate 300 --time-limit 3s --nemesis none' : '',
        ),
        exit: 1,
        says: new RegExp(`Client Check the client first: function .*${hint.source}`),
      },
    });
});

describe('the assertions of a server', () => {
  shareCommandProcess();

  const calm = (client) => simulated(client, '--nemesis none --time-limit 1s');
  for (const [runtime, command] of Object.entries({ 'sim @full': calm, process: real }))
    testCases('clients', {
      [`should fail a broken always on ${runtime}, with its file and line`]: {
        command: `${command('fetch')} --param bug=assertion`,
        exit: 1,
        says: /n1 violated its invariant "no value is three" at store\/apply\.go:12\./,
        check: (_, store) => assert.match(readLatest(store, 'results.json'), /false, with \{\\"value\\":3\}/),
      },
      [`should pass an always that holds on ${runtime}, and list an unreached sometimes`]: {
        command: `${command('fetch')} --verbose`,
        exit: 0,
        says: /1 invariant by assertions.* Not reached "a value is negative" \(store\/apply\.go:13\)(?! and)/,
      },
    });

  const SEARCH = 'explore ./target.ts --runtime sim --runs 1 --jobs 1 --nemesis none --time-limit 1s';
  testCases('clients', {
    'should list the unreached sometimes of a search @full': {
      command: SEARCH,
      exit: 0,
      says: /Never true 1 of 2 sometimes: "a value is negative" \(store\/apply\.go:13\)/,
    },
    'should require a sometimes that no run has shown @full': {
      command: `${SEARCH} --require-sometimes absent`,
      exit: 2,
      says: /required states: "absent"\./,
    },
    'should pass with a required sometimes that was true @full': {
      command: `${SEARCH} --require-sometimes positive`,
      edits: [['server.ts', 'a value is positive', 'positive']],
      exit: 0,
      says: /PASS/,
    },
    'should ask for the names of the required sometimes @full': {
      command: `${SEARCH} --require-sometimes`,
      exit: 254,
      says: /--require-sometimes: name the assertions/,
    },
    'should count an always in each run of a kept cluster @full': {
      command: 'explore ./target.ts --runtime process --runs 2 --time-limit 1s --nemesis none',
      exit: 0,
      says: /PASS .* 2 runs/,
      check: (_, store) =>
        assert.match(readLatest(store, 'nodes/n1/node.log'), /"runs":[1-9].*\n.*"no value is three"/),
    },
  });
});
