/**
 * Checks what observers see of an election. A `leader` operation returns `{ leader, token }`, the leader and its
 * fencing token, or nulls if there is no leader. Tokens increase from leader to leader, so observations never go
 * back:
 *
 * - An observation that begins after another observation or a `campaign` has ended shows no lower token.
 * - A campaign that begins after an observation has ended gets a greater token than the observed one.
 * - A token belongs to one leader.
 * - While a process certainly leads by its own knowledge (mutual-exclusion.ts), every observation shows its token.
 *
 * An observation without a leader is checked only against the last rule: the leader may have resigned, and the next
 * one may not be elected yet.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { capitalized } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { answerOf, byKey, entriesOf, nameOf, trackGreatest } from '../common/calls.ts';
import { endOfLease, listHolds, LOCK_FUNCTIONS, type Hold } from '../locks/holds.ts';
import { holderLane } from '../locks/lock-figures.ts';
import { lastTimeOf, sketchCalls, type Labelled, type Sketch, judgeSketches } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, type Vocabulary } from '../common/vocabulary.ts';

const VOCABULARY: Vocabulary = {
  what: 'observations of a leader',
  needed: [['campaign'], ['leader']],
  others: LOCK_FUNCTIONS,
};

/** A completed campaign or observation. */
interface Observation {
  readonly call: Call;
  readonly invoked: number;
  /** Null if there was no leader. */
  readonly token: number | null;
  readonly observed: boolean;
}

function observationsOf(calls: readonly Call[]): Observation[] {
  return calls.flatMap((call) => {
    const { invoke, completion } = call;
    const observed = invoke.f === 'leader';
    const { token = null } = answerOf(call);
    if (completion?.type !== 'ok' || !(observed || invoke.f === 'campaign')) return [];
    if (token !== null && typeof token !== 'number') return [];
    return [{ call, invoked: invoke.index, token, observed }];
  });
}

/** Observations and campaigns whose token went backwards, each with the earlier call that saw the greater token. */
function findDecreasingTokens(observations: readonly Observation[]): (readonly [Observation, Observation])[] {
  const found: (readonly [Observation, Observation])[] = [];
  const withToken = observations.filter(({ token }) => token !== null);
  const withoutCampaigns = withToken.filter(({ observed }) => observed);
  const greatest = trackGreatest(withToken, ({ token }) => token ?? -1);
  const greatestObserved = trackGreatest(withoutCampaigns, ({ token }) => token ?? -1);
  for (const observation of observations.toSorted((a, b) => a.invoked - b.invoked)) {
    if (observation.token === null) continue;
    // fencing.ts checks that the tokens of campaigns increase.
    const before = (observation.observed ? greatest : greatestObserved)(observation.invoked);
    const least = (before?.token ?? -1) + (observation.observed ? 0 : 1);
    if (before !== undefined && observation.token < least) found.push([before, observation]);
  }
  return found;
}

const labelled = ({ call, token }: Observation): Labelled => [call, `${call.invoke.f} → token ${token}`];

function backProblem([earlier, later]: readonly [Observation, Observation]): Sketch {
  const election = nameOf('election', later.call.invoke);
  const words = ({ call, token, observed }: Observation): string =>
    observed
      ? `process ${call.invoke.process} saw token ${token}`
      : `process ${call.invoke.process} was elected with token ${token}`;
  return {
    title: `The leader of ${election} goes back: token ${later.token} after ${earlier.token}`,
    explanation:
      `In ${election}, ${words(earlier)}. Later, ${words(later)}. ` +
      'A later leader must have a greater token.',
    operations: entriesOf([earlier.call, later.call]),
    kind: 'leader went back',
    sentence: `${capitalized(words(later))}, though ${words(earlier)} ${earlierWords(earlier.call, later.call)}.`,
    mismatch: {
      expected: `a token ${later.observed ? 'of at least' : 'above'} ${earlier.token}`,
      got: `token ${later.token}`,
    },
    ...sketchCalls('The tokens of the leaders', labelled(later), [labelled(earlier)]),
  };
}

/** Observations that show a different leader than an earlier observation of the same token. */
function findSharedTokens(observations: readonly Observation[]): Sketch[] {
  const leaders = new Map<number, readonly [Json, Call]>();
  return observations.flatMap(({ call, token, observed }) => {
    if (token === null || !observed) return [];
    const { leader = null } = answerOf(call);
    const [name, first] = leaders.get(token) ?? [leader, call];
    leaders.set(token, [name, first]);
    if (canonical(name) === canonical(leader)) return [];
    const election = nameOf('election', call.invoke);
    return {
      title: `Two leaders of ${election} with token ${token}`,
      explanation:
        `In ${election}, observers saw token ${token} with the leader ${canonical(name)} and with the leader ` +
        `${canonical(leader)}.`,
      operations: entriesOf([first, call]),
      kind: 'two leaders with one token',
      sentence: `Observers saw two leaders with token ${token}: ${show(name)} and ${show(leader)}.`,
      mismatch: { expected: show(name), got: show(leader) },
      ...sketchCalls(
        `The leader with token ${token}`,
        [call, `leader → ${show(leader)}`],
        [[first, `leader → ${show(name)}`]],
      ),
    };
  });
}

/** Observations that fall entirely within a time when a process certainly led, and do not show that leader. */
function findOverlookedLeaders(observations: readonly Observation[], holds: readonly Hold[]): Sketch[] {
  let position = 0;
  /** Among the holds that have begun, the one that ends last. */
  let longest: Hold | undefined;
  return observations.flatMap(({ call, token, observed }) => {
    const { invoke, completion } = call;
    for (; position < holds.length && holds[position].from <= invoke.time; position++) {
      if (longest === undefined || holds[position].to > longest.to) longest = holds[position];
    }
    if (!observed || longest === undefined || (completion?.time ?? Infinity) > longest.to) return [];
    const held = answerOf(longest.call)['token'] ?? null;
    return held === token ? [] : [overlookedProblem(longest, call, token)];
  });
}

function overlookedProblem(hold: Hold, call: Call, token: number | null): Sketch {
  const { invoke } = call;
  const election = nameOf('election', invoke);
  const { token: held = null } = answerOf(hold.call);
  const seen = token === null ? 'no leader' : `token ${token}`;
  return {
    title: `An observer of ${election} saw ${seen} while process ${hold.call.invoke.process} led`,
    explanation:
      `Process ${hold.call.invoke.process} was the leader of ${election} with token ${canonical(held)} while ` +
      `process ${invoke.process} looked for the leader. It saw ${seen}.`,
    operations: entriesOf([hold.call, call]),
    window: [hold.from, lastTimeOf(call)],
    kind: 'leader overlooked',
    sentence:
      `Process ${invoke.process} saw ${seen} ` +
      `while process ${hold.call.invoke.process} led with token ${show(held)}.`,
    mismatch: { expected: `token ${show(held)}`, got: seen },
    ...sketchCalls('The leader and its observer', [call, `saw ${seen}`], [], [holderLane(hold, 'leads')]),
  };
}

function problemsOf(calls: readonly Call[]): Sketch[] {
  const observations = observationsOf(calls);
  return [
    ...findDecreasingTokens(observations).map(backProblem),
    ...findSharedTokens(observations),
    ...findOverlookedLeaders(observations, listHolds(calls, endOfLease)),
  ];
}

function check(history: History): Verdict {
  const elections = byKey(pairCalls(history));
  const observations = elections.flatMap(observationsOf).filter(({ observed }) => observed);
  const withLeader = observations.filter(({ token }) => token !== null);
  const problems = elections.flatMap(problemsOf);
  const checked = `${observations.length} observations of the leader`;
  const verdict = judgeSketches(problems, checked, 'none saw an outdated leader');
  return withExamined(VOCABULARY, history, withLeader.length, {
    ...verdict,
    details: { observations: observations.length, problems: problems.length },
  });
}

/** Fails if observers saw leaders in an impossible order. `unknown` if no leader was ever seen. */
export const leaderObservations: Checker = { name: 'leader-observations', check };
