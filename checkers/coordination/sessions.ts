/**
 * Sessions and ephemeral nodes (Burrows, "The Chubby lock service for loosely-coupled distributed systems", 2006,
 * section 2.8; Hunt and others, "ZooKeeper", 2010, section 2.1). A client's session lives as long as the client
 * shows signs of life, and a node that the client registered lives as long as the session. Operations that succeed
 * in a session return `{ session, untilMs }`: the session, and how long it lives at least, counted from the
 * invocation of the operation. The rules:
 *
 * - A session is not found expired before the last promise to its client ends.
 * - No operation succeeds in a session after an answer showed that it is over, either closed or expired.
 * - Every `list` shows a node if it lies completely between the registration of the node and the end of its
 *   session. The session lasts at least until the promised time or until its client asks to close it, and longer if
 *   a later list shows that it was still alive.
 * - A list that begins after an answer showed that the session is over does not show the node.
 * - Nor does a list that begins when the session must be over: some time after the last fault and the last sign of
 *   life.
 * - A name belongs to one session at a time, and is listed once. A listed node was registered by its session's client.
 *
 * The fifth rule needs a bound, because no operation reports the end of a session whose client disappears. The
 * bound is the longest duration of a session plus the time that a new leader may take to end it.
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
  sessionFactsOf,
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
import { examinedBy, type Vocabulary } from '../common/vocabulary.ts';

const WORDS: Vocabulary = {
  what: 'lists of registered nodes',
  needed: [['register'], ['list']],
  others: ['touch', 'sleep', 'close'],
  results: { list: Array.isArray, register: (result) => isJsonObject(result) && 'session' in result },
};

const ms = (nanos: number): string => `${(nanos / NANOS_PER_MS).toFixed(3)} ms`;
const indexOf = ({ call }: End): number => call.completion?.index ?? Infinity;

/** The interval in which a node certainly exists. */
const from = ({ call }: Registration): number => call.completion?.time ?? Infinity;
const to = ({ session: { until, closing, seen } }: Registration): number =>
  Math.max(Math.min(until, closing), seen);

function sessionLane({ name }: Session, label: string, start: number, end: number): Lane {
  return { name: `session ${name}`, marks: [{ from: start, to: end, label, look: 'state' }] };
}

function ownerLane(registration: Registration): Lane {
  return sessionLane(
    registration.session,
    `owns "${registration.name}"`,
    from(registration),
    to(registration),
  );
}

const ending = ({ call, closed }: End): Labelled => [call, closed ? 'close' : `${call.invoke.f} → expired`];
const showing = (name: string, { call }: Listing): Labelled => [call, `list with "${name}"`];

function endsTooSoon(session: Session): Sketch[] {
  const { early, over, name, process } = session;
  if (early === undefined || over === undefined) return [];
  const at = over.call.completion?.time ?? 0;
  return [
    {
      title: `Session ${name} expired too early`,
      explanation:
        `Process ${process} was guaranteed that session ${name} would last at least until ${ms(early.until)}. ` +
        `At ${ms(at)} it learned that the session had expired.`,
      operations: entriesOf([early.promise, over.call]),
      window: [Math.min(early.promise.invoke.time, at), Math.max(lastTimeOf(early.promise), at)],
      kind: 'session expired early',
      sentence:
        `Session ${name} expired at least ${spanWords(early.until - at)} earlier ` +
        `than process ${process} was guaranteed.`,
      ...sketchCalls(
        'The guaranteed lifetime and the actual end of the session',
        ending(over),
        [[early.promise, early.promise.invoke.f]],
        [sessionLane(session, 'guaranteed lifetime', session.since, early.until)],
      ),
    },
  ];
}

function livesOn(session: Session): Sketch[] {
  const { after, over, name, process } = session;
  if (over === undefined || after.length === 0) return [];
  const how = over.closed ? 'was closed' : 'had expired';
  const [late] = after;
  return [
    {
      title: `An operation succeeded in session ${name} after its end`,
      explanation:
        `Process ${process} learned that session ${name} ${how}. ` +
        `Afterwards an operation, ${late.invoke.f}, succeeded in it.`,
      operations: entriesOf([over.call, late]),
      kind: 'session used after its end',
      sentence:
        `${subjectOf(late)} succeeded in session ${name}, ` +
        `which had ended ${earlierWords(over.call, late)}.`,
      ...sketchCalls(`The end of session ${name}`, [late, `${late.invoke.f} succeeded`], [ending(over)]),
    },
  ];
}

/** Nodes that a list shows although their session is over, or although no client can have registered them. */
function wronglyListed(directory: Directory, sessions: SessionFacts['sessions']): Sketch[] {
  return directory.lists.flatMap((list) =>
    list.nodes.flatMap((node) => {
      const session = sessions.get(node.session);
      if (session?.over !== undefined && indexOf(session.over) < list.invoked.index)
        return [leftOver(node, session, session.over, list)];
      if (session !== undefined && session.gone < list.invoked.time) return [forgotten(node, session, list)];
      return mayBeRegistered(node, session, list, directory) ? [] : [stranger(node, list)];
    }),
  );
}

/**
 * Whether this session's client may have registered the node before the list ended. If the session is unknown, any
 * client may have.
 */
function mayBeRegistered(
  { name }: Listed,
  session: Session | undefined,
  { completed }: Listing,
  { asked }: Directory,
): boolean {
  return (asked.get(name) ?? []).some(
    ({ invoke }) =>
      invoke.index < completed.index && (session === undefined || session.process === invoke.process),
  );
}

function leftOver({ name }: Listed, session: Session, over: End, list: Listing): Sketch {
  const how = over.closed ? 'closed' : 'found expired';
  const { process } = list.invoked;
  return {
    title: `${name} of session ${session.name} was listed after the end of the session`,
    explanation:
      `Session ${session.name} of process ${session.process} was ${how}. Afterwards process ${process} listed ` +
      `${nameOf('directory', list.invoked)} and found "${name}" of that session.`,
    operations: entriesOf([over.call, list.call]),
    kind: 'node outlived its session',
    sentence:
      `${subjectOf(list.call)} still showed "${name}" of session ${session.name}, ` +
      `which was ${how} ${earlierWords(over.call, list.call)}.`,
    ...sketchCalls(`The end of session ${session.name}`, showing(name, list), [ending(over)]),
  };
}

function forgotten({ name }: Listed, session: Session, list: Listing): Sketch {
  return {
    title: `${name} of session ${session.name} was listed long after the last sign of life`,
    explanation:
      `Process ${session.process}, the client of session ${session.name}, had been silent for so long that the ` +
      `session had to end by ${ms(session.gone)}. At ${ms(list.invoked.time)} process ${list.invoked.process} listed ` +
      `${nameOf('directory', list.invoked)} and found ${name}.`,
    operations: entriesOf([session.promisedTo, list.call]),
    kind: 'silent session did not expire',
    sentence:
      `${subjectOf(list.call)} still showed "${name}" of the silent session ${session.name}, ` +
      `which should have expired ${spanWords(list.invoked.time - session.gone)} earlier.`,
    ...sketchCalls(
      'The maximum lifetime of the session',
      showing(name, list),
      [],
      [sessionLane(session, 'maximum lifetime', session.since, session.gone)],
    ),
  };
}

function stranger({ name, session }: Listed, list: Listing): Sketch {
  const directory = nameOf('directory', list.invoked);
  return {
    title: `${name} of session ${session} was listed but never registered`,
    explanation:
      `Process ${list.invoked.process} found ${name} of session ${session} in ${directory}. ` +
      'The client of that session cannot have registered it by then.',
    operations: entriesOf([list.call]),
    kind: 'node never registered',
    sentence: `${subjectOf(list.call)} showed "${name}" of session ${session}, whose client had not registered it.`,
    ...sketchCalls('The list', showing(name, list)),
  };
}

/** Nodes that are missing from a list. Only nodes that certainly exist at that time are checked. */
function missing({ registrations, lists }: Directory): Sketch[] {
  const coming = registrations.toSorted((a, b) => from(a) - from(b));
  let position = 0;
  let there: Registration[] = [];
  return lists.flatMap((list) => {
    const { invoked, completed, nodes } = list;
    while (position < coming.length && from(coming[position]) <= invoked.time) there.push(coming[position++]);
    there = there.filter((registration) => to(registration) >= invoked.time);
    const shown = new Set(nodes.map(({ name, session }) => `${session} ${name}`));
    return there
      .filter((registration) => to(registration) >= completed.time)
      .filter(({ session, name }) => !shown.has(`${session.name} ${name}`))
      .map((registration) => missingProblem(registration, list));
  });
}

function missingProblem(registration: Registration, list: Listing): Sketch {
  const { name, session, call } = registration;
  const directory = nameOf('directory', list.invoked);
  return {
    title: `${name} of session ${session.name} is missing from a list`,
    explanation:
      `Process ${session.process} had registered ${name} in ${directory}, and its session ${session.name} lived at ` +
      `least until ${ms(to(registration))}. Process ${list.invoked.process} listed ${directory} from ` +
      `${ms(list.invoked.time)} to ${ms(list.completed.time)} and did not find it.`,
    operations: entriesOf([...new Set([call, session.promisedTo, list.call])]),
    window: [from(registration), list.completed.time],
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

function listedTwice({ lists }: Directory): Sketch[] {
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

/** Names that two sessions held at the same time. */
function shared({ registrations }: Directory): Sketch[] {
  return [...Map.groupBy(registrations, ({ name }) => name).values()].flatMap((own) => {
    let longest: Registration | undefined;
    return own
      .toSorted((a, b) => from(a) - from(b))
      .flatMap((registration) => {
        const other = longest;
        if (other === undefined || to(registration) > to(other)) longest = registration;
        const both =
          other !== undefined &&
          other.session !== registration.session &&
          Math.min(to(other), to(registration)) > from(registration);
        return both ? [sharedProblem(other, registration)] : [];
      });
  });
}

function sharedProblem(first: Registration, second: Registration): Sketch {
  const directory = nameOf('directory', second.call.invoke);
  const both = [from(second), Math.min(to(first), to(second))] as const;
  const length = spanWords(both[1] - both[0]);
  return {
    title: `${second.name} was registered by two sessions at once`,
    explanation:
      `In ${directory}, ${second.name} belonged to session ${first.session.name}, which lived at least until ` +
      `${ms(to(first))}. Before that, session ${second.session.name} registered it as well.`,
    operations: entriesOf([...new Set<Call>([first.call, first.session.promisedTo, second.call])]),
    window: [from(first), from(second)],
    kind: 'two owners of a name',
    sentence:
      `Sessions ${first.session.name} and ${second.session.name} ` +
      `both owned "${second.name}" for at least ${length}.`,
    culprit: second.call.invoke.index,
    draw: () => ({
      shape: 'lanes',
      title: `Who owned "${second.name}"`,
      lanes: [first, second].map(ownerLane),
      overlap: { from: both[0], to: both[1], label: `both owned it for ${length}` },
    }),
  };
}

function check(history: History, goneWithinMs: number): Verdict {
  const { sessions, directories } = sessionFactsOf(history, goneWithinMs);
  const all = [...sessions.values()];
  const lists = sum(directories.map((own) => own.lists.length));
  const registered = sum(directories.map((own) => own.registrations.length));
  const judged = sum(directories.map((own) => (own.registrations.length > 0 ? own.lists.length : 0)));
  const over = all.filter((session) => session.over !== undefined).length;
  const problems = [
    ...all.flatMap(endsTooSoon),
    ...all.flatMap(livesOn),
    ...directories.flatMap((directory) => [
      ...wronglyListed(directory, sessions),
      ...missing(directory),
      ...shared(directory),
      ...listedTwice(directory),
    ]),
  ];
  const details = { sessions: all.length, over, registered, lists, problems: problems.length };
  const checked = `${all.length} sessions (${over} known to have ended), ${registered} nodes, ${lists} lists`;
  const verdict = judgeSketches(problems, checked, 'ephemeral nodes lived as long as their sessions');
  return examinedBy(WORDS, history, judged, { ...verdict, details });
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
