/**
 * Infers which request each statement of a trial belongs to, and whether one of its jobs has sent it. Statements carry
 * no mark of their request, so these clues are used:
 *
 * - The statement's turn. That is enough in a serial trial.
 * - All statements of a transaction have the same owner.
 * - If the two requests went to different instances, the sending instance shows the request.
 * - A worker works for the request whose job it has last claimed. Queues are assumed to hand out jobs in the order in
 *   which the requests began.
 */
import {
  type ClassifiedStatement,
  type ObservedStatement,
  type Poll,
  isClaim,
  toConnectionKey,
} from '../observation/statement.ts';

interface SentRequest {
  readonly instance: string;
  /** When the response came. Undefined if the request is still running. */
  readonly endedMs?: number | undefined;
  /** What the request and its jobs send when the request runs by itself. */
  readonly typicalStatements: readonly ObservedStatement[];
}

interface SentRequests {
  readonly requests: readonly SentRequest[];
  /** The positions in the order in which the requests began. */
  readonly order: readonly number[];
  /** The instances that serve requests. All other instances are workers. */
  readonly entries: readonly string[];
  /** Whether each request and all its jobs finished before the next request began. */
  readonly isSerial: boolean;
}

/** `by` is the position of the request, and `isJob` whether one of its jobs has sent the statement. */
type Owner = Pick<ObservedStatement, 'by' | 'isJob'>;
type Statements = readonly ClassifiedStatement[];

/**
 * Adds `by`, `isJob` and `pauseMs` to each statement. The statements are changed in place, because copying is slow.
 *
 * @param statements the trial's statements, in the order of their arrival
 */
export function attributeStatements(statements: Statements, trial: SentRequests): ObservedStatement[] {
  const owners = new OwnerTracker(statements, trial);
  return statements.map((statement, index) => {
    const owner = owners.assign(statement);
    const { endedMs: respondedMs } = trial.requests[owner.by];
    // The time until a worker's next poll is not a pause within the job.
    const isPartOfPoll = statement.role !== 'work' && owners.hasClaim(statement.transaction);
    const previous = index === 0 ? undefined : statements[index - 1];
    const pauseMs = isPartOfPoll ? 0 : measurePauseMs(statement, previous, respondedMs);
    return Object.assign(statement, owner, { pauseMs });
  });
}

/** Returns the time since the previous statement or the response, whichever was later. It is 0 before the response. */
function measurePauseMs(
  { atMs }: ClassifiedStatement,
  previous: ClassifiedStatement | undefined,
  respondedMs: number | undefined,
): number {
  if (respondedMs === undefined) return 0;
  return Math.max(0, atMs - Math.max(previous?.atMs ?? respondedMs, respondedMs));
}

/** Returns the position of each request by its instance, if two different such instances have sent statements. */
function mapInstancesToPositions(statements: Statements, { requests }: SentRequests): Map<string, number> {
  const senders = new Set(statements.map(({ from }) => from));
  const positions = new Map(requests.map(({ instance }, position) => [instance, position]));
  const canTellRequestsApart =
    positions.size === 2 && requests.every(({ instance }) => senders.has(instance));
  return canTellRequestsApart ? positions : new Map<string, number>();
}

/** Returns the names of the statements that the requests' jobs typically send, and the requests themselves do not. */
function collectJobOnlyNames({ requests }: SentRequests): Set<string> {
  const typical = requests.flatMap(({ typicalStatements }) => typicalStatements);
  const namesOfRequests = new Set(typical.filter(({ isJob }) => !isJob).map(({ name }) => name));
  return new Set(typical.map(({ name }) => name)).difference(namesOfRequests);
}

/** Goes through the statements in the order of arrival, and remembers what each shows about later statements. */
class OwnerTracker {
  readonly #trial: SentRequests;
  readonly #positionsByInstance: ReadonlyMap<string, number>;
  readonly #jobOnlyNames: ReadonlySet<string>;
  readonly #statementsByTransaction: ReadonlyMap<string, Statements>;
  readonly #transactionsWithClaim: ReadonlySet<string>;
  /** By position: the polls with which the request's jobs have yet to be taken, with one entry for each job. */
  readonly #expectedClaims: (Poll | undefined)[][];
  readonly #ownersByTransaction = new Map<string, Owner>();
  /** By `toConnectionKey`: the position of the request that has last used the connection. */
  readonly #positionsByConnection = new Map<string, number>();
  /** By instance: the position of the request whose job that instance has last taken. */
  readonly #positionsByWorker = new Map<string, number>();

  constructor(statements: Statements, trial: SentRequests) {
    const { requests, isSerial } = trial;
    this.#trial = trial;
    this.#positionsByInstance = isSerial ? new Map() : mapInstancesToPositions(statements, trial);
    this.#jobOnlyNames = isSerial ? new Set() : collectJobOnlyNames(trial);
    this.#statementsByTransaction = Map.groupBy(statements, ({ transaction }) => transaction);
    this.#transactionsWithClaim = new Set(statements.filter(isClaim).map(({ transaction }) => transaction));
    this.#expectedClaims = requests.map(({ typicalStatements }) =>
      typicalStatements.filter(isClaim).map(({ poll }) => poll),
    );
  }

  hasClaim(transaction: string): boolean {
    return this.#transactionsWithClaim.has(transaction);
  }

  /** Returns the statement's owner. Call this once for each statement, in the order of arrival. */
  assign(statement: ClassifiedStatement): Owner {
    const { from, isAtBreakpoint } = statement;
    const owner = this.#findOwner(statement);
    this.#positionsByConnection.set(toConnectionKey(statement), owner.by);
    // The owner of a job at the breakpoint is certain, so it overrides what was inferred from the worker's claim.
    const correctsWorker = isAtBreakpoint && owner.isJob && this.#positionsByWorker.has(from);
    if (isClaim(statement) || correctsWorker) this.#positionsByWorker.set(from, owner.by);
    return owner;
  }

  #findOwner(statement: ClassifiedStatement): Owner {
    const { transaction } = statement;
    // Some ORMs never end a transaction that only reads, so in a serial run one transaction may serve both requests.
    const maySpanRequests = this.#trial.isSerial && !this.hasClaim(transaction);
    if (maySpanRequests) return this.#inferOwner([statement]);
    return this.#ownersByTransaction.getOrInsertComputed(transaction, () =>
      this.#inferOwner(this.#statementsByTransaction.get(transaction) ?? [statement]),
    );
  }

  /** @param group the statements that must share one owner, in the order of arrival */
  #inferOwner(group: Statements): Owner {
    const { order, isSerial } = this.#trial;
    const [first] = group;
    const claim = group.find(isClaim);
    const position = this.#inferPosition(first, claim);
    const isJob = this.#isJob(group, position);
    if (!isJob || isSerial) return { by: position, isJob };

    // Where work overlaps, a job may run in the turn of the other request, so better clues come first. The claim is
    // crossed off even if the breakpoint decides, or a later claim would be attributed to the same job.
    const claimedPosition = claim === undefined ? undefined : this.#takeExpectedClaim(claim);
    // The breakpoint, at which the trial pauses a job or injects a fault, is set for the first request.
    if (group.some(({ isAtBreakpoint }) => isAtBreakpoint)) return { by: order[0], isJob };
    return { by: claimedPosition ?? this.#positionsByWorker.get(first.from) ?? position, isJob };
  }

  /** Whether a job has sent these statements, and not the request at this position itself. */
  #isJob(group: Statements, position: number): boolean {
    const [{ from, atMs }] = group;
    const { endedMs } = this.#trial.requests[position];
    const isFromWorker = !this.#trial.entries.includes(from);
    const isAfterResponse = endedMs !== undefined && atMs > endedMs;
    const looksLikeJob = group.some(
      (statement) => isClaim(statement) || this.#jobOnlyNames.has(statement.name),
    );
    return isFromWorker || isAfterResponse || looksLikeJob;
  }

  /** Infers the request from the instance, the turn or the connection, whichever is the first to tell. */
  #inferPosition(statement: ClassifiedStatement, claim: ClassifiedStatement | undefined): number {
    const { requests, order } = this.#trial;
    if (requests.length === 1) return 0;
    const positionOfInstance = this.#positionsByInstance.get(statement.from);
    if (positionOfInstance !== undefined) return positionOfInstance;
    // A worker's transaction may begin in an earlier turn than the turn in which it finds its job.
    const { turn } = claim ?? statement;
    return turn ?? this.#positionsByConnection.get(toConnectionKey(statement)) ?? order[0];
  }

  /** Returns the position of the earliest request that still expects this claim, and crosses the claim off there. */
  #takeExpectedClaim({ poll }: ClassifiedStatement): number | undefined {
    const position = this.#trial.order.find((candidate) => this.#expectedClaims[candidate].includes(poll));
    if (position === undefined) return undefined;
    const expected = this.#expectedClaims[position];
    expected.splice(expected.indexOf(poll), 1);
    return position;
  }
}
