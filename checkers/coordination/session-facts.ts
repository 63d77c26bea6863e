/**
 * Reads from a history the facts about sessions and about ephemeral nodes, which live as long as their session.
 * sessions.ts has the rules for them, and describes the results of the operations.
 *
 * A session has one client, and once it is over it stays over. So an operation that succeeds in a session, or a list
 * that shows one of its nodes, proves that the session was alive all the time before. Likewise, the latest `untilMs`
 * that its client got guarantees the whole time from the start of the session.
 */
import { addTo } from '../../harness/base/collections.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { isNemesisAction } from '../../harness/history/external/background.ts';
import { pairCalls, type Call, type History, type Operation } from '../../harness/history/operation.ts';
import { answerOf, byKey } from '../common/calls.ts';

const EXPIRED = 'session-expired';

/** The first operation that shows that a session is over, and whether it was closed or found expired. */
export interface End {
  readonly call: Call;
  readonly closed: boolean;
}

/** One session. Times are nanoseconds since the start of the test. */
export interface Session {
  readonly name: string;
  readonly process: Operation['process'];
  /** When the history first mentions the session. */
  readonly since: number;
  /** The time until which the session is guaranteed to live, and the operation that got this guarantee. */
  guaranteedUntil: number;
  guarantee: Call;
  /** The start of the last list that shows one of its nodes, or 0. The session was alive then. */
  lastListedAt: number;
  /** The time at which its client first asked to close it. Infinity if it never did. */
  closeRequestedAt: number;
  end: End | undefined;
  readonly successesAfterEnd: Call[];
  /** Set if the session was found expired before a guarantee ended. */
  brokenGuarantee: { readonly call: Call; readonly until: number } | undefined;
  /** The time by which the session must be over because its client was silent. Infinity if there is none. */
  expiryDeadline: number;
}

/** An ephemeral node, by the registration that created it. */
export interface Registration {
  readonly call: Call;
  readonly name: string;
  readonly session: Session;
}

export interface Listed {
  readonly name: string;
  readonly session: string;
}

export interface Listing {
  readonly call: Call;
  readonly invoked: Operation;
  readonly completed: Operation;
  readonly nodes: readonly Listed[];
}

/** The registrations and lists under one key. */
export interface Directory {
  readonly registrations: readonly Registration[];
  /** For each name, the registrations that may have created a node, whatever their outcome. */
  readonly attempts: ReadonlyMap<string, readonly Call[]>;
  /** In order of invocation. */
  readonly lists: readonly Listing[];
}

export interface SessionFacts {
  readonly sessions: ReadonlyMap<string, Session>;
  readonly directories: readonly Directory[];
}

export function askedName({ value }: Operation): string | undefined {
  const name = isJsonObject(value) ? value['name'] : undefined;
  return typeof name === 'string' ? name : undefined;
}

/** The session that the operation's response names. The operation succeeded in it, closed it, or found it expired. */
function sessionNameIn(call: Call): string | undefined {
  const answer: Partial<JsonObject> = answerOf(call);
  const { session } = answer;
  return session === undefined ? undefined : canonical(session);
}

function showsSessionEnd(call: Call): boolean {
  const { invoke, completion } = call;
  if (completion?.type === 'fail') return completion.error === EXPIRED;
  if (completion?.type !== 'ok') return false;
  return invoke.f === 'close' || answerOf(call)['expired'] === true;
}

function createSession(name: string, call: Call): Session {
  return {
    name,
    process: call.invoke.process,
    since: call.completion?.time ?? call.invoke.time,
    guaranteedUntil: 0,
    guarantee: call,
    lastListedAt: 0,
    closeRequestedAt: Infinity,
    end: undefined,
    successesAfterEnd: [],
    brokenGuarantee: undefined,
    expiryDeadline: Infinity,
  };
}

/** The calls must come in order of invocation. A call that names no session belongs to its process's latest one. */
function collectSessions(calls: readonly Call[]): Map<string, Session> {
  const sessions = new Map<string, Session>();
  const latest = new Map<Operation['process'], Session>();
  for (const call of calls) {
    const { f, process, time } = call.invoke;
    const name = sessionNameIn(call);
    const session =
      name === undefined
        ? latest.get(process)
        : sessions.getOrInsertComputed(name, () => createSession(name, call));
    if (session === undefined) continue;
    latest.set(process, session);
    if (f === 'close' && call.completion?.type !== 'fail')
      session.closeRequestedAt = Math.min(session.closeRequestedAt, time);
    if (showsSessionEnd(call)) recordEnd(session, call);
    else if (name !== undefined) recordSuccess(session, call);
  }
  return sessions;
}

function recordSuccess(session: Session, call: Call): void {
  if (session.end !== undefined) session.successesAfterEnd.push(call);
  const { untilMs } = answerOf(call);
  const until = typeof untilMs === 'number' ? call.invoke.time + untilMs * NANOS_PER_MS : 0;
  if (until <= session.guaranteedUntil) return;
  session.guaranteedUntil = until;
  session.guarantee = call;
}

function recordEnd(session: Session, call: Call): void {
  if (session.end !== undefined) return;
  session.end = { call, closed: call.invoke.f === 'close' && call.completion?.type === 'ok' };
  const isEarly = (call.completion?.time ?? Infinity) < session.guaranteedUntil;
  // A client that asks to close the session no longer relies on it.
  const wasCloseRequested = session.closeRequestedAt < Infinity;
  if (isEarly && !wasCloseRequested)
    session.brokenGuarantee = { call: session.guarantee, until: session.guaranteedUntil };
}

/** An interval in which a client did nothing, in nanoseconds. */
interface Silence {
  readonly from: number;
  readonly to: number;
}

/** The silences of each process that lasted longer than `atLeast`, in order. Time before `from` does not count. */
function silencesOf(
  calls: readonly Call[],
  from: number,
  atLeast: number,
): Map<Operation['process'], Silence[]> {
  const silences = new Map<Operation['process'], Silence[]>();
  for (const [process, processCalls] of Map.groupBy(calls, ({ invoke }) => invoke.process)) {
    const gaps = processCalls.map(({ completion }, position) => ({
      from: Math.max(from, completion?.time ?? Infinity),
      to: processCalls.at(position + 1)?.invoke.time ?? Infinity,
    }));
    const longGaps = gaps.filter((gap) => gap.to - gap.from > atLeast);
    silences.set(process, longGaps);
  }
  return silences;
}

function listedIn(value: Json): Listed[] {
  if (!Array.isArray(value)) return [];
  return (value as readonly Json[]).flatMap((item) => {
    if (!isJsonObject(item)) return [];
    const { name, session = null } = item;
    return typeof name === 'string' ? [{ name, session: canonical(session) }] : [];
  });
}

function directoryOf(calls: readonly Call[], sessions: ReadonlyMap<string, Session>): Directory {
  const attempts = new Map<string, Call[]>();
  const registrations: Registration[] = [];
  const lists: Listing[] = [];
  for (const call of calls) {
    const { invoke, completion } = call;
    const name = invoke.f === 'register' ? askedName(invoke) : undefined;
    if (name !== undefined && completion?.type !== 'fail') {
      addTo(attempts, name, call);
      const sessionName = sessionNameIn(call);
      const session = sessionName === undefined ? undefined : sessions.get(sessionName);
      if (session !== undefined) registrations.push({ call, name, session });
    }
    if (invoke.f === 'list' && completion?.type === 'ok') {
      lists.push({ call, invoked: invoke, completed: completion, nodes: listedIn(completion.value) });
    }
  }
  return { registrations, attempts, lists };
}

/** @param goneWithinMs time after the last fault and its client's last activity by which a session must be over */
export function collectSessionFacts(history: History, goneWithinMs: number): SessionFacts {
  const calls = pairCalls(history);
  const sessions = collectSessions(calls);
  const goneWithinNs = goneWithinMs * NANOS_PER_MS;
  const faultsOver = history.findLast(isNemesisAction)?.time ?? 0;
  const silences = silencesOf(calls, faultsOver, goneWithinNs);
  for (const session of sessions.values()) {
    const silence = silences.get(session.process)?.find(({ from }) => from >= session.since);
    if (silence !== undefined) session.expiryDeadline = silence.from + goneWithinNs;
  }
  const directories = byKey(calls).map((keyCalls) => directoryOf(keyCalls, sessions));
  for (const { invoked, nodes } of directories.flatMap(({ lists }) => lists)) {
    for (const node of nodes) {
      const session = sessions.get(node.session);
      if (session !== undefined) session.lastListedAt = Math.max(session.lastListedAt, invoked.time);
    }
  }
  return { sessions, directories };
}
