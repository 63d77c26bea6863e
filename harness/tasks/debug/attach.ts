/** Opens the inspector of Node.js to a person's debugger, and runs a scenario under it. */
import inspector from 'node:inspector';
import { UsageError } from '../../base/errors.ts';
import type { SimulatedRun } from '../../explore/evaluate/simulate.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { withoutEventLimit } from '../../simulator/guard/run-away.ts';
import type { Stop } from './first-line.ts';
import { revisitTurns, type Rehearsal } from './rehearsal.ts';

/** A client of the inspector can run any code, so the inspector listens only on loopback. */
const HOST = '127.0.0.1';
/** The port that Chrome and VS Code try by default. */
const DEFAULT_PORT = '9229';
const PORT_MAX = 65_535;

export interface Attachment {
  readonly port: number;
  readonly stop?: Stop;
  readonly timeouts: Rehearsal['timeouts'];
}

export function parsePort(text = DEFAULT_PORT): number {
  if (/^\d+$/.test(text) && Number(text) <= PORT_MAX) return Number(text);
  throw new UsageError(
    `--debug-port: expected a port from 1 to ${PORT_MAX}, or 0 for a free one, got "${text}"`,
  );
}

/** Waits for a debugger, runs the scenario, and ends the connection. Rejects with a UsageError if the port is taken. */
export async function runAttached(
  scenario: Scenario,
  testbed: Testbed,
  { port, stop, timeouts }: Attachment,
): Promise<{ readonly run: SimulatedRun; readonly isReached: boolean }> {
  const session = new inspector.Session();
  let isReached = false;
  // V8 stays paused as long as any session could resume it. So this session disables itself at the breakpoint, and the
  // run continues when the user's debugger resumes or detaches.
  session.on('Debugger.paused', ({ params: { hitBreakpoints = [] } }) => {
    if (hitBreakpoints.length === 0) return;
    isReached = true;
    session.post('Debugger.disable');
  });
  waitForDebugger(port);
  try {
    const turns = stop === undefined ? [] : [stop.turn];
    const run = await withoutEventLimit(() =>
      revisitTurns({ scenario, testbed, timeouts, turns, isInteractive: true }, (_turn, world) => {
        session.connect();
        session.post('Debugger.enable');
        session.post('Debugger.setBreakpoint', { location: stop?.location });
        world.whenSettled(() => session.disconnect());
      }),
    );
    return { run, isReached };
  } finally {
    // Otherwise Node.js would not exit before the debugger detaches.
    inspector.close();
  }
}

function waitForDebugger(requestedPort: number): void {
  // No listener can run while the thread waits or is paused. Without listeners, Ctrl-C ends the process at once.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.removeAllListeners(signal);
  inspector.open(requestedPort, HOST);
  const url = inspector.url();
  if (url === undefined)
    throw new UsageError(
      `port ${requestedPort} of ${HOST} is in use or not permitted; ` +
        'choose another with --debug-port, or 0 for a free one',
    );
  const { host, port } = new URL(url);
  const configure = port === DEFAULT_PORT ? '' : `add ${host} under "Configure", `;
  process.stderr.write(
    `· waiting for a debugger on ${host}; Ctrl-C ends the command\n` +
      `    Chrome:  open chrome://inspect, ${configure}and click "inspect"\n` +
      '    VS Code: start this configuration of launch.json:\n' +
      `             { "name": "splitbrain", "type": "node", "request": "attach", "port": ${port},\n` +
      '               "resolveSourceMapLocations": null }\n',
  );
  inspector.waitForDebugger();
}
