/** Packet filter rules, derived from the present state of the links. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { createRedirectRules, createFilterRules } from '../../../../../harness/platform/docker/rules.ts';

const ADDRESSES = new Map([
  ['n1', '10.213.7.11'],
  ['n2', '10.213.7.12'],
  ['n3', '10.213.7.13'],
]);
const NODES = [...ADDRESSES.keys()];
const FIRST_CUT = { from: 'n1', to: 'n2' };
const DROP = '-A SPLITBRAIN -s 10.213.7.11 -d 10.213.7.12 -p tcp --dport 7000 -j DROP';

describe('docker rules', () => {
  it('should be an empty chain without cuts', () => {
    assert.equal(createFilterRules('n1', [], ADDRESSES, false), '*filter\n:SPLITBRAIN - [0:0]\nCOMMIT\n');
  });

  it('should jump to the chain in a fresh network namespace, and only there', () => {
    const fresh = createFilterRules('n1', [], ADDRESSES, true).split('\n');
    assert.deepEqual(fresh.slice(2, 4), [
      '-A INPUT ! -i lo -j SPLITBRAIN',
      '-A OUTPUT ! -o lo -j SPLITBRAIN',
    ]);
    assert.doesNotMatch(createFilterRules('n1', [], ADDRESSES, false), /INPUT|OUTPUT/);
  });

  it('should drop messages to the peer port, at both ends and nowhere else', () => {
    assert.ok(createFilterRules('n1', [FIRST_CUT], ADDRESSES, false).includes(DROP));
    assert.ok(createFilterRules('n2', [FIRST_CUT], ADDRESSES, false).includes(DROP));
    assert.equal(
      createFilterRules('n3', [FIRST_CUT], ADDRESSES, false),
      createFilterRules('n3', [], ADDRESSES, false),
    );
  });

  it('should have one rule for each cut that affects the node', async () => {
    const links = NODES.flatMap((from) => NODES.filter((to) => to !== from).map((to) => ({ from, to })));
    await fc.assert(
      fc.property(fc.subarray(links), fc.constantFrom(...NODES), (cuts, node) => {
        const touching = cuts.filter(({ from, to }) => from === node || to === node);
        const drops = createFilterRules(node, cuts, ADDRESSES, false).match(/-j DROP/g) ?? [];
        assert.equal(drops.length, touching.length);
      }),
    );
  });

  it('should refuse a node that is not in the cluster', () => {
    assert.throws(
      () => createFilterRules('n1', [{ from: 'n1', to: 'n9' }], ADDRESSES, false),
      /no node "n9"/,
    );
  });

  it('should keep a receiver that has forgotten a connection from telling its sender', () => {
    const halfOpen = [{ link: { from: 'n1', to: 'n2' }, port: 40_123 }];
    const silence =
      '-A SPLITBRAIN -s 10.213.7.12 -d 10.213.7.11 -p tcp --sport 7000 --dport 40123 --tcp-flags RST RST -j DROP';
    assert.ok(createFilterRules('n2', [], ADDRESSES, false, halfOpen).includes(silence));
    assert.equal(
      createFilterRules('n1', [], ADDRESSES, false, halfOpen),
      createFilterRules('n1', [], ADDRESSES, false),
    );
  });

  it('should redirect the connections of a node to its agent, but not those of the agent', () => {
    const rules = createRedirectRules([{ to: 'n2', listen: 7101 }], ADDRESSES, true).split('\n');
    assert.deepEqual(rules, [
      '*nat',
      ':SPLITBRAIN - [0:0]',
      '-A OUTPUT -j SPLITBRAIN',
      '-A SPLITBRAIN -d 10.213.7.12 -p tcp --dport 7000 -m owner ! --uid-owner 7077 -j REDIRECT --to-ports 7101',
      'COMMIT',
      '',
    ]);
    assert.equal(createRedirectRules([], ADDRESSES, false), '*nat\n:SPLITBRAIN - [0:0]\nCOMMIT\n');
  });
});
