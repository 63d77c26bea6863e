/** The client for the workloads `jobs` and `job-control`: a producer, a worker, an operator and an auditor. */
import type {
  Audit,
  Decided,
  Inspected,
  Job,
  Moment,
  Schedule,
  Shift,
  Submission,
  Worked,
} from '../../checkers/computation/scheduler/records.ts';
import type { ClientFactory, Invocation } from '../../harness/client/client.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { LeaderSearch } from '../lib/replicated-log/leader-search.ts';
import { Exchange, Stuck, type Answer, type Memory } from './exchange.ts';
import type { Summary } from './machine.ts';

const POLL_MS = 100;
const FULL = 'queue-full';

function perform(exchange: Exchange, { f, value }: Invocation): Promise<Json> {
  switch (f) {
    case 'submit':
      return submit(exchange, value as Submission);
    case 'run':
      return run(exchange, value as Submission);
    case 'work':
      return work(exchange, value as Shift);
    case 'schedule':
    case 'unschedule':
    case 'cancel':
      return control(exchange, f, requestFor(value as Submission)[1]);
    case 'retry':
      return retry(exchange, value as number);
    case 'resend':
      return resend(exchange, value as number);
    case 'reuse':
      return reuse(exchange, value as string);
    case 'inspect':
      return inspect(exchange);
    case 'drain':
      return drain(exchange);
    case 'audit':
      return audit(exchange);
    default:
      throw new Stuck(`the scheduler's client has no operation "${f}"`);
  }
}

function requestFor({ returns: _, recurs, ...body }: Submission): [path: string, body: JsonObject] {
  if (recurs === undefined) return ['submit', body];
  const { everySeconds, times, cron = `*/${everySeconds} * * * * *` } = recurs;
  return ['schedule', { ...body, cron, times }];
}

async function submit(exchange: Exchange, { inMs, ...submission }: Submission): Promise<Json> {
  if (inMs === undefined) return exchange.need(...requestFor(submission));
  const at = ((await exchange.need('summary')) as Summary).moment.time + inMs;
  return { ...(await exchange.need(...requestFor({ ...submission, at }))), at };
}

async function run(exchange: Exchange, submission: Submission): Promise<Json> {
  // A new or idle client knows an old index, and perhaps a leader that is gone. Its submission would get no response,
  // then be `outdated`, and could not safely be sent again. A read first renews the index and the leader.
  await exchange.need('summary');
  const accepted = await submitWithRoom(exchange, submission);
  for (;;) {
    const { job } = (await exchange.need('job', { id: submission.id })) as { job: Job };
    if (job.error !== null) throw new Stuck(job.error);
    if (job.state === 'done') return accepted;
    await exchange.sleep(POLL_MS);
  }
}

/** Completes other jobs while the queue is full, because after the faults no other client does. */
async function submitWithRoom(exchange: Exchange, submission: Submission): Promise<JsonObject> {
  for (let count = 0; ; count++) {
    const { error, value } = await exchange.command(...requestFor(submission));
    if (error === undefined) return value;
    if (!error.startsWith(FULL)) throw new Stuck(error);
    const token = `room for ${submission.id}/${count}`;
    if ((await work(exchange, { token, holdMs: 0, end: 'ack' })).job === null) await exchange.sleep(POLL_MS);
  }
}

async function work(exchange: Exchange, { token, holdMs, extend = false, end }: Shift): Promise<Worked> {
  const taken = (await exchange.need('take', { token })) as Worked;
  if (taken.job === null) return taken;
  const job = { id: taken.job.id, attempt: taken.job.attempt };
  let worked: Worked = { moment: taken.moment, job };
  await exchange.sleep(holdMs / 2);
  const extension = extend ? await exchange.command('extend', job) : undefined;
  if (extension !== undefined && extension.error === undefined)
    worked = { ...worked, extended: extension.moment };
  await exchange.sleep(holdMs / 2);
  if (end === 'vanish') return worked;
  const { error, uncertain } = await exchange.command(end, end === 'ack' ? { ...job, effect: token } : job);
  // The queue may have accepted an earlier copy, and forgotten the job since.
  if (uncertain && error?.startsWith('unknown-job') === true) return worked;
  return { ...worked, accepted: error === undefined };
}

/** A refusal counts as a result, unless the queue is full, or an earlier copy of the request may have caused it. */
async function control(exchange: Exchange, request: string, body: JsonObject): Promise<Decided> {
  const answer = await exchange.command(request, body);
  if (answer.error !== undefined && (answer.uncertain || answer.error.startsWith(FULL)))
    throw new Stuck(answer.error);
  return toDecided(request, body, answer);
}

function toDecided(request: string, { id, token }: JsonObject, { moment, error }: Answer): Decided {
  return { request, id: (request === 'take' ? token : id) as string, moment, accepted: error === undefined };
}

function pick<Item>(items: readonly Item[], position: number, what: string): Item {
  if (items.length === 0) throw new Stuck(`there is no ${what}`);
  return items[Math.floor(position * items.length)];
}

async function retry(exchange: Exchange, position: number): Promise<Decided> {
  const { jobs } = (await exchange.need('dead-letters')) as Audit;
  return control(exchange, 'retry', { id: pick(jobs, position, 'dead letter').id });
}

/** Imitates a network that delivers a copy of an earlier command very late. */
async function resend(exchange: Exchange, position: number): Promise<Decided> {
  const [request, body] = pick(exchange.memory.sent, position, 'earlier command');
  return toDecided(request, body, await exchange.send(request, body));
}

/** Sends the client's last request of this kind again, with the same id and another priority. */
async function reuse(exchange: Exchange, request: string): Promise<Decided> {
  const body = exchange.memory.sent.findLast(([path]) => path === request)?.[1];
  if (body === undefined) throw new Stuck(`there is no earlier ${request}`);
  const answer = await exchange.send(request, { ...body, priority: Number(body.priority ?? 0) + 1 });
  return { ...toDecided(request, body, answer), reason: answer.error?.split(':')[0] ?? '' };
}

async function inspect(exchange: Exchange): Promise<Inspected> {
  const dead = await list<Job>(exchange, 'dead-letters', 'jobs');
  const schedules = await list<Schedule>(exchange, 'schedules', 'schedules');
  if (dead.pages + schedules.pages > 2)
    throw new Stuck('a list has several pages, so it shows no single moment');
  const { moment, counts } = (await exchange.need('summary')) as Summary;
  return {
    dead: { moment: dead.moment, ids: dead.items.map(({ id }) => id) },
    schedules: { moment: schedules.moment, ids: schedules.items.map(({ id }) => id) },
    summary: { moment, counts },
  };
}

/** Works until all jobs have ended. It stops after half of its time, so that its last request gets an answer. */
async function drain(exchange: Exchange): Promise<Worked> {
  const { context, deadline } = exchange;
  const until = (context.now() + deadline) / 2;
  for (let count = 0; ; count++) {
    const token = `drain ${context.session}/${Math.floor(until)}/${count}`;
    const worked = await work(exchange, { token, holdMs: 0, end: 'ack' });
    if (context.now() >= until) return worked;
    if (worked.job !== null) continue;
    const { blocked, delayed, ready, running } = ((await exchange.need('summary')) as Summary).counts;
    if (blocked + delayed + ready + running === 0) return worked;
    await exchange.sleep(POLL_MS);
  }
}

async function audit(exchange: Exchange): Promise<Audit> {
  const { moment, items: jobs } = await list<Job>(exchange, 'jobs', 'jobs');
  return { moment, jobs, schedules: (await list<Schedule>(exchange, 'schedules', 'schedules')).items };
}

interface Listed<Item> {
  /** The moment of the first page. */
  readonly moment: Moment;
  readonly items: Item[];
  readonly pages: number;
}

async function list<Item>(exchange: Exchange, path: string, field: string): Promise<Listed<Item>> {
  const pages: JsonObject[] = [];
  for (let from: Json = 0; from !== null; from = pages[pages.length - 1].next)
    pages.push(await exchange.need(path, { from }));
  const items = pages.flatMap((page) => page[field] as Item[]);
  return { moment: pages[0].moment as Moment, items, pages: pages.length };
}

export const client: ClientFactory = (context) => {
  const memory: Memory = { search: new LeaderSearch(context), since: 0, sent: [] };
  return {
    invoke(invocation, timeoutMs) {
      const exchange = new Exchange(context, memory, timeoutMs);
      return exchange.complete(() => perform(exchange, invocation));
    },
  };
};
