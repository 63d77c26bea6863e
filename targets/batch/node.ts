/** A node of MapReduce or dataflow. It is also a node of the file system, so that tasks can run near their data. */
import { Refusal, type NodeContext, type NodeId, type NodeProgram } from '../../harness/node/program.ts';
import { startWithLoneMaster } from '../dfs/node.ts';
import { inOrder } from '../lib/node-order.ts';
import { Services } from '../lib/services.ts';
import { Commits } from './commits.ts';
import type { Engine } from './driver.ts';
import { createFunctions } from './functions.ts';
import { MapOutputs } from './map-outputs.ts';
import { Master } from './master.ts';
import { limitsOf } from './protocol.ts';
import { isJobFor } from './submission.ts';
import { Worker } from './worker.ts';

/** A module whose exports are jobs. Other exports are ignored. */
export type JobModule = Readonly<Record<string, unknown>>;

export interface Replacements {
  readonly Commits?: typeof Commits;
  readonly MapOutputs?: typeof MapOutputs;
}

/** @param driver the name of a job's driver program for this engine */
export function batchNode(
  driver: string,
  engine: Engine,
  module: JobModule,
  replaced: Replacements = {},
): NodeProgram {
  const isJob = (entry: [string, unknown]): entry is [string, object] => isJobFor(driver, entry[1]);
  const jobs = Object.fromEntries(Object.entries(module).filter(isJob));
  return {
    functions: createFunctions(engine, jobs),
    async start(node) {
      const { id, peers, functions } = node;
      if (functions === undefined)
        throw new Error('this runtime cannot run the code of batch jobs: context.functions is missing');
      const [master] = [id, ...peers].sort(inOrder);
      const services = new Services(node);
      const fileSystem = await startWithLoneMaster(services.contextOf('dfs'));
      const context = services.contextOf('batch');
      const parts = { functions, files: fileSystem.files, Commits, MapOutputs, ...replaced };
      let role: Master | Worker;
      if (id === master) role = await new Master(context, { ...parts, jobs }).start();
      else {
        const limits = limitsOf(context.options);
        const outputs = new parts.MapOutputs(context.disk, limits.pieceBytes);
        await outputs.recover();
        role = new Worker(context, master, { ...parts, outputs, limits });
        referTo(master, context);
      }
      node.clients.serve({ ...services.requestsOf('dfs'), ...services.requestsOf('batch') });
      return { status: () => ({ ...fileSystem.status(), ...role.status() }) };
    },
  };
}

function referTo(master: NodeId, { id, clients }: NodeContext): void {
  const refuse = (): never => {
    throw new Refusal(`${id} is a worker: ask the master, ${master}`, { leader: master });
  };
  clients.serve({ submit: refuse, job: refuse, cancel: refuse, events: refuse });
}
