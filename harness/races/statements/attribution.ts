/**
 * Gives each statement of a trial to its request, or to a job of that request. While only one of them can run, its turn
 * tells. Otherwise a transaction keeps its owner, a request has its instance, and a worker has the job that it has
 * claimed last. Queues hand out jobs in the order in which they got them.
 */
import { getOrInsert } from '../../base/collections.ts';
import { type ObservedStatement, nameStatement } from '../observation.ts';
import type { Attributed, Seen } from './statement.ts';

export interface Party {
  readonly instance: string;
  readonly endedMs?: number | undefined;
  /** What it sends alone, with its jobs. */
  readonly usual: readonly Attributed[];
}

export interface Cast {
  /** By position. */
  readonly parties: readonly Party[];
  readonly order: readonly number[];
  /** The nodes that serve requests. */
  readonly entries: readonly string[];
  /** Whether each request has run, with all its jobs, before the next. */
  readonly isSerial: boolean;
}

type Owner = Pick<ObservedStatement, 'by' | 'isLate'>;

/** @param statements in the order in which they have arrived; they are extended in place, because copies are slow */
export function attribute(statements: readonly Seen[], cast: Cast): Attributed[] {
  const { parties, order, entries, isSerial } = cast;
  const instances = parties.map(({ instance }) => instance);
  const isEachSeen = instances.every((instance) => statements.some(({ from }) => from === instance));
  const goesByInstance = isEachSeen && new Set(instances).size === 2;
  const ofJobs = listJobStatements(isSerial ? [] : parties);
  const isOfJob = (one: Seen): boolean => one.role === 'claim' || ofJobs.has(nameStatement(one));
  const claimsLeft = parties.map(({ usual }) =>
    usual.flatMap((one) => (one.role === 'claim' ? [one.poll] : [])),
  );
  const transactions = Map.groupBy(statements, ({ transaction }) => transaction);
  const claiming = new Set(
    statements.flatMap(({ role, transaction }) => (role === 'claim' ? transaction : [])),
  );
  const owners = new Map<string, Owner>();
  const connections = new Map<string, number>();
  const workers = new Map<string, number>();

  function takeClaim({ poll }: Seen): number | undefined {
    const by = order.find((at) => claimsLeft[at].includes(poll));
    if (by !== undefined) claimsLeft[by].splice(claimsLeft[by].indexOf(poll), 1);
    return by;
  }

  function findOwner(statement: Seen, own: readonly Seen[]): Owner {
    const { from, service, connection, atMs } = statement;
    const claim = own.find(({ role }) => role === 'claim');
    const turn = parties.length === 1 ? 0 : (claim ?? statement).turn;
    const guess = turn ?? connections.get(`${service} ${connection}`) ?? order[0];
    const sender = !isSerial && goesByInstance && instances.includes(from) ? instances.indexOf(from) : guess;
    const isLate =
      !entries.includes(from) || atMs > (parties[sender].endedMs ?? Infinity) || own.some(isOfJob);
    if (!isLate || isSerial) return { by: sender, isLate };
    const claimer = claim && takeClaim(claim);
    return {
      by: own.some(({ isCued }) => isCued) ? order[0] : (claimer ?? workers.get(from) ?? sender),
      isLate,
    };
  }

  return statements.map((statement, at) => {
    const { from, service, connection, transaction, role, isCued } = statement;
    const own = transactions.get(transaction) as Seen[];
    // Some ORMs never end a transaction that reads, so it may serve several requests in turn.
    const isLeftOpen = isSerial && !claiming.has(transaction);
    const owner = isLeftOpen
      ? findOwner(statement, [statement])
      : getOrInsert(owners, transaction, () => findOwner(statement, own));
    connections.set(`${service} ${connection}`, owner.by);
    if (role === 'claim' || (isCued && workers.has(from) && owner.isLate)) workers.set(from, owner.by);
    const { endedMs = Infinity } = parties[owner.by];
    const isPoll = role !== 'work' && claiming.has(transaction);
    const pauseMs = isPoll ? 0 : statement.atMs - Math.max(at === 0 ? 0 : statements[at - 1].atMs, endedMs);
    return Object.assign(statement, owner, { pauseMs: Math.max(0, pauseMs) });
  });
}

/** The names of the statements that only jobs send. */
function listJobStatements(parties: readonly Party[]): Set<string> {
  const usual = parties.flatMap((party) => party.usual);
  const ofRequests = new Set(usual.filter(({ isLate }) => !isLate).map(nameStatement));
  return new Set(usual.map(nameStatement).filter((name) => !ofRequests.has(name)));
}
