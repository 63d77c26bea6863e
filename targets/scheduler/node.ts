/** The scheduler's node program. Each node is a replica of the queue, and a worker for jobs that name a function. */
import { UsageError } from '../../harness/base/errors.ts';
import type { NodeProgram } from '../../harness/node/program.ts';
import { ofVoters } from '../raft/members.ts';
import { Storage } from '../raft/storage.ts';
import type { StateMachine } from '../lib/replicated-log/state-machine.ts';
import { Services } from '../lib/services.ts';
import { withinLimits } from '../lib/sizes.ts';
import { Execution } from './commands.ts';
import { nodeFunctionOf, sum, type JobFunction } from './functions.ts';
import { Jobs } from './jobs.ts';
import { QueueMachine, type Parts } from './machine.ts';
import { schedulerOptions } from './options.ts';
import { Runner } from './runner.ts';
import { Schedules } from './schedules.ts';
import { QueueServer } from './server.ts';

/**
 * Creates the node program of a scheduler whose jobs can call the given functions and the built-in `sum`. Throws a
 * UsageError if an entry is not a function.
 *
 * @example export const node = schedulerNode({ shout: (text: string) => text.toUpperCase() });
 */
export function schedulerNode(functions: Readonly<Record<string, JobFunction>>): NodeProgram {
  for (const [name, run] of Object.entries<unknown>(functions)) {
    if (typeof run !== 'function')
      throw new UsageError(
        `schedulerNode: "${name}" is not a function; pass an object that contains only functions`,
      );
  }
  return schedulerProgram({}, functions);
}

export function schedulerProgram(
  parts: Partial<Parts>,
  userFunctions: Readonly<Record<string, JobFunction>> = {},
): NodeProgram {
  const functions = Object.entries<JobFunction>({ sum, ...userFunctions });
  return {
    functions: Object.fromEntries(functions.map(([name, run]) => [name, nodeFunctionOf(run)])),
    async start(context) {
      if (context.functions === undefined)
        throw new Error('the scheduler needs a node context with "functions" to run the code of jobs');
      const { limits, raft } = schedulerOptions(context.options);
      class Server extends QueueServer {
        protected readonly functionNames = functions.map(([name]) => name);

        protected override createMachine(): StateMachine {
          return new QueueMachine({ Jobs, Schedules, Execution, ...parts }, limits, (event, fields) => {
            if (limits.logForgotten) context.log.info(event, fields);
          });
        }
      }
      const services = new Services(context);
      const queueContext = { ...services.contextOf('queue'), options: raft };
      const members = ofVoters([context.id, ...context.peers].toSorted());
      const replica = new Server(queueContext, await Storage.open(queueContext.disk, members));
      replica.start();
      const requests = services.requestsOf('queue');
      context.clients.serve(withinLimits(requests));
      void new Runner(services.contextOf('runner'), replica, requests).work(context.functions);
      return replica;
    },
  };
}

export const node: NodeProgram = schedulerNode({});
