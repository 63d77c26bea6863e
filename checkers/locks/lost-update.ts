/**
 * Lost updates at a resource (Berenson and others, "A Critique of ANSI SQL Isolation Levels", 1995, P4): one client
 * reads the value, another client writes it, and then the first client writes a result that it computed from the
 * old value. A lock, a fencing token or a compare-and-set prevents this. effects.ts describes the results of the
 * operations. The check finds
 *
 * - an accepted write that was computed from another version than the one just before it,
 * - two writes that made the same version: the resource forgot a write that it had accepted,
 * - an acknowledged update that a later read does not show,
 * - an update that a read shows twice,
 * - more versions between acknowledged updates than updates with an unknown outcome can have made.
 *
 * An update that failed is not a violation, nor is one with an unknown outcome that takes effect later or never.
 */
import { canonical } from '../../harness/base/json.ts';
import { lowerBound } from '../../harness/base/searching.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import type { History } from '../../harness/history/operation.ts';
import { callMark, processLanes } from '../../harness/history/figure.ts';
import { subjectOf } from '../../harness/history/words.ts';
import type { Named } from '../../harness/history/tag.ts';
import {
  RESOURCE_RESULTS,
  listResources,
  type Effect,
  type ReadOfResource,
  type ResourceHistory,
} from './effects.ts';
import { entriesOf, nameOf } from '../common/calls.ts';
import { LOCK_FUNCTIONS, UPDATES } from './holds.ts';
import { writesDrawer, type DrawWrites } from './lock-figures.ts';
import { sketchCalls, type Sketch, judgeSketches } from '../common/sketch.ts';
import { plural } from '../../harness/base/words.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, type Vocabulary } from '../common/vocabulary.ts';

const VOCABULARY: Vocabulary = {
  what: 'updates',
  needed: [UPDATES, ['read']],
  others: LOCK_FUNCTIONS,
  results: RESOURCE_RESULTS,
};
const LOST_SHOWN = 3;

function findOverwrites({ effects }: ResourceHistory, drawWrites: DrawWrites): Sketch[] {
  return effects.flatMap((effect) => {
    const { id, base, version, call } = effect;
    if (base === version - 1) return [];
    const lost = effects.filter((other) => other.version > base && other.version < version);
    const names = lost.map((other) => other.id).join(', ');
    const shown = lost.slice(0, LOST_SHOWN);
    const victims = lost.length === 1 ? `update ${names}` : 'other updates';
    const resource = nameOf('resource', call.invoke);
    return {
      title: `Update ${id} overwrote what it had not read`,
      explanation:
        `At ${resource}, the update that added item ${id} made version ${version} from version ${base}. ` +
        `It overwrote ${names === '' ? `versions ${base + 1} to ${version - 1}` : `${names}, accepted in between`}.`,
      operations: entriesOf([...shown.map((other) => other.call), call]),
      kind: 'lost update',
      sentence: `Update ${id} overwrote ${victims}: it read version ${base}, and wrote version ${version}.`,
      culprit: call.invoke.index,
      draw: () =>
        drawWrites({
          title: 'The writers, and what was lost',
          writes: [...shown.map((other) => [other, 'lost'] as const), [effect]],
          wrong: effect,
        }),
    };
  });
}

function findRepeatedVersions({ effects }: ResourceHistory, drawWrites: DrawWrites): Sketch[] {
  return effects.slice(1).flatMap((effect, position) => {
    const before = effects[position];
    if (before.version !== effect.version) return [];
    const resource = nameOf('resource', effect.call.invoke);
    return {
      title: `Updates ${before.id} and ${effect.id} both created version ${effect.version}`,
      explanation: `Both were accepted at ${resource}, so it had forgotten one of them when the other came.`,
      operations: entriesOf([before.call, effect.call]),
      kind: 'forgotten update',
      sentence:
        `The resource forgot a write: ` +
        `updates ${before.id} and ${effect.id} both created version ${effect.version}.`,
      culprit: effect.call.invoke.index,
      draw: () =>
        drawWrites({
          title: 'Two writes that made the same version',
          writes: [before, effect].map((write) => [write, `version ${write.version}`]),
          wrong: effect,
        }),
    };
  });
}

/** Acknowledged updates that are missing from the first read after them, or from the last read. */
function findMissingUpdates({ acknowledged, reads }: ResourceHistory, drawWrites: DrawWrites): Sketch[] {
  const byStart = reads.toSorted((a, b) => invokedAt(a) - invokedAt(b));
  const starts = byStart.map(invokedAt);
  return acknowledged
    .toSorted((a, b) => completedAt(a) - completedAt(b))
    .flatMap((effect) => {
      const firstAfter = byStart.at(lowerBound(starts, completedAt(effect)));
      if (firstAfter === undefined) return [];
      const last = byStart[byStart.length - 1];
      const missedBy = [firstAfter, last].find(({ ids }) => !ids.has(canonical(effect.id)));
      return missedBy === undefined ? [] : [explainMissingUpdate(effect, missedBy, drawWrites)];
    });
}

function explainMissingUpdate(effect: Effect, read: ReadOfResource, drawWrites: DrawWrites): Sketch {
  const { id, version, call } = effect;
  const resource = nameOf('resource', call.invoke);
  return {
    title: `Update ${id} was acknowledged and is missing`,
    explanation:
      `At ${resource}, the update that added item ${id} was acknowledged as version ${version}. ` +
      'A later read does not show it.',
    operations: entriesOf([call, read.call]),
    kind: 'missing update',
    sentence: `${subjectOf(read.call)} missed update ${id}, which had finished ${earlierWords(call, read.call)}.`,
    culprit: read.call.invoke.index,
    mismatch: { expected: `a value with ${id}`, got: 'a value without it' },
    draw: () =>
      drawWrites({
        title: 'The write, and the read that missed it',
        writes: [[effect]],
        others: processLanes([read.call], (readCall) => callMark(readCall, true, `read without ${id}`)),
      }),
  };
}

/** The first read that shows an update twice. Later reads show the same. */
function findRepeatedUpdate({ reads }: ResourceHistory): Sketch[] {
  const read = reads.find((each) => each.repeated !== undefined);
  if (read === undefined) return [];
  const { call, repeated: id } = read;
  return [
    {
      title: `Update ${id} took effect twice`,
      explanation: `Each update adds its id once, but a read of ${nameOf('resource', call.invoke)} shows ${id} again.`,
      operations: entriesOf([call]),
      kind: 'repeated update',
      sentence: `${subjectOf(call)} showed update ${id} more than once.`,
      ...sketchCalls('The read', [call, `read with ${id} twice`]),
    },
  ];
}

/** Finds the first acknowledged update whose version is higher than all updates of clients can explain. */
function findUnexplainedVersion({ acknowledged, unsure }: ResourceHistory): Sketch[] {
  const byVersion = acknowledged.toSorted((a, b) => a.version - b.version);
  // Each version between two acknowledged ones needs an update with an unknown outcome.
  const countGapsUpTo = (position: number): number =>
    byVersion[position].version - byVersion[0].version - position;
  const at = byVersion.findIndex((_, position) => countGapsUpTo(position) > unsure);
  if (at < 0) return [];
  const before = byVersion[at - 1];
  const { id, version, call } = byVersion[at];
  return [
    {
      title: `Update ${id} made version ${version}, but clients did not write that often`,
      explanation:
        `At ${nameOf('resource', call.invoke)}, the acknowledged update before it made version ${before.version}. ` +
        `The ${plural(unsure, 'update')} with an unknown outcome cannot explain the other versions.`,
      operations: entriesOf([before.call, call]),
      kind: 'version that no client made',
      sentence: `The resource went from version ${before.version} to ${version} with too few updates in between.`,
      ...sketchCalls(
        'The two versions',
        [call, `version ${version}`],
        [[before.call, `version ${before.version}`]],
      ),
    },
  ];
}

const invokedAt = ({ call }: ReadOfResource): number => call.invoke.index;
const completedAt = ({ call }: Effect): number => call.completion?.index ?? Infinity;

function check(history: History): Verdict {
  const resources = listResources(history);
  const effects = resources.reduce((sum, resource) => sum + resource.effects.length, 0);
  const drawWrites = writesDrawer(history);
  const problems = resources.flatMap((resource) => [
    ...findOverwrites(resource, drawWrites),
    ...findRepeatedVersions(resource, drawWrites),
    ...findMissingUpdates(resource, drawWrites),
    ...findRepeatedUpdate(resource),
    ...findUnexplainedVersion(resource),
  ]);
  const verdict = judgeSketches(problems, `${effects} updates took effect`, 'no update was lost');
  const details = { effects, lost: problems.length };
  return withExamined(VOCABULARY, history, effects, { ...verdict, details });
}

/** Fails if an accepted update was overwritten by a client that had not seen it. `unknown` if there was no update. */
export const lostUpdate: Checker & Named<'lost-update'> = { name: 'lost-update', check };
