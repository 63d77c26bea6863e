/** `splitbrain up`: starts a target's cluster without clients or faults, so that a person can try it by hand. */
import { Command } from 'commander';
import { fromHere } from '../base/shell.ts';
import { sleep } from '../base/time.ts';
import { addClusterOptions } from './common/options.ts';
import { withWatch } from '../tasks/common/cluster-steps.ts';
import { withOwnCluster } from '../tasks/common/own-cluster.ts';
import { planCluster, type UpOptions } from '../tasks/up/plan.ts';
import { collect } from './common/repeatable.ts';

const EXAMPLES = `
Examples:
  splitbrain up raft --runtime process     five local processes; curl <address> lists a node's requests
  splitbrain up raft --spares 1            n6 runs too, and joins when asked: members {"add":"n6"}
  splitbrain up dynamo-kv --option r=1     set a node option; an unknown name lists the valid ones
  splitbrain up dfs                        then: splitbrain dfs --help
  splitbrain up dataflow --memory 256MB    then: splitbrain job run word-count book.txt --at <address of n1>

The command prints the name and the address of each node. Ctrl-C removes the cluster with its data.`;

export function upCommand(): Command {
  return addClusterOptions(new Command('up'), 'as in splitbrain test')
    .argument('<target>', 'name of a built-in target (see splitbrain list), or the path of your target file')
    .option('--nodes <number>', 'number of nodes (default: set by the target)')
    .option('--spares <number>', 'number of extra nodes that start outside the cluster and can join later')
    .option('--option <name=value>', "set a configuration option of the target's nodes; repeatable", collect)
    .option('--variant <name>', 'run this variant of the target, such as one with a deliberate bug')
    .addHelpText('after', EXAMPLES)
    .action(up);
}

async function up(reference: string, options: UpOptions): Promise<void> {
  const plan = await planCluster(reference, options);
  const { target, directory } = plan;
  await withWatch({}, async (watch) => {
    await withOwnCluster(plan, watch, async (cluster) => {
      const nodes = [...cluster.nodes, ...cluster.spares];
      process.stdout.write(nodes.map((node) => `${node} ${cluster.endpoint(node)}\n`).join(''));
      const hint =
        target.system === undefined ? `; curl ${cluster.endpoint('n1')} lists the requests of n1` : '';
      watch.observer.phase(`${target.name} is up until Ctrl-C${hint}`);
      await sleep(Infinity, watch.signal);
    });
    watch.observer.phase(`the cluster is removed; its logs are in ${fromHere(directory)}`);
  });
}
