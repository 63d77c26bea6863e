/**
 * Fencing tokens (Kleppmann, "How to do distributed locking", 2016): each new holder of a lease gets a greater
 * number than all before, and the resource refuses a request with a lower number than it has already seen. So a
 * holder that slept through the end of its lease does no harm. The check has two parts:
 *
 * - Tokens increase with the grants. If one acquire returned before another was invoked, the later one has the
 *   greater token, and no token is given twice.
 * - The resource obeys them. Among the writes that it accepted, in their order, none has a lower token than an
 *   earlier one.
 *
 * Two readers of a read-write lock need not exclude each other, so their tokens may be equal or in any order. The
 * tokens of an election are those of its `campaign`s.
 *
 * It does not matter whether two holders overlap. With fencing they may.
 */
import type { Json } from '../../harness/base/json.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { RESOURCE_RESULTS, listResources, type Effect, type ResourceHistory } from './effects.ts';
import { answerOf, byKey, entriesOf, nameOf, trackGreatest } from '../common/calls.ts';
import { ASKS, asksForLock, isShared, LOCK_FUNCTIONS } from './holds.ts';
import { writesDrawer, type DrawWrites } from './lock-figures.ts';
import { drawFirstProblems, sketchCalls, type Labelled, type Sketch } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, hasNumbers, type Vocabulary } from '../common/vocabulary.ts';

const VOCABULARY: Vocabulary = {
  what: 'lock grants with a fencing token',
  needed: [ASKS],
  others: LOCK_FUNCTIONS,
  results: {
    ...RESOURCE_RESULTS,
    // The result `false` means refused.
    ...Object.fromEntries(
      ASKS.map((f) => [f, (result: Json) => result === false || hasNumbers(result, 'token')]),
    ),
  },
};

interface Grant {
  readonly call: Call;
  readonly token: number;
  readonly invoked: number;
  readonly returned: number;
  readonly shared: boolean;
}

function grantsOf(calls: readonly Call[]): Grant[] {
  return calls.flatMap((call) => {
    const { invoke, completion } = call;
    const { token } = answerOf(call);
    if (!asksForLock(invoke) || completion === undefined || typeof token !== 'number') return [];
    return [{ call, token, invoked: invoke.index, returned: completion.index, shared: isShared(call) }];
  });
}

/** Pairs of grants that share a token, or in which the later grant has the lower token. */
function findTokenViolations(grants: readonly Grant[]): (readonly [Grant, Grant])[] {
  const found: (readonly [Grant, Grant])[] = [];
  const owners = new Map<number, Grant>();
  const exclusive = grants.filter(({ shared }) => !shared);
  const greatest = trackGreatest(grants, ({ token }) => token);
  const greatestExclusive = trackGreatest(exclusive, ({ token }) => token);
  for (const grant of grants.toSorted((a, b) => a.invoked - b.invoked)) {
    // A reader's token need only exceed those of writers.
    const before = grant.shared ? greatestExclusive(grant.invoked) : greatest(grant.invoked);
    const sameToken = owners.get(grant.token);
    if (before !== undefined && before.token >= grant.token) found.push([before, grant]);
    else if (sameToken !== undefined && !(sameToken.shared && grant.shared)) found.push([sameToken, grant]);
    owners.set(grant.token, grant);
  }
  return found;
}

function explainTokens([earlier, later]: readonly [Grant, Grant]): Sketch {
  const lock = nameOf('lock', later.call.invoke);
  const first = earlier.call.invoke.process;
  const second = later.call.invoke.process;
  const isLater = earlier.returned < later.invoked;
  const granted = ({ call, token }: Grant): Labelled => [call, `${call.invoke.f} → token ${token}`];
  const when = isLater ? 'Later' : 'At about the same time';
  return {
    title: `Tokens of ${lock} do not increase: ${later.token} after ${earlier.token}`,
    explanation:
      `Process ${first} was granted ${lock} with token ${earlier.token}. ${when}, process ${second} was granted ` +
      `it with token ${later.token}. So a resource cannot recognise requests of an earlier holder.`,
    operations: entriesOf([earlier.call, later.call]),
    kind: 'fencing token did not increase',
    sentence: isLater
      ? `Process ${second} got fencing token ${later.token}, though process ${first} received token ${earlier.token} ` +
        `${earlierWords(earlier.call, later.call)}.`
      : `Processes ${first} and ${second} both got fencing token ${later.token}.`,
    mismatch: {
      expected: `a token ${isLater ? 'above' : 'other than'} ${earlier.token}`,
      got: `token ${later.token}`,
    },
    ...sketchCalls('The tokens that were granted', granted(later), [granted(earlier)]),
  };
}

/** Accepted writes whose token is lower than that of an earlier write, each with the earlier write. */
function findStaleWrites({ effects }: ResourceHistory): (readonly [Effect, Effect])[] {
  const found: (readonly [Effect, Effect])[] = [];
  let greatest: Effect | undefined;
  for (const effect of effects) {
    if (effect.token === null) continue;
    if (greatest !== undefined && (greatest.token ?? 0) > effect.token) found.push([greatest, effect]);
    else greatest = effect;
  }
  return found;
}

function explainStaleWrite([newer, stale]: readonly [Effect, Effect], drawWrites: DrawWrites): Sketch {
  // The stale write was computed from a version before the write with the newer token, and came after it.
  const isLost = stale.base < newer.version && newer.version < stale.version;
  const resource = nameOf('resource', stale.call.invoke);
  const named = ({ id, token, version }: Effect): string =>
    `the write of item ${id} with token ${token ?? 'none'} (version ${version})`;
  return {
    title: `A write with token ${stale.token ?? 'none'} was accepted after token ${newer.token ?? 'none'}`,
    explanation:
      `At ${resource}, ${named(newer)} was accepted, and after it ${named(stale)}. The holder of the lower token ` +
      'had already lost the lock to another client, so its write should have been rejected.',
    operations: entriesOf([newer.call, stale.call]),
    kind: 'write with an old fencing token',
    sentence:
      `The resource accepted a write with the old token ${stale.token} after one with token ${newer.token}` +
      `${isLost ? ', and so overwrote that write' : ''}.`,
    culprit: stale.call.invoke.index,
    mismatch: { expected: `a token of at least ${newer.token}`, got: `token ${stale.token}` },
    draw: () =>
      drawWrites({
        title: 'The holders, and the tokens that the resource accepted',
        writes: [isLost ? [newer, 'lost'] : [newer], [stale]],
        wrong: stale,
      }),
  };
}

function check(history: History): Verdict {
  const locks = byKey(pairCalls(history)).map(grantsOf);
  const resources = listResources(history);
  const grants = locks.reduce((sum, { length }) => sum + length, 0);
  const effects = resources.reduce((sum, resource) => sum + resource.effects.length, 0);
  const badTokens = locks.flatMap(findTokenViolations);
  const badWrites = resources.flatMap(findStaleWrites);
  const wrong = badTokens.length + badWrites.length;
  const drawWrites = writesDrawer(history);
  const outcome =
    wrong === 0
      ? 'tokens increase, and the resource enforces them'
      : `${badTokens.length} tokens out of order, ${badWrites.length} accepted writes with a stale token`;
  return withExamined(VOCABULARY, history, grants, {
    valid: wrong === 0,
    summary: `${grants} grants with a token, ${effects} effects: ${outcome}.`,
    problems: drawFirstProblems([
      ...badWrites.map((pair) => explainStaleWrite(pair, drawWrites)),
      ...badTokens.map(explainTokens),
    ]),
    details: { grants, effects, tokensOutOfOrder: badTokens.length, effectsOutOfOrder: badWrites.length },
  });
}

/**
 * Fails if fencing tokens do not increase, or if a resource accepted a token that was lower than an earlier token.
 * `unknown` without tokens.
 */
export const fencing: Checker & Named<'fencing'> = {
  name: 'fencing',
  prefixClosed: true,
  applies: (history) => history.some(asksForLock),
  check,
};
