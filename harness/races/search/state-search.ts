/** Tries all that belongs to one starting state: each request alone, each pair, and the faults. */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { ALONE, hasSucceeded, isOk, listStatements } from '../observation/observation.ts';
import { hasWritten, matchStatements } from '../observation/statement.ts';
import { HoldPlanner } from '../planning/holds.ts';
import type { Selection } from '../planning/selection.ts';
import type { Pair, StartingState } from '../planning/starting-state.ts';
import type { SearchContext } from './context.ts';
import { type SelectionContext, catchLeak, dropLeaking, mayTry } from './leaks.ts';
import { tryPair } from './pair.ts';
import { SingleSearch } from './single.ts';
import { type Survey, surveyRequests } from './survey.ts';
import type { Tally } from './tally.ts';

export interface StateTask extends Selection {
  /** Default: that of the whole search. */
  readonly tally?: Tally;
  /** Runs of single requests that have been made already. */
  readonly firstRuns?: readonly Trial[];
  /** Whether a pair gets only its likeliest schedules. The tally tells which pairs have more. */
  readonly isQuick?: boolean;
  /** Called after each pair and each request. */
  readonly afterStep?: () => Promise<void>;
}

/** The session has entered the task's starting state. */
export async function searchState(
  search: SearchContext,
  session: AppSession,
  task: StateTask,
): Promise<void> {
  search.profile.noise.forgetWords();
  const context = { session, findings: search.findings, tally: task.tally ?? search.tally, selection: task };
  const rest = dropLeaking(task, context);
  const names = [...new Set([...rest.pairs.flat(), ...rest.singles])];
  if (names.length === 0) return;
  const survey = await catchLeak(
    surveyRequests(names, session, search.showProgress, task.firstRuns),
    context,
  );
  // After a leak, the survey begins again without that route.
  await (survey === undefined
    ? searchState(search, session, task)
    : new StateSearch(search, context, rest, survey).run());
}

class StateSearch {
  readonly #search: SearchContext;
  readonly #task: StateTask;
  readonly #state: StartingState;
  readonly #context: SelectionContext;
  readonly #survey: Survey;
  readonly #planner: HoldPlanner;
  /** Whether other runs try the other pairs. */
  readonly #isPart: boolean;
  /** The requests that have succeeded in any serial run. */
  readonly #succeeded = new Set<string>();

  constructor(search: SearchContext, context: SelectionContext, task: StateTask, survey: Survey) {
    this.#search = search;
    this.#task = task;
    this.#state = task.state;
    this.#context = context;
    this.#survey = survey;
    this.#planner = new HoldPlanner(search.profile, [...survey.alone.values()]);
    this.#isPart = search.options.settings.part !== undefined;
  }

  async run(): Promise<void> {
    const { alone, obstacles } = this.#survey;
    for (const [name, obstacle] of obstacles)
      if (this.#isRequired(name)) this.#context.tally.markUnknown([name], obstacle);
    for (const trial of alone.values()) this.#noteAlone(trial);
    const required = [...alone.keys()].filter((name) => this.#isRequired(name));
    for (const single of this.#listSingles(required))
      await this.#step([single.name], () => single.raceOwnJobs());
    // Nearly all races begin with a read of what the other request writes, and most are of a request with itself.
    const rank = (pair: Pair): number => {
      const runs = pair.flatMap((name) => alone.get(name) ?? []);
      return runs.length === 2 && this.#planner.sharesData(runs) ? Number(pair[0] !== pair[1]) : 2;
    };
    const byRank = Map.groupBy(this.#task.pairs, rank);
    const pairs = [0, 1, 2].flatMap((place) => byRank.get(place) ?? []);
    for (const pair of pairs) await this.#step(pair, () => this.#tryPair(pair));
    const revived: string[] = [];
    for (const name of required) if (await this.#try([name], () => this.#revive(name))) revived.push(name);
    await this.#findWriter();
    for (const pair of pairs.filter((names) => names.some((name) => revived.includes(name))))
      await this.#try(pair, () => this.#tryPair(pair));
    await this.#tryFaults();
  }

  async #try<T>(requests: readonly string[], work: () => Promise<T>): Promise<T | undefined> {
    return mayTry(requests, this.#context) ? await catchLeak(work(), this.#context) : undefined;
  }

  async #step(requests: readonly string[], work: () => Promise<void>): Promise<void> {
    await this.#try(requests, work);
    this.#search.showTally();
    await this.#task.afterStep?.();
  }

  #isRequired(name: string): boolean {
    return (this.#state.recorded ?? name) === name;
  }

  #noteAlone(trial: Trial): void {
    const { findings, tally } = this.#context;
    const { bookkeeping } = this.#search.profile;
    bookkeeping.learnRefusal(trial);
    if (bookkeeping.hasEffect(trial)) tally.writers.add(trial.requests[0]);
    findings.add({ schedule: ALONE, precautions: {}, trial, orders: [], alone: [] });
    this.#noteSuccesses(trial);
  }

  #noteSuccesses(trial: Trial): void {
    const { tally } = this.#context;
    const state = this.#search.profile.noise.findState(trial);
    for (const { table } of state) tally.reached.add(table);
    for (const [position, name] of trial.requests.entries()) {
      const { type } = trial.outcomes[position];
      // A recorded request has written once. If it does not again, something has remembered it.
      const isRemembered = name === this.#state.recorded && state.length === 0;
      if (type === 'ok' && !isRemembered && !this.#hasBounced(trial, position)) this.#succeeded.add(name);
      if (trial.requests.length === 1 || state.length === 0) continue;
      // A counter that turns a request away is the data under test.
      if (type === 'refused' && this.#survey.alone.get(name)?.outcomes[0].type === 'ok')
        tally.writers.add(trial.requests[1 - position]);
    }
  }

  /** Whether a form has only redirected, as to a login, and has written nothing but its bookkeeping. */
  #hasBounced(trial: Trial, position: number): boolean {
    const alone = this.#survey.alone.get(trial.requests[position]);
    if (trial.redirects[position]?.isAfterWrite !== true || alone === undefined) return false;
    const { bookkeeping } = this.#search.profile;
    if (trial.requests.length === 1) return !bookkeeping.hasEffect(trial);
    if (bookkeeping.hasEffect(alone)) return false;
    const writes = listStatements(trial, position).filter(hasWritten);
    return !matchStatements(writes, alone.sent.filter(hasWritten)).includes(undefined);
  }

  async #tryPair(pair: Pair): Promise<void> {
    const alone = pair.flatMap((name) => this.#survey.alone.get(name) ?? []);
    const optional = [0, 1].filter((position) => !this.#isRequired(pair[position]));
    if (alone.length === 2)
      for (const trial of await tryPair({
        ...this.#context,
        planner: this.#planner,
        isQuick: this.#task.isQuick === true,
        pair,
        alone,
        optional,
      }))
        this.#noteSuccesses(trial);
    else if (optional.some((position) => !this.#survey.alone.has(pair[position])))
      this.#context.tally.drop(pair);
  }

  #listSingles(names: readonly string[]): SingleSearch[] {
    const runs = names.flatMap((name) => this.#survey.alone.get(name) ?? []);
    return runs.filter(hasSucceeded).map((alone) => new SingleSearch(alone, this.#context));
  }

  /** Kills come last, because restarts are slow, and end the sessions that an instance keeps in memory. */
  async #tryFaults(): Promise<void> {
    const { session, tally } = this.#context;
    // A fault may crash the process, which would be that of the tests.
    const singles = session.isInTests ? [] : this.#listSingles(this.#task.singles);
    for (const single of singles) {
      await this.#try([single.name], () => single.breakConnections());
      await this.#step([single.name], () => single.loseReplies());
    }
    // Further starting states of a recording need its sessions.
    const mayKill = this.#state.recorded === undefined || session.system.entries.length > 1;
    for (const single of singles)
      for (const breakpoint of single.listKills())
        if (mayKill) await this.#step([single.name], () => single.kill(breakpoint));
        else
          tally.note(
            'Untested: kills, because they could end the sessions of a recording. Use two instances.',
          );
    tally.finishSingles(this.#task.singles.length);
  }

  /** Gives a request that has never succeeded a restart, in case a cache refuses it. Returns whether that helps. */
  async #revive(name: string): Promise<boolean> {
    const { session, tally } = this.#context;
    if (this.#succeeded.has(name) || (await this.#succeedsAfterAnother(name))) {
      if (this.#survey.alone.get(name)?.outcomes[0].type !== 'ok')
        tally.note(
          `${name} succeeds only after another request, so its races with the rest were not tested.`,
        );
      else if (!tally.writers.has(name))
        tally.note(`${name} succeeded without changing any data. If it should write, look at its response.`);
      return false;
    }
    const again = await session.run([name], ALONE, { restarts: true });
    this.#noteAlone(again);
    if (this.#succeeded.has(name)) {
      session.profile.data.needsRestart.add(name);
      this.#survey.alone.set(name, again);
      return true;
    }
    const route = again.redirects[0]?.route;
    const bounce =
      route === undefined ? 'it no longer writes' : `it redirected to ${route}, and changed no data`;
    const why = again.outcomes[0].message ?? bounce;
    tally.markUnknown([name], `${name} never succeeded (${why}). Give it a starting state in which it can`);
    return false;
  }

  /** A part whose own requests only read must still show that the search as a whole tests something. */
  async #findWriter(): Promise<void> {
    const { session, tally } = this.#context;
    for (const name of this.#isPart ? Object.keys(this.#state.requests) : [])
      if (tally.writers.size === 0)
        await this.#try([name], async () => this.#noteAlone(await session.run([name], ALONE)));
  }

  /** The pair in which the request succeeds may belong to another part. */
  async #succeedsAfterAnother(name: string): Promise<boolean> {
    if (!this.#isPart || this.#state.recorded !== undefined) return false;
    for (const other of Object.keys(this.#state.requests))
      if (isOk((await this.#context.session.run([other, name], { order: [0, 1] })).outcomes[1])) return true;
    return false;
  }
}
