/** Every Node process and thread of the user's test command loads this before its own code. */
import { connect } from 'node:net';
import { connectToTracer } from '../../../external/origins/client.ts';
import { learnSourceMaps } from '../../../external/origins/frames.ts';
import {
  type Caller,
  type HarnessCalls,
  type ProcessCalls,
  type Settings,
  addEvent,
  openChannel,
} from '../protocol.ts';
import { Copies } from './copies.ts';
import { findVariables, watchDatabases } from './databases.ts';
import { installGuard } from './guard.ts';
import { hookRunners } from './runners.ts';
import { Servers } from './servers.ts';

declare const SETTINGS: Settings;

installGuard(SETTINGS, watchDatabases(SETTINGS));

const copies = new Copies();
let harness: Caller<HarnessCalls> | undefined;

/** Without the harness, the tests go on by themselves. */
async function call<Name extends keyof HarnessCalls>(
  name: Name,
  ...args: Parameters<HarnessCalls[Name]>
): Promise<void> {
  if (harness === undefined) {
    harness = openChannel<HarnessCalls>(connect(SETTINGS.port, '127.0.0.1'), calls);
    void call('greet', SETTINGS.secret, process.pid);
    if (SETTINGS.tracer !== undefined) connectToTracer(SETTINGS.tracer);
  }
  await harness(name, ...args).catch(() => undefined);
}

const servers = new Servers(SETTINGS, copies, (id, head) => call('request', id, head));
const calls: ProcessCalls = {
  serve: (id) => servers.serve(id),
  copy: (id) => copies.send(id),
  beginRace() {
    if (SETTINGS.tracer !== undefined) learnSourceMaps();
    copies.catchErrors();
  },
  endSegment: () => copies.release(),
  findVariables,
};

hookRunners(SETTINGS, {
  enterFile: (file) => call('enterFile', file),
  endTest: (title) => call('endTest', title),
});
addEvent(SETTINGS.directory, 'loaded', true);
