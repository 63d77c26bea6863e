/**
 * The entry point of the *preload script* of `splitbrain races -- <tests>`. ../command.ts bundles it into one file, and
 * adds that file to NODE_OPTIONS. So every Node process and thread of the user's test command runs it before its own
 * code, including npm and the test runner. ../protocol.ts describes how it talks with the harness.
 *
 * The script installs hooks that do four things:
 * - They redirect connections to databases to the servers that splitbrain has started.
 * - They hold back each request that a test sends to the application, so that the harness can record it (servers.ts).
 * - They report the end of each test, at which the harness races the test's requests (runners/).
 * - They send *copies* of those requests for the races (copies.ts), and keep them from the outside world (guard.ts).
 *
 * The order of the statements matters, because a later patch of a function wraps an earlier patch. Callbacks refer to
 * constants that are declared further down, which is safe because no callback runs before those constants exist.
 */
import { connectToTracer } from '../../../../external/origins/client.ts';
import { learnSourceMaps } from '../../../../external/origins/frames.ts';
import { formatDestination, isAmong } from '../../../../project/destination.ts';
import { findVariables } from '../../../../project/foreign.ts';
import { redirectDatabases } from '../../../../project/redirect.ts';
import {
  type HarnessCalls,
  type PreloadSettings,
  type ProcessCalls,
  type RemoteCaller,
  addEvent,
  openChannel,
} from '../protocol.ts';
import { watchBuiltRequests } from './built-requests.ts';
import { Copies } from './copies.ts';
import { FileWrites } from './file-writes.ts';
import { installGuard } from './guard.ts';
import { watchHapi } from './hapi.ts';
import { watchHono } from './hono.ts';
import { connectUnpatched } from './private-network.ts';
import { hookRunners } from './runners/hook.ts';
import { Turns } from './runners/turns.ts';
import { Servers } from './servers.ts';

/** ../command.ts defines this constant in front of the bundle. */
declare const SETTINGS: PreloadSettings;

/** The channel is opened at the first call, so processes without tests or servers never connect. */
let harness: RemoteCaller<HarnessCalls> | undefined;

/** Errors are ignored: if the harness is gone, the tests go on by themselves. */
async function callHarness<Name extends keyof HarnessCalls>(
  name: Name,
  ...args: Parameters<HarnessCalls[Name]>
): Promise<void> {
  if (harness === undefined) {
    harness = openChannel<HarnessCalls>(connectUnpatched({ port: SETTINGS.port }), processCalls);
    void callHarness('greet', SETTINGS.secret, process.pid);
    if (SETTINGS.tracer !== undefined) connectToTracer(SETTINGS.tracer);
  }
  await harness(name, ...args).catch(() => undefined);
}

const fileWrites = new FileWrites(SETTINGS.directory, (route, file) =>
  callHarness('noteFileWrite', route, file),
);
const copies = new Copies(fileWrites);
const turns = new Turns(SETTINGS.directory);

const isOwnServer = installGuard(SETTINGS, (destination) => {
  // Under an unknown test runner, a connection to one of splitbrain's services is the first sign of a test file.
  if (isAmong(destination, SETTINGS.harnessPorts)) {
    const file = turns.takeTurnAsFile();
    if (file !== undefined) patchRequestClass();
  }
  const address = formatDestination(destination);
  const { dialledAddresses } = copies.mockedCalls;
  if (!dialledAddresses.has(address)) addEvent(SETTINGS.directory, 'dials', destination.endpoint);
  dialledAddresses.add(address);
});
// This patch wraps the guard's patch of `connect`, so the guard sees only the redirected address.
redirectDatabases(SETTINGS.routes, isOwnServer, (foreign) =>
  addEvent(SETTINGS.directory, 'foreign', foreign),
);

const servers = new Servers(SETTINGS, copies, (id, head) =>
  callHarness('announceRequest', id, head, turns.takeTurnAsFile()),
);
watchHono(servers, SETTINGS);
watchHapi(servers);
const patchRequestClass = watchBuiltRequests(servers, {
  noteBuiltRequest: (request, atMs) => void callHarness('noteBuiltRequest', request, atMs),
  noteFetch: (request) => void callHarness('noteFetch', request),
});

const processCalls: ProcessCalls = {
  serve: (id) => servers.serve(id),
  sendCopy: (id, route, replacement) => copies.send(id, route, replacement),
  beginRace() {
    // The tracer needs source maps for the lines of a finding, and the runner has compiled the application by now.
    if (SETTINGS.tracer !== undefined) learnSourceMaps();
    return copies.beginRace();
  },
  endSegment: () => copies.endSegment(),
  findVariables,
};

hookRunners(SETTINGS, turns, {
  enterFile(file) {
    patchRequestClass();
    return callHarness('enterFile', file);
  },
  endTest: (title, hasFailed) => callHarness('endTest', title, hasFailed),
});
addEvent(SETTINGS.directory, 'loaded', true);
