/**
 * Which pairs of a recording have been raced. Tests send the same requests again and again, so a pair is raced once for
 * each kind of change that it makes, and again only where more suggests a race. A pair that could not be raced in one
 * test gets another chance in the next. So doubts wait here, and only those that are left reach the report.
 */
import { getOrInsert } from '../../base/collections.ts';
import { formatCount } from '../../base/words.ts';
import type { RaceDoubt } from '../../history/external/races.ts';
import type { Racer } from '../racer.ts';
import { type Selection, assertKnown, selectTrials } from '../selection.ts';
import type { Stage } from '../stage.ts';
import { Tally, concerns } from '../tally.ts';
import type { Segment } from './recorder.ts';
import { PAIRS_MAX, type RecordedScene, findOccurrence } from './scenes.ts';

const TRIES = 3;

type Pair = readonly [string, string];

export interface RecordedSelection extends Selection {
  readonly scene: RecordedScene;
  readonly segment: Pick<Segment, 'file' | 'end'>;
}

interface Entry {
  readonly pair: Pair;
  /** The highest with which it has been raced. */
  score: number;
  /** The attempts that did not race it. */
  misses: number;
  open?:
    | { readonly doubts: readonly RaceDoubt[]; readonly segment: RecordedSelection['segment'] }
    | undefined;
}

export class Coverage {
  readonly #racer: Racer;
  readonly #entries = new Map<string, Entry>();
  readonly #known = new Set<string>();
  readonly #broken = new Set<string>();
  readonly #raced = new Set<string>();
  /** The requests that have no scene, with the reasons. */
  readonly #unraced = new Map<string, string>();
  /** Segments that have only connections left to break. */
  readonly #unbroken = new Map<string, RecordedSelection['segment']>();

  constructor(racer: Racer) {
    this.#racer = racer;
  }

  /** Gives the open pairs one more try, and returns the segments that have them. */
  reopen(): RecordedSelection['segment'][] {
    const entries = [...this.#entries.values()];
    for (const entry of entries) if (entry.open !== undefined) entry.misses = TRIES - 1;
    return [...entries.flatMap(({ open }) => open?.segment ?? []), ...this.#unbroken.values()];
  }

  /** What is left to try in the segment. Pass each selection to `race`. */
  plan(segment: Segment): RecordedSelection[] {
    const selections = this.#select(segment, this.#broken);
    for (const { pairs, breaks } of selections) {
      this.#racer.tally.plan(pairs, breaks);
      for (const name of breaks) this.#unbroken.delete(name);
    }
    return selections;
  }

  readonly noteLost = (lost: Segment, reason: string): void => {
    for (const { scene, pairs, breaks, segment } of this.#select(lost, new Set(this.#broken))) {
      const doubts = [describeUnraced(scene.step.name, reason)];
      for (const pair of pairs) this.#findEntry(scene, pair, segment.end).open ??= { doubts, segment };
      for (const name of breaks) this.#unbroken.set(name, segment);
    }
  };

  readonly noteUnraced = (name: string, reason: string): void => {
    this.#known.add(name);
    this.#unraced.set(name, reason);
  };

  /** @param narrow tries the scene first, and returns what can be raced. The tally gets the rest. */
  async race(
    stage: Stage,
    selection: RecordedSelection,
    narrow?: (tally: Tally) => Promise<Selection>,
  ): Promise<void> {
    const { scene } = selection;
    const { tally } = this.#racer;
    for (const { invariant } of await stage.enter(scene))
      tally.doubt([], `The invariant "${invariant}" is violated by the recording itself, before any race`);
    const own = new Tally();
    own.plan(selection.pairs, selection.breaks);
    await this.#racer.searchScene(stage, (await narrow?.(own)) ?? selection, own);
    this.#conclude(selection, own);
  }

  /** Moves what is still open into the tally. */
  report(): void {
    const { tally, search } = this.#racer;
    const doubts: RaceDoubt[] = [];
    for (const { pair, open } of this.#entries.values()) {
      if (open === undefined) continue;
      tally.plan([pair], []);
      doubts.push(...open.doubts);
    }
    for (const [name, reason] of this.#unraced) {
      const isWanted = search.settings.only?.flat().includes(name) !== false && !this.#isIgnored(name);
      if (isWanted && !this.#raced.has(name)) doubts.push(describeUnraced(name, reason));
    }
    for (const { requests, sentence } of doubts) tally.doubt(requests, sentence);
  }

  assertOnlyIsKnown(): void {
    assertKnown([...this.#known], this.#racer.search.settings);
  }

  #select({ scenes, isFull, file, end }: Segment, broken: Set<string>): RecordedSelection[] {
    const { tally, search } = this.#racer;
    if (isFull)
      tally.doubt([], `The recording has more than ${formatCount(PAIRS_MAX)} pairs; record fewer tests`);
    return scenes.flatMap((scene) => {
      for (const name of Object.keys(scene.requests)) this.#known.add(name);
      const selection = selectTrials(scene, search.settings);
      const pairs = selection.pairs.filter((pair) => {
        const { score, misses } = this.#findEntry(scene, pair, end);
        return (
          findOccurrence(scene, pair).score > score &&
          misses < TRIES &&
          !pair.some((name) => this.#isIgnored(name))
        );
      });
      const breaks = selection.breaks.filter((name) => !broken.has(name) && broken.add(name));
      return pairs.length + breaks.length === 0 ? [] : { scene, pairs, breaks, segment: { file, end } };
    });
  }

  #conclude({ scene, pairs, breaks, segment }: RecordedSelection, own: Tally): void {
    const { tally } = this.#racer;
    const { pairs: results, doubts } = own.toReport([], [], []);
    tally.addFacts(own);
    if (breaks.length > 0) tally.finishBreaks();
    for (const { requests, sentence } of pairs.length === 0 ? doubts : []) tally.doubt(requests, sentence);
    for (const pair of pairs) {
      const entry = this.#findEntry(scene, pair, segment.end);
      const result = results.find(({ requests }) => requests === pair);
      if (result === undefined) {
        // The neighbour does not work from this state, so there was nothing to race.
        tally.drop(pair);
        entry.misses += findOccurrence(scene, pair).other.outcome === 'refused' ? TRIES : 1;
        if (entry.open?.segment.end === segment.end) entry.open = undefined;
        continue;
      }
      if (result.state === 'unknown') {
        tally.drop(pair);
        entry.misses++;
        entry.open = { doubts: doubts.filter((one) => concerns(one, pair)), segment };
        continue;
      }
      tally.finish(pair, result.schedules);
      this.#raced.add(scene.step.name);
      Object.assign(entry, { score: findOccurrence(scene, pair).score, open: undefined });
    }
  }

  /** Only inside tests. A target for `--record` may mean the call of a mock that has the same route. */
  #isIgnored(name: string): boolean {
    const { search, noise } = this.#racer;
    return search.settings.tests !== undefined && noise.ignored.hasTable(name);
  }

  #findEntry(scene: RecordedScene, pair: Pair, end: string): Entry {
    const { recorded, other } = findOccurrence(scene, pair);
    // Each test of a refusal may show another check, such as one for the address and one for the phone.
    const key = JSON.stringify([pair, recorded.name, recorded.effect, other.outcome === 'refused' && end]);
    return getOrInsert(this.#entries, key, (): Entry => ({ pair, score: -1, misses: 0 }));
  }
}

export function describeUnraced(name: string, reason: string): RaceDoubt {
  return { requests: [name], sentence: `${name} was not raced: ${reason}` };
}

/** Does the work for each scene, and then brings the data back to where the tests have left it. */
export async function withRedo<One extends Pick<Selection, 'scene'>>(
  { log }: Stage,
  latestFirst: readonly One[],
  work: (one: One) => Promise<void>,
): Promise<void> {
  const earliest = latestFirst.at(-1);
  if (earliest === undefined) return;
  const redo = await log.prepareRedo(earliest.scene.start);
  for (const one of latestFirst) await work(one);
  await redo();
}
