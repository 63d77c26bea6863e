/**
 * Sessions and ephemeral nodes (Burrows, "The Chubby lock service for loosely-coupled distributed systems", 2006,
 * section 2.8; Hunt and others, "ZooKeeper", 2010, section 2.1). A client's session lives as long as the client
 * shows signs of life, and a node that the client registered lives as long as the session. Operations that succeed
 * in a session return `{ session, untilMs }`: the session, and how long it lives at least, counted from the
 * invocation of the operation. The rules:
 *
 * 1. A session is not found expired before the time that was last guaranteed to its client.
 * 2. No operation succeeds in a session after a response showed that it is closed or expired.
 * 3. A `list` shows a node if the list lies wholly within the time in which that node certainly exists.
 * 4. A list does not show a node if it begins after a response showed that the node's session is over.
 * 5. Nor does it once the session's client has been silent for `goneWithinMs` after the last fault. No operation
 *    reports the end of such a session, so this rule needs a time limit.
 * 6. A name belongs to one session at a time, and is listed once. A listed node was registered by its session's client.
 */
import { sum } from '../../harness/base/collections.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import type { Call, History } from '../../harness/history/operation.ts';
import type { Lane } from '../../harness/history/figure.ts';
import { spanWords } from '../../harness/base/words.ts';
import { subjectOf } from '../../harness/history/words.ts';
import { entriesOf, nameOf } from '../common/calls.ts';
import {
  collectSessionFacts,
  type Directory,
  type End,
  type Listed,
  type Listing,
  type Registration,
  type Session,
  type SessionFacts,
} from './session-facts.ts';
import { lastTimeOf, sketchCalls, type Labelled, type Sketch, judgeSketches } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, type Vocabulary } from '../common/vocabulary.ts';

const VOCABULARY: Vocabulary = {
  what: 'lists of registered nodes',
  needed: [['register'], ['list']],
  others: ['touch', 'sleep', 'close'],
  results: { list: Array.isArray, register: (result) => isJsonObject(result) && 'session' in result },
};

const ms = (nanos: number): string => `${(nanos / NANOS_PER_MS).toFixed(3)} ms`;
const reportedAt = ({ call }: End): number => call.completion?.index ?? Infinity;

/** A node lives as long as its session, which is proved by a guarantee that no `close` cut short, or by a list. */
const existsUntil = ({ session }: Registration): number =>
  Math.max(Math.min(session.guaranteedUntil, session.closeRequestedAt), session.lastListedAt);
const existsFrom = ({ call }: Registration): number => call.completion?.time ?? Infinity;

function sessionLane({ name }: Session, label: string, start: number, end: number): Lane {
  return { name: `session ${name}`, marks: [{ from: start, to: end, label, look: 'state' }] };
}

function ownerLane(registration: Registration): Lane {
  const { session, name } = registration;
  return sessionLane(session, `owns "${name}"`, existsFrom(registration), existsUntil(registration));
}

const labelEnd = ({ call, closed }: End): Labelled => [call, closed ? 'close' : `${call.invoke.f} → expired`];
const labelList = (name: string, { call }: Listing): Labelled => [call, `list with "${name}"`];

/** Rule 1. */
function findEarlyExpiry(session: Session): Sketch | undefined {
  const { brokenGuarantee: guarantee, end, name, process } = session;
  if (guarantee === undefined || end === undefined) return undefined;
  const at = end.call.completion?.time ?? 0;
  return {
    title: `Session ${name} expired too early`,
    explanation:
      `Process ${process} was guaranteed that session ${name} would last at least until ${ms(guarantee.until)}. ` +
      `At ${ms(at)} it learned that the session had expired.`,
    operations: entriesOf([guarantee.call, end.call]),
    window: [Math.min(guarantee.call.invoke.time, at), Math.max(lastTimeOf(guarantee.call), at)],
    kind: 'session expired early',
    sentence:
      `Session ${name} expired at least ${spanWords(guarantee.until - at)} earlier ` +
      `than process ${process} was guaranteed.`,
    ...sketchCalls(
      'The guaranteed lifetime and the actual end of the session',
      labelEnd(end),
      [[guarantee.call, guarantee.call.invoke.f]],
      [sessionLane(session, 'guaranteed lifetime', session.since, guarantee.until)],
    ),
  };
}

/** Rule 2. */
function findUseAfterEnd({ successesAfterEnd, end, name, process }: Session): Sketch | undefined {
  const late = successesAfterEnd.at(0);
  if (end === undefined || late === undefined) return undefined;
  const how = end.closed ? 'was closed' : 'had expired';
  return {
    title: `An operation succeeded in session ${name} after its end`,
    explanation:
      `Process ${process} learned that session ${name} ${how}. ` +
      `Afterwards an operation, ${late.invoke.f}, succeeded in it.`,
    operations: entriesOf([end.call, late]),
    kind: 'session used after its end',
    sentence:
      `${subjectOf(late)} succeeded in session ${name}, ` +
      `which had ended ${earlierWords(end.call, late)}.`,
    ...sketchCalls(`The end of session ${name}`, [late, `${late.invoke.f} succeeded`], [labelEnd(end)]),
  };
}

/** Rules 4 and 5, and nodes that no client can have registered. */
function findWronglyListed(directory: Directory, sessions: SessionFacts['sessions']): Sketch[] {
  return directory.lists.flatMap((list) =>
    list.nodes.flatMap((node) => {
      const session = sessions.get(node.session);
      if (session?.end !== undefined && reportedAt(session.end) < list.invoked.index)
        return [explainListedAfterEnd(node, session, session.end, list)];
      if (session !== undefined && session.expiryDeadline < list.invoked.time)
        return [explainUnexpired(node, session, list)];
      return mayBeRegistered(node, session, list, directory) ? [] : [explainUnregistered(node, list)];
    }),
  );
}

/** Whether the session's client, or any client if it is unknown, may have registered the node before the list ended. */
function mayBeRegistered(
  { name }: Listed,
  session: Session | undefined,
  { completed }: Listing,
  { attempts }: Directory,
): boolean {
  return (attempts.get(name) ?? []).some(
    ({ invoke }) =>
      invoke.index < completed.index && (session === undefined || session.process === invoke.process),
  );
}

function explainListedAfterEnd({ name }: Listed, session: Session, end: End, list: Listing): Sketch {
  const how = end.closed ? 'closed' : 'found expired';
  const { process } = list.invoked;
  return {
    title: `${name} of session ${session.name} was listed after the end of the session`,
    explanation:
      `Session ${session.name} of process ${session.process} was ${how}. Afterwards process ${process} listed ` +
      `${nameOf('directory', list.invoked)} and found "${name}" of that session.`,
    operations: entriesOf([end.call, list.call]),
    kind: 'node outlived its session',
    sentence:
      `${subjectOf(list.call)} still showed "${name}" of session ${session.name}, ` +
      `which was ${how} ${earlierWords(end.call, list.call)}.`,
    ...sketchCalls(`The end of session ${session.name}`, labelList(name, list), [labelEnd(end)]),
  };
}

function explainUnexpired({ name }: Listed, session: Session, list: Listing): Sketch {
  const deadline = session.expiryDeadline;
  return {
    title: `${name} of session ${session.name} was listed long after the last sign of life`,
    explanation:
      `Process ${session.process}, the client of session ${session.name}, had been silent for so long that the ` +
      `session had to end by ${ms(deadline)}. At ${ms(list.invoked.time)} process ${list.invoked.process} listed ` +
      `${nameOf('directory', list.invoked)} and found ${name}.`,
    operations: entriesOf([session.guarantee, list.call]),
    kind: 'silent session did not expire',
    sentence:
      `${subjectOf(list.call)} still showed "${name}" of the silent session ${session.name}, ` +
      `which should have expired ${spanWords(list.invoked.time - deadline)} earlier.`,
    ...sketchCalls(
      'The maximum lifetime of the session',
      labelList(name, list),
      [],
      [sessionLane(session, 'maximum lifetime', session.since, deadline)],
    ),
  };
}

function explainUnregistered({ name, session }: Listed, list: Listing): Sketch {
  const directory = nameOf('directory', list.invoked);
  return {
    title: `${name} of session ${session} was listed but never registered`,
    explanation:
      `Process ${list.invoked.process} found ${name} of session ${session} in ${directory}. ` +
      'The client of that session cannot have registered it by then.',
    operations: entriesOf([list.call]),
    kind: 'node never registered',
    sentence: `${subjectOf(list.call)} showed "${name}" of session ${session}, whose client had not registered it.`,
    ...sketchCalls('The list', labelList(name, list)),
  };
}

/** Rule 3. Sweeps over the lists in order of invocation, and tracks the nodes that certainly exist at that time. */
function findMissingNodes({ registrations, lists }: Directory): Sketch[] {
  const byStart = registrations.toSorted((a, b) => existsFrom(a) - existsFrom(b));
  let next = 0;
  let existing: Registration[] = [];
  return lists.flatMap((list) => {
    const { invoked, completed, nodes } = list;
    while (next < byStart.length && existsFrom(byStart[next]) <= invoked.time) existing.push(byStart[next++]);
    existing = existing.filter((registration) => existsUntil(registration) >= invoked.time);
    const shown = new Set(nodes.map(({ name, session }) => `${session} ${name}`));
    return existing
      .filter((registration) => existsUntil(registration) >= completed.time)
      .filter(({ session, name }) => !shown.has(`${session.name} ${name}`))
      .map((registration) => explainMissing(registration, list));
  });
}

function explainMissing(registration: Registration, list: Listing): Sketch {
  const { name, session, call } = registration;
  const directory = nameOf('directory', list.invoked);
  return {
    title: `${name} of session ${session.name} is missing from a list`,
    explanation:
      `Process ${session.process} had registered ${name} in ${directory}, and its session ${session.name} lived at ` +
      `least until ${ms(existsUntil(registration))}. Process ${list.invoked.process} listed ${directory} from ` +
      `${ms(list.invoked.time)} to ${ms(list.completed.time)} and did not find it.`,
    operations: entriesOf([...new Set([call, session.guarantee, list.call])]),
    window: [existsFrom(registration), list.completed.time],
    kind: 'node of a live session missing',
    sentence: `${subjectOf(list.call)} missed "${name}", though its session ${session.name} was still alive.`,
    ...sketchCalls(
      `The life of "${name}"`,
      [list.call, `list without "${name}"`],
      [[call, `register "${name}"`]],
      [ownerLane(registration)],
    ),
  };
}

function findListedTwice({ lists }: Directory): Sketch[] {
  return lists.flatMap(({ call, invoked, nodes }) =>
    [...Map.groupBy(nodes, ({ name }) => name)]
      .filter(([, { length }]) => length > 1)
      .map(([name]) => ({
        title: `${name} was listed twice`,
        explanation: `Node names must be unique, but a list of ${nameOf('directory', invoked)} repeats ${name}.`,
        operations: entriesOf([call]),
        kind: 'name listed twice',
        sentence: `${subjectOf(call)} showed "${name}" more than once.`,
        ...sketchCalls('The list', [call, `list with "${name}" twice`]),
      })),
  );
}

/** Rule 6. Compares each registration of a name with the earlier one that lasts longest. */
function findSharedNames({ registrations }: Directory): Sketch[] {
  const problems: Sketch[] = [];
  for (const sameName of Map.groupBy(registrations, ({ name }) => name).values()) {
    const [first, ...later] = sameName.toSorted((a, b) => existsFrom(a) - existsFrom(b));
    let longest = first;
    for (const next of later) {
      const overlaps = Math.min(existsUntil(longest), existsUntil(next)) > existsFrom(next);
      if (overlaps && longest.session !== next.session) problems.push(explainSharedName(longest, next));
      if (existsUntil(next) > existsUntil(longest)) longest = next;
    }
  }
  return problems;
}

function explainSharedName(first: Registration, second: Registration): Sketch {
  const directory = nameOf('directory', second.call.invoke);
  const from = existsFrom(second);
  const to = Math.min(existsUntil(first), existsUntil(second));
  const length = spanWords(to - from);
  return {
    title: `${second.name} was registered by two sessions at once`,
    explanation:
      `In ${directory}, ${second.name} belonged to session ${first.session.name}, which lived at least until ` +
      `${ms(existsUntil(first))}. Before that, session ${second.session.name} registered it as well.`,
    operations: entriesOf([...new Set<Call>([first.call, first.session.guarantee, second.call])]),
    window: [existsFrom(first), existsFrom(second)],
    kind: 'two owners of a name',
    sentence:
      `Sessions ${first.session.name} and ${second.session.name} ` +
      `both owned "${second.name}" for at least ${length}.`,
    culprit: second.call.invoke.index,
    draw: () => ({
      shape: 'lanes',
      title: `Who owned "${second.name}"`,
      lanes: [first, second].map(ownerLane),
      overlap: { from, to, label: `both owned it for ${length}` },
    }),
  };
}

function check(history: History, goneWithinMs: number): Verdict {
  const { sessions, directories } = collectSessionFacts(history, goneWithinMs);
  const allSessions = [...sessions.values()];
  const lists = sum(directories.map((directory) => directory.lists.length));
  const registered = sum(directories.map(({ registrations }) => registrations.length));
  const nonEmpty = directories.filter(({ registrations }) => registrations.length > 0);
  const judged = sum(nonEmpty.map((directory) => directory.lists.length));
  const over = allSessions.filter(({ end }) => end !== undefined).length;
  const problems = [
    ...allSessions.flatMap((session) => findEarlyExpiry(session) ?? []),
    ...allSessions.flatMap((session) => findUseAfterEnd(session) ?? []),
    ...directories.flatMap((directory) => [
      ...findWronglyListed(directory, sessions),
      ...findMissingNodes(directory),
      ...findSharedNames(directory),
      ...findListedTwice(directory),
    ]),
  ];
  const details = { sessions: allSessions.length, over, registered, lists, problems: problems.length };
  const checked = `${allSessions.length} sessions (${over} known to have ended), ${registered} nodes, ${lists} lists`;
  const verdict = judgeSketches(problems, checked, 'ephemeral nodes lived as long as their sessions');
  return withExamined(VOCABULARY, history, judged, { ...verdict, details });
}

/**
 * Fails if a session, or an ephemeral node of that session, ended too early or lasted too long. `unknown` if no node
 * was registered or no client listed nodes.
 *
 * @param goneWithinMs the longest duration of a session, plus the time that a new leader may take to end it
 */
export function sessions(goneWithinMs: number): Checker {
  return { name: 'sessions', check: (history) => check(history, goneWithinMs) };
}
