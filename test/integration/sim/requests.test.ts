/**
 * Generated requests to every target: no node dies, and a refused request changes nothing.
 *
 * The requests are mutants of the examples in the targets' READMEs. Each is sent just after its original, so it meets a
 * state in which it can matter, and names the keys that later examples read. The first round sends all mutants, and
 * then restarts the nodes. The second sends only the refused ones, and all examples must be answered as shown.
 * SPLITBRAIN_REQUEST_RUNS=100 searches longer.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { targets } from '../../../targets/index.ts';
import {
  bound,
  isExpected,
  PAGES,
  perform,
  sessionsOf,
  simulatedUp,
} from '../../support/targets/examples.ts';
import type { Bindings, Example } from '../../support/targets/examples.ts';
import { mutated, mutation, type Mutation } from '../../support/targets/mutations.ts';
import { simulated, type Simulated } from '../../support/targets/simulated.ts';

const RUNS = Number(process.env['SPLITBRAIN_REQUEST_RUNS'] ?? 1);
const MUTANTS_EACH = 10;
const TIMEOUT_MS = 3000;
const SETTLE_MS = 1500;

interface Subject {
  readonly start: () => Promise<Simulated>;
  readonly examples: readonly Example[];
}

/** The mutations of each example. */
type Mutations = readonly (readonly Mutation[])[];

const shown = (request: string, body: unknown): string => `${request} ${JSON.stringify(body).slice(0, 300)}`;

/** Sends the mutants of one example. Returns the mutations that every node which was asked refused. */
async function sendMutants(
  nodes: Simulated,
  { node, request, body }: Example,
  { mutations, fields, bindings }: { mutations: readonly Mutation[]; fields: string[]; bindings: Bindings },
): Promise<Mutation[]> {
  const refused: Mutation[] = [];
  for (const each of mutations) {
    const mutant = mutated(bound(body, bindings), each, fields);
    let isRefused = true;
    for (const asked of node === 'leader' ? nodes.nodes : [node]) {
      const reply = await nodes.call(asked, request, mutant, TIMEOUT_MS);
      const isOtherRole = reply.kind === 'refused' && 'handlers' in reply.details;
      if (reply.kind !== 'answer' && reply.mistake && !isOtherRole)
        assert.fail(`${reply.mistake}: ${shown(request, mutant)}`);
      isRefused = reply.kind === 'refused';
      if (!isRefused) break;
    }
    await requireAlive(nodes, shown(request, mutant));
    if (isRefused) refused.push(each);
  }
  return refused;
}

async function requireAlive({ cluster, nodes }: Simulated, after: string): Promise<void> {
  for (const node of nodes) {
    if ((await cluster.state(node)) === 'running') continue;
    const { message, stack } = cluster.entries(node).at(-1);
    assert.fail(`${node} died after ${after}: ${JSON.stringify(stack ?? message)}`);
  }
}

/**
 * Performs the examples with their mutants, and returns the refused mutations. Examples must be answered as shown
 * until a mutant is accepted.
 */
async function round({ start, examples }: Subject, all: Mutations, bindings: Bindings): Promise<Mutations> {
  await using nodes = await start();
  const fields = [...new Set(examples.flatMap(({ body }) => Object.keys(body))), 'unknown'];
  const refused: Mutation[][] = [];
  let isChanged = false;
  for (const [at, example] of examples.entries()) {
    if (!isChanged) await perform(example, nodes, bindings);
    else await attempt(example, nodes, bindings);
    refused.push(await sendMutants(nodes, example, { mutations: all[at], fields, bindings }));
    isChanged ||= refused[at].length < all[at].length;
  }
  if (!isChanged) return refused;
  await nodes.sleep(SETTLE_MS);
  await requireAlive(nodes, 'all requests');
  for (const node of nodes.nodes) await nodes.cluster.kill(node);
  for (const node of nodes.nodes) await nodes.cluster.restart(node);
  await nodes.sleep(SETTLE_MS);
  await requireAlive(nodes, 'a restart');
  return refused;
}

/** Sends an example whose answer may differ from the page. */
async function attempt(example: Example, nodes: Simulated, bindings: Bindings): Promise<void> {
  for (const asked of example.node === 'leader' ? nodes.nodes : [example.node]) {
    const reply = await nodes.call(asked, example.request, bound(example.body, bindings), TIMEOUT_MS);
    if (isExpected(example, reply, bindings) || reply.kind !== 'refused') return;
  }
}

function check(subject: Subject): Promise<void> {
  const exactly = (length: number) => ({ minLength: length, maxLength: length });
  const mutations = fc.array(fc.array(mutation, exactly(MUTANTS_EACH)), exactly(subject.examples.length));
  const property = fc.property(mutations, async (all: Mutations) => {
    let sent = all;
    let refused = await round(subject, sent, new Map());
    assert.ok(refused.flat().length < all.flat().length, 'no mutant was well-formed');
    // An accepted mutant may have been the reason why a later one was refused.
    while (refused.flat().length < sent.flat().length) {
      sent = refused;
      refused = await round(subject, sent, new Map());
    }
    assert.ok(refused.flat().length > 0, 'no mutant was refused');
  });
  // The message names the request. The counterexample would print megabytes.
  const onAllRunsComplete = ({ failed, errorInstance }: fc.RunDetails<unknown>): void => {
    if (failed) throw errorInstance;
  };
  const reporting = { noDefaultPlugins: true, plugins: [() => ({ onAllRunsComplete })] };
  return fc.assert(property, { seed: 1, numRuns: RUNS, endOnFailure: true, ...reporting });
}

describe('generated requests', function () {
  // oxlint-disable-next-line eslint-js/no-restricted-syntax
  this.timeout(this.timeout() * RUNS);

  for (const session of PAGES.flatMap((page) => sessionsOf(page)))
    it(`should kill no node, and change nothing if refused, in ${session.page}: ${session.args.join(' ')}`, () =>
      check({ start: () => simulatedUp(session), examples: session.examples }));

  it('should go to every target', () => {
    const asked = PAGES.flatMap((page) => sessionsOf(page)).map(({ args: [, target] }) => target);
    assert.deepEqual(new Set(asked), new Set(Object.keys(targets)));
  });

  it('should find a node that dies, and a refusal with an effect', async () => {
    const lines = 'npx splitbrain up\nn1 write {"value":7} # {}\nn1 read {} # {"value":7}';
    const [{ examples }] = sessionsOf('', `\`\`\`requests\n${lines}\n\`\`\``);
    const nodeModule = moduleBeside(import.meta.url, '../../fixtures/nodes/careless');
    const withFlaw = (flaw: string): Promise<void> =>
      check({ start: () => simulated({ nodes: ['n1'], nodeModule, options: { flaw } }), examples });
    await withFlaw('none');
    await assert.rejects(withFlaw('dies'), /n1 died .*no number/);
    await assert.rejects(withFlaw('changes'), /n1 read .*\ngot /);
  });
});
