/** `splitbrain up`: starts a target's cluster without clients or faults, so that a person can try it by hand. */
import { Command } from 'commander';
import { UsageError } from '../base/errors.ts';
import { fromHere } from '../base/shell.ts';
import { createRunDirectory } from '../store/directory.ts';
import { sleep } from '../base/time.ts';
import { type ClusterOptions, clusterOptions, outDirectory, wholeNumber } from '../plan/values.ts';
import { nodesOf, requireVariant } from '../plan/test.ts';
import { terminalObserver } from '../tasks/common/terminal.ts';
import { upOptionsOf } from '../tasks/up/node-options.ts';

const EXAMPLES = `
Examples:
  splitbrain up raft --runtime process     five local processes; curl <address> lists a node's requests
  splitbrain up raft --spares 1            n6 runs too, and joins when asked: members {"add":"n6"}
  splitbrain up dynamo-kv --option r=1     changes a setting; a wrong name lists them all
  splitbrain up dfs                        then: splitbrain dfs --help
  splitbrain up dataflow --memory 256MB    then: splitbrain job run word-count book.txt --at <address of n1>

Standard output has a line for each node: its name and its address. Ctrl-C removes the cluster with its data.`;

interface UpOptions extends ClusterOptions {
  readonly nodes?: string;
  readonly spares?: string;
  readonly option?: readonly string[];
  readonly variant?: string;
}

export function upCommand(): Command {
  return clusterOptions(new Command('up'))
    .description("start a target's cluster and print its addresses; it runs until Ctrl-C")
    .argument('<target>', 'a registered target (see splitbrain list), or the path of your own')
    .option('--nodes <number>', "number of nodes (default: the target's own)")
    .option('--spares <number>', 'number of further nodes, which run but are no members at first')
    .option(
      '--option <name=value>',
      "a setting of the target's nodes; can be repeated",
      (one, all?: string[]) => [...(all ?? []), one],
    )
    .option('--variant <name>', 'a broken version of the target')
    .addHelpText('after', EXAMPLES)
    .action(up);
}

async function up(reference: string, options: UpOptions): Promise<void> {
  const { loadTarget, targetModuleOf } = await import('../run/load-target.ts');
  const { interruptibly } = await import('../tasks/common/cluster-steps.ts');
  const { hostOf, withOwnCluster } = await import('../tasks/common/own-cluster.ts');
  const { runtimeFor, targets } = await import('../stock/registry.ts');
  const targetModule = targetModuleOf(reference, targets);
  const target = await loadTarget(targetModule);
  const { system } = target;
  requireVariant(target, options.variant);
  if (system !== undefined && system.kind !== 'service' && system.kind !== 'compose')
    throw new UsageError(`up starts nodes that have addresses, which ${system.kind}(…) does not; use test`);
  if (system !== undefined && options.memory !== undefined)
    throw new UsageError(
      '--memory: an outside system sets its own limit, by memoryMiB or in its compose file',
    );
  const host = hostOf(options, await runtimeFor(target, targetModule, options));
  const nodes = nodesOf(options.nodes, target, host.runtime).length;
  const spares = wholeNumber('--spares', options.spares ?? '0', 0);
  if (spares > 0 && target.membership === undefined)
    throw new UsageError(`--spares: the members of ${target.name} cannot change; use --nodes`);
  const forPeople = { ...target, options: upOptionsOf(target, options.option) };
  const directory = createRunDirectory(outDirectory(options.out), target.name, new Date(), 'up');
  const observer = terminalObserver(false);
  const say = (line: string): void => observer.phase(line);
  await interruptibly(say, (signal) =>
    withOwnCluster(
      { ...options, ...host, target: forPeople, nodes, spares, directory },
      { observer, signal },
      async (cluster) => {
        const all = [...cluster.nodes, ...cluster.spares];
        process.stdout.write(all.map((node) => `${node} ${cluster.endpoint(node)}\n`).join(''));
        const hint = system === undefined ? `; curl ${cluster.endpoint('n1')} lists the requests of n1` : '';
        say(`${target.name} is up until Ctrl-C${hint}`);
        await sleep(Infinity, signal);
      },
    ),
  );
  say(`the cluster is removed; its logs are in ${fromHere(directory)}`);
}
