/**
 * The routes of `splitbrain serve`. A request names a run and a file, and both must be on the store's own listing. So
 * neither `..`, an encoding nor a link leads out of the store.
 */
import { once } from 'node:events';
import { createReadStream, lstatSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { createAdaptorServer, type HttpBindings, type ServerType } from '@hono/node-server';
import { Hono, type Context } from 'hono';
import { HTTPException } from 'hono/http-exception';
import { streamSSE } from 'hono/streaming';
import { create } from 'tar';
import { hashOf } from '../../../reports/html/markup.ts';
import { html } from '../../stock/html-report.ts';
import { compareView } from '../../../reports/suite/compare-view.ts';
import { deleteView, goneView, runView, type StoredFile } from '../../../reports/suite/run-view.ts';
import { type SuiteRun, fileLink } from '../../../reports/suite/runs.ts';
import { suiteView } from '../../../reports/suite/suite-view.ts';
import { errorView, viewPage, type View } from '../../../reports/suite/view.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { listFiles, removeFromStore } from '../../store/list.ts';
import { isRunning } from '../../store/load.ts';
import { Catalogue } from '../pages/catalogue.ts';
import { listSearches } from '../pages/searches.ts';
import { createProgressPrinter } from '../pages/suite-page.ts';
import { canIdentifyClients, createUserCheck } from './client-user.ts';
import { SAFE_HEADERS, STORED_FILE_POLICY, checkRequest, isLoopback } from './guard.ts';
import { ProgressReader } from './progress.ts';
import { isRunDirectory } from '../../store/directory.ts';

/** The pause between two polls of the store. It grows with a large store, to leave the processor to the tests. */
const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 5000;
const PAUSE_PER_POLL_TIME = 10;

/** Reads the store, and returns a server that listens. Throws a UsageError if it cannot. */
export async function startServer(
  store: string,
  host: string,
  port: number,
  baseline?: string,
): Promise<ServerType> {
  if (isRunDirectory(store))
    throw new UsageError(`${store} is a single run; pass the results directory that contains it`);
  const catalogue = new Catalogue(store, { baseline, served: true });
  await catalogue.suite(createProgressPrinter());
  const checkUser = createUserCheck();
  // The check stays on until the server listens, because only its address shows whether all clients are local.
  let checksUser = true;
  const app = new Hono<{ Bindings: HttpBindings }>();
  app.use(async (context, next) => {
    for (const [name, value] of Object.entries(SAFE_HEADERS)) context.header(name, value);
    const userRefusal = checksUser ? checkUser(context.env.incoming.socket) : undefined;
    const refusal = userRefusal ?? checkRequest(context.req.raw, host);
    return refusal === undefined ? next() : context.text(refusal, 403);
  });
  app.get('/', (context) => serveLive(context, async () => suiteView(await catalogue.suite(), true)));
  app.get('/suite/:id', (context) => serveSuite(context, catalogue, context.req.param('id')));
  app.get('/run', (context) => serveRun(context, catalogue));
  app.get('/file', (context) => serveFile(context, catalogue));
  app.get('/file/:path{.+}', (context) => serveByPath(context, catalogue, context.req.param('path')));
  app.get('/compare', (context) => serveComparison(context, catalogue));
  app.get('/archive', (context) => serveArchive(context, catalogue));
  app.get('/delete', (context) =>
    context.html(viewPage(deleteView(requireEndedRun(context, catalogue)), 'served')),
  );
  app.post('/delete', (context) => {
    removeFromStore(catalogue.store, requireEndedRun(context, catalogue).path);
    return context.redirect('/', 303);
  });
  app.get('/favicon.ico', (context) => context.body(null, 204));
  app.notFound((context) => context.html(viewPage(errorView('There is no such page.'), 'served'), 404));
  app.onError((error, context) => {
    const defaultStatus = error instanceof UsageError ? 422 : 500;
    const status = error instanceof HTTPException ? error.status : defaultStatus;
    return context.html(viewPage(errorView(error.message), 'served'), status);
  });
  const server = createAdaptorServer({ fetch: app.fetch });
  await once(server.listen(port, host), 'listening').catch((error: unknown) => {
    throw new UsageError(
      (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
        ? `--port: ${port} is already in use on ${host}; choose another, or --port 0 for any free one`
        : `cannot listen on ${host}, port ${port}: ${messageOf(error)}; choose another --host or --port`,
    );
  });
  // The kernel knows the user of a client only if the client is on this machine.
  checksUser = isLoopback((server.address() as AddressInfo).address) && canIdentifyClients();
  return server;
}

function requireRun(catalogue: Catalogue, path = ''): SuiteRun {
  const run = catalogue.find(path);
  if (run === undefined)
    throw new HTTPException(404, { message: `The results directory has no run "${path}".` });
  return run;
}

function requireEndedRun(context: Context, catalogue: Catalogue): SuiteRun {
  const run = requireRun(catalogue, context.req.query('run'));
  if (!isRunning(join(catalogue.store, run.path))) return run;
  throw new HTTPException(409, {
    message: `${run.path} is still running. Wait for it to finish, or stop it.`,
  });
}

/**
 * Answers with the page, or with a stream of its changed regions if the page's script asks. The server polls the store,
 * because no file system event tells that a harness was killed.
 */
async function serveLive(context: Context, render: () => Promise<View>): Promise<Response> {
  if (context.req.method !== 'GET' || context.req.header('accept') !== 'text/event-stream') {
    return context.html(viewPage(await render(), 'live'));
  }
  context.header('Vary', 'Accept');
  return streamSSE(context, async (stream) => {
    const sent = new Map<string, string>();
    while (!stream.aborted) {
      const begun = performance.now();
      const changed = Object.entries((await render()).regions)
        .map(([name, part]) => ({ name, hash: hashOf(part.html), ...part }))
        .filter(({ name, hash }) => sent.get(name) !== hash);
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_PER_POLL_TIME * (performance.now() - begun));
      if (changed.length > 0) await stream.writeSSE({ data: JSON.stringify(changed) });
      for (const { name, hash } of changed) sent.set(name, hash);
      await stream.sleep(Math.max(PAUSE_MS_MIN, pauseMs));
    }
  });
}

function serveSuite(context: Context, catalogue: Catalogue, id: string): Promise<Response> {
  return serveLive(context, async () => {
    const suite = await catalogue.findSuite(id);
    if (suite !== undefined) return suiteView(suite, true);
    throw new HTTPException(404, { message: `The results directory has no suite "${id}".` });
  });
}

function serveRun(context: Context, catalogue: Catalogue): Promise<Response> {
  const { path } = requireRun(catalogue, context.req.query('run'));
  const directory = join(catalogue.store, path);
  const progress = new ProgressReader(directory);
  return serveLive(context, async () => {
    const run = catalogue.find(path);
    if (run === undefined) return goneView(path);
    const files = listVisibleFiles(directory);
    return runView(run, files, run.state === 'running' ? await progress.read() : undefined);
  });
}

/** Lists a run's files, except hidden ones: the harness's reserve of disk space, and half-written files. */
function listVisibleFiles(directory: string): StoredFile[] {
  return listFiles(directory).flatMap((name) => {
    const stats = lstatSync(join(directory, name), { throwIfNoEntry: false });
    return stats === undefined || name.startsWith('.') ? [] : [{ name, bytes: stats.size }];
  });
}

/** Only HTML at the top of a run is a page. Everything else is text, whatever a node has named it. */
function createFileHeaders(name: string): Record<string, string> {
  return {
    'Content-Security-Policy': STORED_FILE_POLICY,
    'Content-Type': `text/${/^[^/]+\.html$/.test(name) ? 'html' : 'plain'}; charset=utf-8`,
    'Content-Disposition': `inline; filename="${safeName(name)}"`,
  };
}

/** Sends the page of a search, and follows its relative links: to a run's report, or to a run without one. */
function serveByPath(context: Context, catalogue: Catalogue, path: string): Response {
  if (listSearches(catalogue.store).some((search) => search.path === path))
    return send(context, createFileHeaders(basename(path)), () =>
      createReadStream(join(catalogue.store, path)),
    );
  const run = catalogue.find(path);
  if (run?.report !== undefined) return context.redirect(fileLink(path, run.report, true));
  return context.redirect(fileLink(requireRun(catalogue, dirname(path)).path, basename(path), true));
}

async function serveFile(context: Context, catalogue: Catalogue): Promise<Response> {
  const run = requireRun(catalogue, context.req.query('run'));
  const directory = join(catalogue.store, run.path);
  const name = context.req.query('name') ?? '';
  const headers = createFileHeaders(name);
  if (listFiles(directory).includes(name)) {
    return send(context, headers, () => createReadStream(join(directory, name)));
  }
  if (name === html.file) return context.body(await html.render(await catalogue.load(run)), 200, headers);
  throw new HTTPException(404, { message: `${run.path} has no file "${name}".` });
}

function serveArchive(context: Context, catalogue: Catalogue): Response {
  const { path } = requireEndedRun(context, catalogue);
  const cwd = join(catalogue.store, path);
  const prefix = safeName(path);
  // To tar, a name that begins with "@" means another archive whose entries it should copy.
  const names = listVisibleFiles(cwd).map(({ name }) => name.replace(/^@/, './@'));
  if (names.length === 0) throw new HTTPException(404, { message: `${path} has no files.` });
  const headers = {
    'Content-Type': 'application/gzip',
    'Content-Disposition': `attachment; filename="${prefix}.tar.gz"`,
  };
  return send(context, headers, () =>
    Readable.from(create({ cwd, prefix, portable: true, gzip: true }, names)),
  );
}

/** Streams a body. For HEAD it does not open the stream, because no reader would close it. */
function send(context: Context, headers: Record<string, string>, open: () => Readable): Response {
  if (context.req.method === 'HEAD') return context.body(null, 200, headers);
  return context.body(Readable.toWeb(open()) as ReadableStream, 200, headers);
}

function safeName(path: string): string {
  return path.replaceAll(/[^\w.-]/g, '_');
}

async function serveComparison(context: Context, catalogue: Catalogue): Promise<Response> {
  const runs = (context.req.queries('run') ?? []).map((path) => requireRun(catalogue, path));
  if (runs.length !== 2) throw new HTTPException(400, { message: 'Select two runs to compare them.' });
  const [a, b] = await Promise.all(runs.map(async (run) => ({ run, record: await catalogue.load(run) })));
  return context.html(viewPage(compareView(a, b), 'served'));
}
