/**
 * Gives each statement of a trial to its request, or to a job of that request. While only one of them can run, its turn
 * tells. Otherwise a transaction keeps its owner, a request has its instance, and a worker has the job that it has
 * claimed last. Queues hand out jobs in the order in which they got them.
 */
import { getOrInsert } from '../../base/collections.ts';
import { type ClassifiedStatement, type ObservedStatement, isClaim } from '../observation/statement.ts';

export interface SentRequests {
  /** By position. `typical` is what the request sends alone, with its jobs. */
  readonly requests: readonly {
    readonly instance: string;
    readonly endedMs?: number | undefined;
    readonly typical: readonly ObservedStatement[];
  }[];
  readonly order: readonly number[];
  /** The nodes that serve requests. */
  readonly entries: readonly string[];
  /** Whether each request has run, with all its jobs, before the next. */
  readonly isSerial: boolean;
}

type Owner = Pick<ObservedStatement, 'by' | 'isJob'>;

/** @param statements in the order in which they have arrived; they are extended in place, because copies are slow */
export function attribute(
  statements: readonly ClassifiedStatement[],
  { requests, order, entries, isSerial }: SentRequests,
): ObservedStatement[] {
  const instances = requests.map(({ instance }) => instance);
  const senders = new Set(statements.map(({ from }) => from));
  const goesByInstance = !isSerial && senders.intersection(new Set(instances)).size === 2;
  const typical = isSerial ? [] : requests.flatMap((request) => request.typical);
  const ofRequests = new Set(typical.flatMap(({ isJob, name }) => (isJob ? [] : name)));
  const onlyOfJobs = new Set(typical.map(({ name }) => name)).difference(ofRequests);
  const isOfJob = (statement: ClassifiedStatement): boolean =>
    isClaim(statement) || onlyOfJobs.has(statement.name);
  const claimsLeft = requests.map((request) => request.typical.filter(isClaim).map(({ poll }) => poll));
  const transactions = Map.groupBy(statements, ({ transaction }) => transaction);
  const claiming = new Set(statements.filter(isClaim).map(({ transaction }) => transaction));
  const owners = new Map<string, Owner>();
  const connections = new Map<string, number>();
  const workers = new Map<string, number>();

  function takeClaim({ poll }: ClassifiedStatement): number | undefined {
    const by = order.find((position) => claimsLeft[position].includes(poll));
    if (by !== undefined) claimsLeft[by].splice(claimsLeft[by].indexOf(poll), 1);
    return by;
  }

  function findOwner(statement: ClassifiedStatement, transaction: readonly ClassifiedStatement[]): Owner {
    const { from, service, connection, atMs } = statement;
    const claim = transaction.find(isClaim);
    const turn = requests.length === 1 ? 0 : (claim ?? statement).turn;
    const guess = turn ?? connections.get(`${service} ${connection}`) ?? order[0];
    const sender = goesByInstance && instances.includes(from) ? instances.indexOf(from) : guess;
    const isAfterResponse = atMs > (requests[sender].endedMs ?? Infinity);
    const isJob = !entries.includes(from) || isAfterResponse || transaction.some(isOfJob);
    if (!isJob || isSerial) return { by: sender, isJob };
    const claimer = claim === undefined ? undefined : takeClaim(claim);
    const isDisturbed = transaction.some(({ isAtBreakpoint }) => isAtBreakpoint);
    return { by: isDisturbed ? order[0] : (claimer ?? workers.get(from) ?? sender), isJob };
  }

  return statements.map((statement, at) => {
    const { from, service, connection, transaction, role, isAtBreakpoint } = statement;
    // Some ORMs never end a transaction that reads, so it may serve several requests in turn.
    const mayBeLeftOpen = isSerial && !claiming.has(transaction);
    const owner = mayBeLeftOpen
      ? findOwner(statement, [statement])
      : getOrInsert(owners, transaction, () => findOwner(statement, transactions.get(transaction) ?? []));
    connections.set(`${service} ${connection}`, owner.by);
    const isDisturbedJob = isAtBreakpoint && owner.isJob && workers.has(from);
    if (role === 'claim' || isDisturbedJob) workers.set(from, owner.by);
    const { endedMs = Infinity } = requests[owner.by];
    const isPoll = role !== 'work' && claiming.has(transaction);
    const pauseMs = isPoll ? 0 : statement.atMs - Math.max(at === 0 ? 0 : statements[at - 1].atMs, endedMs);
    return Object.assign(statement, owner, { pauseMs: Math.max(0, pauseMs) });
  });
}
