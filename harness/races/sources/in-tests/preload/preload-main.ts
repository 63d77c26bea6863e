/** Every Node process and thread of the user's test command loads this before its own code. */
import { connectToTracer } from '../../../../external/origins/client.ts';
import { learnSourceMaps } from '../../../../external/origins/frames.ts';
import { formatDestination, isAmong } from '../../../../project/destination.ts';
import { findVariables } from '../../../../project/foreign.ts';
import { redirectDatabases } from '../../../../project/redirect.ts';
import {
  type Caller,
  type HarnessCalls,
  type ProcessCalls,
  type Settings,
  addEvent,
  openChannel,
} from '../protocol.ts';
import { watchBuiltRequests } from './built-requests.ts';
import { Copies } from './copies.ts';
import { FileWrites } from './file-writes.ts';
import { installGuard } from './guard.ts';
import { watchHapi } from './hapi.ts';
import { watchHono } from './hono.ts';
import { connectPlainly } from './own-network.ts';
import { hookRunners } from './runners/hook.ts';
import { Turns } from './runners/turns.ts';
import { Servers } from './servers.ts';

declare const SETTINGS: Settings;

const copies = new Copies(new FileWrites(SETTINGS.directory, (...args) => call('noteWrite', ...args)));
const turns = new Turns(SETTINGS.directory);
const isOwn = installGuard(SETTINGS, (to) => {
  // Without a hook, this is the first sign of a test file.
  if (isAmong(to, SETTINGS.ownPorts) && turns.takeForFile() !== undefined) watchRequestClass();
  const { dialled } = copies.mocks;
  if (!dialled.has(formatDestination(to))) addEvent(SETTINGS.directory, 'dials', to.endpoint);
  dialled.add(formatDestination(to));
});
// This lies above the guard, which then sees only the new address.
redirectDatabases(SETTINGS.routes, isOwn, (foreign) => addEvent(SETTINGS.directory, 'foreign', foreign));

let harness: Caller<HarnessCalls> | undefined;

/** Without the harness, the tests go on by themselves. */
async function call<Name extends keyof HarnessCalls>(
  name: Name,
  ...args: Parameters<HarnessCalls[Name]>
): Promise<void> {
  if (harness === undefined) {
    harness = openChannel<HarnessCalls>(connectPlainly({ port: SETTINGS.port }), calls);
    void call('greet', SETTINGS.secret, process.pid);
    if (SETTINGS.tracer !== undefined) connectToTracer(SETTINGS.tracer);
  }
  await harness(name, ...args).catch(() => undefined);
}

const servers = new Servers(SETTINGS, copies, (id, head) => call('request', id, head, turns.takeForFile()));
watchHono(servers, SETTINGS);
watchHapi(servers);
const watchRequestClass = watchBuiltRequests(servers, {
  buildRequest: (...args) => void call('buildRequest', ...args),
  sendRequest: (request) => void call('sendRequest', request),
});
const calls: ProcessCalls = {
  serve: (id) => servers.serve(id),
  copy: (...args) => copies.send(...args),
  beginRace() {
    if (SETTINGS.tracer !== undefined) learnSourceMaps();
    return copies.begin();
  },
  endSegment: () => copies.release(),
  findVariables,
};

hookRunners(SETTINGS, turns, {
  enterFile(file) {
    watchRequestClass();
    return call('enterFile', file);
  },
  endTest: (...args) => call('endTest', ...args),
});
addEvent(SETTINGS.directory, 'loaded', true);
