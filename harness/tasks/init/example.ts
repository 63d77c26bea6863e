/**
 * The target and the configuration that `init` writes. They are texts in a module, because the build ships only what it
 * compiles. test/e2e/project/package.test.ts checks their types and runs them.
 */
import type { Template } from './project.ts';

export const TARGET: Template = {
  path: 'splitbrain.target.ts',
  text: `// A counter on two nodes. The first one counts, and the other keeps a copy. Replace it with your own system.
import type { ClientFactory, NodeProgram, Workload } from 'splitbrain';
import { completionOf, defineTarget, fromFunction } from 'splitbrain';
import { linearizable, models } from 'splitbrain/checkers';

/** What runs on each node. It keeps a byte for each add on its disk, and so survives being killed. */
export const node: NodeProgram = {
  async start({ id, peers, disk, network, clients }) {
    let count = (await disk.read('count'))?.length ?? 0;
    network.receive((_from, message) => {
      count = message as number;
    });
    clients.serve({
      add: async () => {
        disk.append('count', Uint8Array.of(1));
        await disk.sync('count'); // without this line, a killed node forgets adds, and the gate is red
        count++;
        for (const peer of peers) network.send(peer, count);
        return null;
      },
      read: () => count,
    });
    return { status: () => ({ role: id === 'n1' ? 'primary' : 'copy' }) };
  },
};

/** How a client turns an operation into a request. Adds always go to the first node. */
function clientThatReadsFrom(reader: string): ClientFactory {
  return (context) => ({
    async invoke({ f }, timeoutMs) {
      const to = f === 'add' ? 'n1' : reader;
      return completionOf(await context.call(to, f, {}, timeoutMs), to);
    },
  });
}

/** What clients do, and what must be true of the answers. */
const counting: Workload = {
  name: 'counting',
  summary: 'add to a counter and read it',
  operations: { add: 'adds 1', read: 'gives the sum' },
  generator: () =>
    fromFunction((_index, { random }) =>
      random.next() < 0.5 ? { f: 'add', value: 1 } : { f: 'read', value: null },
    ),
  checkers: [linearizable(models.counter)],
};

export default defineTarget({
  name: 'counter',
  summary: 'a counter on two nodes',
  nodeModule: import.meta.url,
  nodes: 2,
  client: clientThatReadsFrom('n1'),
  workloads: [counting],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause'] }],
  variants: {
    'stale-reads': {
      nodeModule: import.meta.url,
      client: clientThatReadsFrom('n2'),
      mistake: 'Clients read the copy, which may be out of date.',
      caughtBy: 'linearizable',
    },
  },
});
`,
  ifKept: () => "the configuration expects a target with the variant 'stale-reads' in it",
};

export const CONFIGURATION: Template = {
  path: 'splitbrain.config.ts',
  text: `// The gate: what \`splitbrain suite\` runs. An entry takes the options of \`splitbrain test\`, in camel case.
import { defineSuite } from 'splitbrain/suite';

export default defineSuite({
  budget: '5m', // for the runs of one machine
  profiles: {
    night: { budget: '30m', seeds: 'fresh', scale: 50 }, // --profile night: 50 times the runs, with new seeds
  },
  tests: [
    // Searches for a violation, in simulated runs with different faults.
    { target: './${TARGET.path}', runtime: 'sim', runs: 40 },
    // The broken variant must be caught. That shows that the gate can go red.
    { target: './${TARGET.path}', variant: 'stale-reads', runtime: 'sim', runs: 10, expect: 'caught' },
  ],
});
`,
  ifKept: (existing) =>
    /\bnight\b/.test(existing)
      ? undefined
      : "nightly pipelines need this in it: profiles: { night: { budget: '30m', seeds: 'fresh', scale: 50 } }",
};
