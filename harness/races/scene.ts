/** Tries all that belongs to one starting state: each request alone, each pair, and each broken connection. */
import { type Case, type Findings, listOrders } from './findings.ts';
import type { Scene } from './requests.ts';
import type { Plan } from './sending.ts';
import type { Care, Trial } from './stage.ts';
import { type Survey, type SurveyContext, USUAL_CAUSES, findDifference, surveyRequests } from './survey.ts';
import type { Tally } from './tally.ts';

/** A pair gets a second try, because one stray write of a timer is enough to spoil the first. */
const ATTEMPTS: readonly Care[] = [
  {},
  { isCareful: true },
  { restarts: true },
  { restarts: true, isPatient: true },
];

export interface SceneContext extends SurveyContext {
  readonly findings: Findings;
  readonly tally: Tally;
  /** Whether other runs try the other pairs. */
  readonly isPart: boolean;
  /** Called after each pair and each request. */
  readonly afterStep: () => Promise<void>;
}

/** What is tried in a scene. */
export interface Selection {
  readonly pairs: Scene['pairs'];
  readonly breaks: readonly string[];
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

  static async run(scene: Scene, selection: Selection, context: SceneContext): Promise<void> {
    const names = [...new Set([...selection.pairs.flat(), ...selection.breaks])];
    await new SceneSearch(scene, await surveyRequests(names, context), context).#run(selection);
  }

  async #run({ pairs, breaks }: Selection): Promise<void> {
    const { tally, afterStep } = this.#context;
    const { alone, obstacles } = this.#survey;
    for (const [name, obstacle] of obstacles) if (this.#isRequired(name)) tally.doubt([name], obstacle);
    for (const trial of alone.values()) this.#noteSerial({ order: [0] }, trial);
    // Most races are between a request and its own repetition.
    const sorted = pairs.toSorted((a, b) => Number(b[0] === b[1]) - Number(a[0] === a[1]));
    for (const pair of sorted) {
      await this.#tryPair(pair);
      await afterStep();
    }
    const revived = await this.#revive();
    await this.#findWriter();
    for (const pair of sorted.filter((names) => names.some((name) => revived.includes(name))))
      await this.#tryPair(pair);
    for (const name of breaks) {
      await this.#tryBreaks(name);
      await afterStep();
    }
  }

  #isRequired(name: string): boolean {
    return (this.#scene.recorded ?? name) === name;
  }

  #noteSerial(plan: Plan, trial: Trial): void {
    const { findings, noise, tally } = this.#context;
    const hasEffect = noise.hasEffect(trial);
    if (hasEffect && trial.requests.length === 1) tally.writers.add(trial.requests[0]);
    // A recorded request has written once. If it does not again, something has remembered it.
    for (const [at, name] of trial.requests.entries())
      if (trial.outcomes[at].type === 'ok' && (hasEffect || name !== this.#scene.recorded))
        this.#succeeded.add(name);
    findings.add({ plan, trial, orders: [], alone: [] });
  }

  async #tryPair(pair: readonly [string, string]): Promise<void> {
    const { tally } = this.#context;
    const alone = pair.flatMap((name) => this.#survey.alone.get(name) ?? []);
    if (alone.length < 2) {
      if (!pair.every((name) => this.#survey.alone.has(name) || this.#isRequired(name))) tally.drop(pair);
      return;
    }
    let difference: string | undefined;
    for (const care of ATTEMPTS) {
      difference = await this.#attemptPair(pair, alone, care);
      if (difference === undefined) return;
    }
    const lead = `${pair.join(' and ')} do not repeat one after the other, even after a restart`;
    tally.doubt(pair, `${lead}: ${difference}. ${USUAL_CAUSES}`);
  }

  /** The serial orders run before and after the schedules. Returns how they differ; the schedules then prove nothing. */
  async #attemptPair(
    pair: readonly [string, string],
    alone: readonly Trial[],
    care: Care,
  ): Promise<string | undefined> {
    const { stage, noise, tally } = this.#context;
    const serial = listOrders(pair).map((order): Plan => ({ order }));
    const orders: Trial[] = [];
    for (const plan of serial) orders.push(await stage.run(pair, plan, care));
    for (const [first, { outcomes }] of orders.entries())
      if (outcomes[first].type !== alone[first].outcomes[0].type)
        return `${pair[first]} ended otherwise than at first (${outcomes[first].message ?? 'it succeeded'})`;
    const isIdle = (name: string, at: number): boolean =>
      orders.every(({ outcomes }) => outcomes[at].type !== 'ok');
    if (pair.some((name, at) => !this.#isRequired(name) && isIdle(name, at))) return void tally.drop(pair);

    const plans = this.#planSchedules(orders);
    const trials: Trial[] = [];
    for (const plan of plans) trials.push(await this.#runToPoint(pair, plan, care));
    const later: Trial[] = [];
    for (const [at, plan] of plans.length > 0 ? serial.entries() : []) {
      later.push(await stage.run(pair, plan, care));
      const difference = findDifference([orders[at], later[at]], noise, care.isPatient);
      if (difference !== undefined) return difference;
    }

    for (const [at, plan] of serial.entries()) this.#noteSerial(plan, orders[at]);
    for (const [at, trial] of trials.entries())
      await this.#judge({ plan: plans[at], trial, orders, alone }, care);
    // Not every miss leaves a gap. A cleanup may come only now and then, and what may write need not.
    const identify = ({ order, point }: Plan): string => JSON.stringify([order, point]);
    const lasting = this.#planSchedules(later)
      .filter(({ point }) => point?.isInside === false)
      .map(identify);
    const holds = trials.flatMap(({ hold }, at) =>
      hold !== 'missed' || lasting.includes(identify(plans[at])) ? hold : [],
    );
    tally.finish(pair, holds.filter((hold) => hold === 'reached').length);
    if (holds.includes('queued'))
      tally.doubt(
        pair,
        `${pair.join(' and ')} share one connection, so one cannot be held while the other runs. Use two instances`,
      );
    else if (holds.includes('missed'))
      tally.doubt(
        pair,
        `${pair.join(' and ')} could not be held before a write that comes only sometimes. ` +
          'A cache is the usual cause; turn it off for the test',
      );
    return undefined;
  }

  #planSchedules(orders: readonly Trial[]): Plan[] {
    return orders.flatMap((_, first) =>
      this.#context.points
        .listHolds(first === 0 ? orders : orders.toReversed(), first)
        .map((point) => ({ order: [first, 1 - first], point, usual: orders })),
    );
  }

  /** A pool may still have a connection that the trial before has broken. */
  async #runToPoint(names: readonly string[], plan: Plan, care: Care = {}): Promise<Trial> {
    const trial = await this.#context.stage.run(names, plan, care);
    return trial.hold === 'missed'
      ? this.#context.stage.run(names, plan, { ...care, isCareful: true })
      : trial;
  }

  /** Work that came too late for its trial looks like a race, so a trial with something new is made again with care. */
  async #judge(found: Case, care: Care = {}): Promise<void> {
    const { stage, habits, findings } = this.#context;
    const { plan, trial } = found;
    const isDoubtful = habits.lags.size > 0 && trial.hold === 'reached' && findings.isNew(found);
    const again = isDoubtful ? await stage.run(trial.requests, plan, { ...care, isCareful: true }) : trial;
    if (trial.hold === 'reached') findings.add({ ...found, trial: again.hold === 'reached' ? again : trial });
  }

  async #tryBreaks(name: string): Promise<void> {
    const { points, tally } = this.#context;
    const alone = this.#survey.alone.get(name);
    if (alone?.outcomes[0].type === 'ok')
      for (const point of points.listBreaks(alone)) {
        const plan = { order: [0], point };
        const trial = await this.#runToPoint([name], plan);
        if (trial.hold === 'reached') tally.breaks++;
        await this.#judge({ plan, trial, orders: [], alone: [alone] });
      }
    tally.finishBreaks();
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
      const again = await stage.run([name], { order: [0] }, { restarts: true });
      this.#noteSerial({ order: [0] }, again);
      if (this.#succeeded.has(name)) {
        habits.restarts.add(name);
        this.#survey.alone.set(name, again);
        revived.push(name);
      } else {
        const why = again.outcomes[0].message ?? 'it no longer writes';
        tally.doubt([name], `${name} never succeeded (${why}). Give it a starting state in which it can`);
      }
    }
    return revived;
  }

  /** A part whose own requests only read must still show that the search as a whole tests something. */
  async #findWriter(): Promise<void> {
    const { stage, isPart, tally } = this.#context;
    for (const name of isPart ? Object.keys(this.#scene.requests) : [])
      if (tally.writers.size === 0) this.#noteSerial({ order: [0] }, await stage.run([name], { order: [0] }));
  }

  /** The pair in which the request succeeds may belong to another part. */
  async #succeedsAfterAnother(name: string): Promise<boolean> {
    const { stage, isPart } = this.#context;
    for (const other of isPart && this.#scene.recorded === undefined ? Object.keys(this.#scene.requests) : [])
      if ((await stage.run([other, name], { order: [0, 1] })).outcomes[1].type === 'ok') return true;
    return false;
  }
}
