/** The node program. A node's name decides its role. Broken variants replace one of the parts. */
import { always } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeProgram, type RunningNode } from '../../harness/node/program.ts';
import { Calls } from '../lib/calls.ts';
import { BoundedLoads } from '../lib/rings/bounded-loads.ts';
import { withinLimits } from '../lib/sizes.ts';
import { backend } from './backend.ts';
import { Balancer } from './balancer.ts';
import { BALANCERS, MemberList, REGISTRAR, type Members } from './members.ts';
import { Registrar, type Inform, type Report } from './registrar.ts';

const REPORT_MS = 500;

const CORRECT = { Loads: BoundedLoads, Registrar };

type Parts = typeof CORRECT;

export function loadBalancer(replaced: Partial<Parts> = {}): NodeProgram {
  const parts = { ...CORRECT, ...replaced };
  return {
    start: (context) =>
      BALANCERS.includes(context.id) ? startBalancer(context, parts) : startBackend(context),
  };
}

function startBackend(context: NodeContext): RunningNode {
  new Calls(context, backend(context));
  const misdirected = (): never => {
    throw new Refusal(
      `${context.id} is a backend: send the request to a load balancer, ${BALANCERS.join(' or ')}`,
      { leader: REGISTRAR },
    );
  };
  context.clients.serve({ request: misdirected, members: misdirected });
  return { status: () => ({ role: 'backend' }) };
}

async function startBalancer(context: NodeContext, parts: Parts): Promise<RunningNode> {
  const list = new MemberList(context);
  await list.recover();
  const adopt = async (members: Members): Promise<Report> => {
    const kept = list.keep(members);
    const isOnDisk = list.mark();
    await kept;
    always(isOnDisk(), 'a balancer uses only a durable list');
    balancer.use(members);
    context.failPoint('members-adopted');
    return balancer.report();
  };
  const calls = new Calls(context, (_from, request) => adopt(request as Members));
  const balancer: Balancer = new Balancer(context, calls, parts.Loads);
  balancer.use(list.newest);
  void balancer.watch();
  const inform: Inform = async (node, members) =>
    node === context.id
      ? adopt(members)
      : ((await calls.ask(node, members, REPORT_MS)) as Report | undefined);
  const registrar = context.id === REGISTRAR ? new parts.Registrar(context, list, inform) : undefined;
  void registrar?.run();
  context.clients.serve(
    withinLimits({
      request: (body) => balancer.serve(body),
      members(body) {
        if (registrar !== undefined) return registrar.change(body);
        throw new Refusal(`${REGISTRAR} changes the members`, { leader: REGISTRAR });
      },
    }),
  );
  return {
    status: () => ({
      role: registrar === undefined ? 'balancer' : 'primary',
      members: list.newest,
      used: balancer.used,
      ...balancer.report(),
    }),
  };
}
