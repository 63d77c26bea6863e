/** Tries all that belongs to one starting state: each request alone, each pair, and the faults. */
import { matchStatements } from './judge/bookkeeping.ts';
import { type ObservedStatement, isOk, listStatements } from './observation.ts';
import { type PairContext, tryPair } from './pair.ts';
import type { Scene } from './requests.ts';
import type { Selection } from './selection.ts';
import { SingleSearch } from './single.ts';
import type { Trial } from './stage.ts';
import { type Survey, surveyRequests } from './survey.ts';

const ALONE = { order: [0] };

export interface SceneContext extends PairContext {
  /** Whether other runs try the other pairs. */
  readonly isPart: boolean;
  /** Called after each pair and each request. */
  readonly afterStep: () => Promise<void>;
}

export class SceneSearch {
  readonly #scene: Scene;
  readonly #context: SceneContext;
  readonly #survey: Survey;
  /** The requests that have succeeded in any serial run. */
  readonly #succeeded = new Set<string>();

  private constructor(scene: Scene, survey: Survey, context: SceneContext) {
    this.#scene = scene;
    this.#survey = survey;
    this.#context = context;
  }

  static async run(selection: Selection, context: SceneContext): Promise<void> {
    context.noise.forgetWords();
    const names = [...new Set([...selection.pairs.flat(), ...selection.breaks])];
    if (names.length === 0) return;
    await new SceneSearch(
      selection.scene,
      await surveyRequests(names, context, selection.firstRuns),
      context,
    ).#run(selection);
  }

  async #run({ pairs, breaks }: Selection): Promise<void> {
    const { points, tally, afterStep } = this.#context;
    const { alone, obstacles } = this.#survey;
    for (const [name, obstacle] of obstacles) if (this.#isRequired(name)) tally.doubt([name], obstacle);
    for (const trial of alone.values()) this.#noteAlone(trial);
    points.learnCommonUpdates([...alone.values()]);
    for (const single of this.#listSingles([...alone.keys()].filter((name) => this.#isRequired(name)))) {
      await single.raceOwnJobs();
      await afterStep();
    }
    // Nearly all races begin with a read of what the other writes, and most are of a request with itself.
    const rank = (pair: readonly string[]): number => {
      const runs = pair.flatMap((name) => alone.get(name) ?? []);
      return runs.length === 2 && points.sharesData(runs) ? Number(pair[0] !== pair[1]) : 2;
    };
    const ranks = new Map(pairs.map((pair) => [pair, rank(pair)]));
    const sorted = pairs.toSorted((a, b) => Number(ranks.get(a)) - Number(ranks.get(b)));
    for (const pair of sorted) {
      await this.#tryPair(pair);
      await afterStep();
    }
    const revived = await this.#revive();
    await this.#findWriter();
    for (const pair of sorted.filter((names) => names.some((name) => revived.includes(name))))
      await this.#tryPair(pair);
    await this.#tryFaults(breaks);
  }

  #isRequired(name: string): boolean {
    return (this.#scene.recorded ?? name) === name;
  }

  #noteAlone(trial: Trial): void {
    const { findings, bookkeeping, tally } = this.#context;
    bookkeeping.learnRefusal(trial);
    if (bookkeeping.hasEffect(trial)) tally.writers.add(trial.requests[0]);
    findings.add({ plan: ALONE, care: {}, trial, orders: [], alone: [] });
    this.#noteSuccesses(trial);
  }

  #noteSuccesses(trial: Trial): void {
    const { noise, tally } = this.#context;
    for (const { table } of noise.mask([trial])[0]) tally.reached.add(table);
    for (const [at, name] of trial.requests.entries()) {
      const alone = this.#survey.alone.get(name);
      // A recorded request has written once. If it does not again, something has remembered it.
      const isRemembered = name === this.#scene.recorded && !noise.hasEffect(trial);
      if (isOk(trial.outcomes[at]) && !isRemembered && !this.#hasBounced(trial, at))
        this.#succeeded.add(name);
      // A counter that turns a request away is the data under test.
      const isTurnedAway = trial.outcomes[at].type === 'refused' && alone?.outcomes[0].type === 'ok';
      if (isTurnedAway && trial.requests.length === 2 && noise.hasEffect(trial))
        tally.writers.add(trial.requests[1 - at]);
    }
  }

  /** Whether a form has only redirected, as to a login, and has written nothing but its bookkeeping. */
  #hasBounced(trial: Trial, at: number): boolean {
    const alone = this.#survey.alone.get(trial.requests[at]);
    if (trial.redirects[at]?.isAfterWrite !== true || alone === undefined) return false;
    const { bookkeeping } = this.#context;
    if (trial.requests.length === 1) return !bookkeeping.hasEffect(trial);
    const hasWritten = ({ footprint }: ObservedStatement): boolean =>
      footprint.kind === 'write' && !footprint.hasMissed;
    const written = listStatements(trial, at).filter(hasWritten);
    return (
      !bookkeeping.hasEffect(alone) &&
      !matchStatements(written, alone.sent.filter(hasWritten)).includes(undefined)
    );
  }

  async #tryPair(names: readonly [string, string]): Promise<void> {
    const alone = names.flatMap((name) => this.#survey.alone.get(name) ?? []);
    const optional = [0, 1].filter((at) => !this.#isRequired(names[at]));
    if (alone.length === 2)
      for (const trial of await tryPair({ names, alone, optional }, this.#context))
        this.#noteSuccesses(trial);
    else if (optional.some((at) => !this.#survey.alone.has(names[at]))) this.#context.tally.drop(names);
  }

  #listSingles(names: readonly string[]): SingleSearch[] {
    return names.flatMap((name) => {
      const alone = this.#survey.alone.get(name);
      return alone?.outcomes[0].type === 'ok' ? new SingleSearch(alone, this.#context) : [];
    });
  }

  /** Kills come last, because restarts are slow, and end the sessions that an instance keeps in memory. */
  async #tryFaults(names: readonly string[]): Promise<void> {
    const { stage, tally, afterStep } = this.#context;
    // A fault may crash the process, which would be that of the tests.
    const singles = stage.isInTests ? [] : this.#listSingles(names);
    for (const single of singles) {
      await single.breakConnections();
      await single.loseReplies();
      await afterStep();
    }
    // Further starting states of a recording need its sessions.
    const mayKill = this.#scene.recorded === undefined || stage.system.entries.length > 1;
    for (const single of singles)
      for (const point of single.listKills()) {
        if (mayKill) await single.kill(point);
        else
          tally.note(
            'Untested: kills, because they could end the sessions of a recording. Use two instances.',
          );
        await afterStep();
      }
    tally.finishBreaks(names.length);
  }

  /** Gives each request that has never succeeded a restart, in case a cache refuses it. Returns those that it helps. */
  async #revive(): Promise<string[]> {
    const { stage, habits, tally } = this.#context;
    const revived: string[] = [];
    for (const [name, { outcomes }] of this.#survey.alone) {
      if (!this.#isRequired(name)) continue;
      if (this.#succeeded.has(name) || (await this.#succeedsAfterAnother(name))) {
        if (outcomes[0].type === 'ok' && !tally.writers.has(name))
          tally.note(
            `${name} succeeded without changing any data. If it should write, look at its response.`,
          );
        if (outcomes[0].type !== 'ok')
          tally.note(
            `${name} succeeds only after another request, so its races with the rest were not tested.`,
          );
        continue;
      }
      const again = await stage.run([name], ALONE, { restarts: true });
      this.#noteAlone(again);
      if (this.#succeeded.has(name)) {
        habits.restarts.add(name);
        this.#survey.alone.set(name, again);
        revived.push(name);
      } else {
        const route = again.redirects[0]?.route;
        const bounce =
          route === undefined ? 'it no longer writes' : `it redirected to ${route}, and changed no data`;
        const why = again.outcomes[0].message ?? bounce;
        tally.doubt([name], `${name} never succeeded (${why}). Give it a starting state in which it can`);
      }
    }
    return revived;
  }

  /** A part whose own requests only read must still show that the search as a whole tests something. */
  async #findWriter(): Promise<void> {
    const { stage, isPart, tally } = this.#context;
    for (const name of isPart ? Object.keys(this.#scene.requests) : [])
      if (tally.writers.size === 0) this.#noteAlone(await stage.run([name], ALONE));
  }

  /** The pair in which the request succeeds may belong to another part. */
  async #succeedsAfterAnother(name: string): Promise<boolean> {
    const { stage, isPart } = this.#context;
    for (const other of isPart && this.#scene.recorded === undefined ? Object.keys(this.#scene.requests) : [])
      if ((await stage.run([other, name], { order: [0, 1] })).outcomes[1].type === 'ok') return true;
    return false;
  }
}
