/**
 * The entry point of the preload script, which every Node process and thread of the user's test command runs before its
 * own code. It redirects connections to databases, records requests (originals.ts), reports the end of each test
 * (runners/), and sends copies (copies.ts) behind a guard (guard.ts).
 *
 * The order of the patches matters, because a later patch of a function wraps an earlier patch.
 */
import { connectToTracer } from '../../../../external/origins/client.ts';
import { learnSourceMaps } from '../../../../external/origins/frames.ts';
import { type Destination, formatDestination, isAmong } from '../../../../project/destination.ts';
import { guardFiles } from '../../../../project/files/script-guard.ts';
import { findVariables } from '../../../../project/foreign.ts';
import { redirectDatabases } from '../../../../project/redirect.ts';
import { type RemoteCaller, openChannel } from '../channel.ts';
import type { HarnessCalls, PreloadSettings, ProcessCalls } from '../protocol.ts';
import { addEvent } from '../shared-files.ts';
import { watchBuiltRequests } from './built-requests.ts';
import { Copies } from './copies.ts';
import { findCopy } from './context.ts';
import { installGuard } from './guard.ts';
import { watchHapi } from './hapi.ts';
import { watchHono } from './hono.ts';
import { MockedCalls } from './mocked-calls.ts';
import { NestedRequests } from './nested-requests.ts';
import { Originals } from './originals.ts';
import { connectUnpatched } from './private-network.ts';
import { hookRunners } from './runners/hook.ts';
import { Turns } from './runners/turns.ts';
import { Servers } from './servers.ts';
import { TestServers } from './test-servers.ts';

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

/** The addresses to which this process has really connected, and not just to a mock. */
const dialledAddresses = new Set<string>();
const mockedCalls = new MockedCalls(dialledAddresses);
const copies = new Copies(mockedCalls);
/** Makes this process wait while another process of the tests uses the databases. */
const turns = new Turns(SETTINGS.directory);
const testServers = new TestServers(SETTINGS.directory);
const nestedRequests = new NestedRequests();
const originals = new Originals({
  settings: SETTINGS,
  copies,
  mockedCalls,
  nestedRequests,
  announce(id, head) {
    const file = turns.takeTurnAsFile();
    return callHarness('announceRequest', id, head, file);
  },
});
const servers = new Servers(SETTINGS.directory, originals, nestedRequests);

const processCalls: ProcessCalls = {
  serve: (id) => originals.serve(id),
  sendCopy: (id, routes, replacement) => copies.send(id, routes, replacement),
  beginRace() {
    // The tracer needs source maps for the lines of a finding, and the runner has compiled the application by now.
    if (SETTINGS.tracer !== undefined) learnSourceMaps();
    return copies.beginRace();
  },
  endSegment: () => copies.endSegment(),
  findVariables,
};

function noteConnection(destination: Destination): void {
  // Under an unknown test runner, a connection to one of splitbrain's services is the first sign of a test file.
  if (isAmong(destination, SETTINGS.harnessPorts)) {
    const file = turns.takeTurnAsFile();
    if (file !== undefined) patchRequestClass();
  }
  // The harness takes any connection that is not reported here for that of a native driver (../foreign-watch.ts).
  const address = formatDestination(destination);
  if (!dialledAddresses.has(address)) addEvent(SETTINGS.directory, 'dials', destination.endpoint);
  dialledAddresses.add(address);
}

/**
 * Whether splitbrain or the tests have started the server, so that connections to it need no redirection. A closed
 * server does not count: a script may have listened only to find a free port for a database's container.
 */
function isOwnServer(destination: Destination): boolean {
  return isAmong(destination, SETTINGS.harnessPorts) || testServers.isListening(destination);
}

guardFiles(SETTINGS.directory, () => {
  const copy = findCopy();
  return copy && { rules: SETTINGS.fileRules, routes: copy.routes };
});
testServers.announceOwnServers();
installGuard(SETTINGS, testServers, noteConnection);
// This patch wraps the guard's patch of `connect`, so the guard sees only the redirected address.
redirectDatabases(SETTINGS.routes, isOwnServer, (foreign) =>
  addEvent(SETTINGS.directory, 'foreign', foreign),
);
servers.installHooks();
watchHono(originals, SETTINGS);
watchHapi(servers);
const patchRequestClass = watchBuiltRequests(originals, {
  noteBuiltRequest: (request, atMs) => void callHarness('noteBuiltRequest', request, atMs),
  noteFetch: (request) => void callHarness('noteFetch', request),
});
hookRunners(SETTINGS, turns, {
  enterFile(file) {
    patchRequestClass();
    return callHarness('enterFile', file);
  },
  endTest: (title, hasFailed) => callHarness('endTest', title, hasFailed),
});
addEvent(SETTINGS.directory, 'loaded', true);
