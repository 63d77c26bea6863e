/**
 * Compares simulated TCP with that of Linux, where segments are lost and a peer is gone. The same programs take the
 * same steps in the simulator and in network namespaces, and must see the same events in the same order.
 */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { requirePrograms } from '../../../support/programs.ts';
import { skip } from '../../../support/skip.ts';
import { until } from '../../../support/until.ts';
import { PRELUDE, runNodes } from '../../../unit/harness/simulator/builtins/network/scripts.ts';
import { ADDRESSES, type Machine, Namespaces, canCreateNamespaces } from './namespaces.ts';

/**
 * `do`: the program runs this code on its latest socket. `sees`: it gets this event next. `cut`: nothing reaches this
 * machine until `heal`. `reboot`: the machine loses power, and starts its program again. `hurry`: its kernel will give
 * up soon. `forgets`: its kernel has given up a closed socket.
 */
type Step =
  | readonly [Machine, 'do' | 'sees', string]
  | readonly [Machine, 'cut' | 'heal' | 'reboot' | 'hurry' | 'forgets'];

const DIAL: Step = ['a', 'do', 'dial()'];
const OPENED: Step[] = [
  ['a', 'sees', 'connect'],
  ['b', 'sees', 'accept'],
];
const CONNECT: Step[] = [DIAL, ...OPENED];
const WRITE: Step = ['a', 'do', "socket.write('x')"];
const RECEIVED: Step = ['b', 'sees', 'x'];
const RESET: Step = ['a', 'sees', 'read ECONNRESET'];
const CUT_REPLIES: Step = ['a', 'cut'];
const HEAL: Step = ['a', 'heal'];
const REBOOT: Step = ['b', 'reboot'];
const HURRY: Step = ['a', 'hurry'];

// prettier-ignore
const CASES: Record<string, Step[]> = {
  'connect when the replies get through again': [CUT_REPLIES, DIAL, HEAL, ...OPENED],
  'connect to a machine that has lost its reply': [CUT_REPLIES, DIAL, REBOOT, HEAL, ...OPENED, WRITE, RECEIVED],
  'be refused by that machine if nothing listens': [
    CUT_REPLIES, DIAL, REBOOT, ['b', 'do', 'server.close()'], HEAL, ['a', 'sees', 'connect ECONNREFUSED'],
  ],
  'give up a dial without a reply, which the listener never sees': [
    HURRY, CUT_REPLIES, DIAL, ['a', 'sees', 'connect ETIMEDOUT'],
  ],
  'survive lost ACKs': [...CONNECT, CUT_REPLIES, WRITE, RECEIVED, HEAL, WRITE, RECEIVED],
  'give up bytes without an ACK': [...CONNECT, HURRY, CUT_REPLIES, WRITE, RECEIVED, ['a', 'sees', 'read ETIMEDOUT']],
  'get an RST for bytes whose ACK has died with the peer': [
    ...CONNECT, CUT_REPLIES, WRITE, RECEIVED, REBOOT, HEAL, RESET,
  ],
  'get an RST for such a FIN': [
    ...CONNECT, CUT_REPLIES, ['a', 'do', 'socket.end()'], ['b', 'sees', 'end'], REBOOT, HEAL, RESET,
  ],
  'get an RST again after a lost one': [
    ...CONNECT, CUT_REPLIES, ['b', 'do', 'socket.resetAndDestroy()'], HEAL, WRITE, RESET,
  ],
  'get an RST again after a second reboot': [...CONNECT, CUT_REPLIES, REBOOT, WRITE, REBOOT, HEAL, RESET],
  'get a FIN that was held up': [...CONNECT, CUT_REPLIES, ['b', 'do', 'socket.destroy()'], HEAL, ['a', 'sees', 'end']],
  'get an RST in place of a FIN that was given up': [
    ...CONNECT, ['b', 'hurry'], CUT_REPLIES, ['b', 'do', 'socket.destroy()'], ['b', 'forgets'], HEAL, WRITE, RESET,
  ],
  'learn by a write that it is half-open': [...CONNECT, CUT_REPLIES, REBOOT, HEAL, WRITE, RESET],
  'learn that by keep-alive': [
    ...CONNECT, CUT_REPLIES, REBOOT, HEAL, ['a', 'do', 'socket.setKeepAlive(true, 1000)'], RESET,
  ],
};

/** Runs one action at each SIGTERM. Lines that begin with a dot tell that it is ready for the next. */
function writeProgram(peer: string, actions: string[]): string {
  return `let socket;
    const watch = (s) => (socket = s).on('data', (bytes) => log(String(bytes))).on('end', () => log('end'))
      .on('error', ({ syscall, code }) => log(syscall, code));
    const dial = () => watch(net.connect({ port: 80, host: '${peer}', allowHalfOpen: true }, () => log('connect')));
    const server = net.createServer({ allowHalfOpen: true }, (s) => (watch(s), log('accept')));
    const actions = [${actions.map((code) => `() => ${code}`).join()}];
    process.on('SIGTERM', () => (actions.shift()(), setImmediate(log, '.')));
    setInterval(() => {}, 1e9);
    server.listen(80, () => log('.'));`;
}

const listTexts = (steps: Step[], machine: Machine, verb: string): string[] =>
  steps.filter((step) => step[0] === machine && step[1] === verb).map((step) => step[2]);

/** Each start begins with the first action, so a machine must not act both before and after a reboot. */
const listActions = (steps: Step[], machine: Machine): string[] => listTexts(steps, machine, 'do');

async function runInSimulator(steps: Step[]): Promise<Record<Machine, string[]>> {
  async function drive({ links, tcp, time }, nodes): Promise<void> {
    await time.sleep(1000);
    for (const [machine, verb] of steps) {
      const inbound = [{ from: machine === 'a' ? 'b' : 'a', to: machine }];
      if (verb === 'do') nodes[machine].terminate();
      if (verb === 'cut' || verb === 'heal') await links[verb](inbound);
      if (verb === 'reboot') {
        tcp.cutPower(machine);
        nodes[machine].kill();
        nodes[machine].start();
      }
      await time.sleep(verb === 'forgets' ? 200_000 : 1000);
    }
    await time.sleep(2_000_000);
  }
  const sources = {
    a: writeProgram('b', listActions(steps, 'a')),
    b: writeProgram('a', listActions(steps, 'b')),
  };
  const { a, b } = await runNodes(sources, { drive });
  const listEvents = ({ output }): string[] => output.split('\n').filter((line) => /^\w/.test(line));
  return { a: listEvents(a), b: listEvents(b) };
}

async function runOnLinux(steps: Step[]): Promise<Record<Machine, string[]>> {
  await using network = new Namespaces();
  await network.create();
  const events: Record<Machine, string[]> = { a: [], b: [] };
  const awaitedCounts = { a: 0, b: 0 };
  const programs: Partial<Record<Machine, ChildProcess>> = {};
  async function start(machine: Machine): Promise<void> {
    const source =
      PRELUDE + writeProgram(ADDRESSES[machine === 'a' ? 'b' : 'a'], listActions(steps, machine));
    const program = network.spawn(machine, process.execPath, '--input-type=module', '-e', source);
    programs[machine] = program;
    createInterface(program.stdout).on('line', (line) =>
      line === '.' ? program.emit('ready') : events[machine].push(line),
    );
    await once(program, 'ready');
  }
  await Promise.all([start('a'), start('b')]);
  for (const [machine, verb] of steps) {
    if (verb === 'do') {
      programs[machine].kill('SIGTERM');
      await once(programs[machine], 'ready');
    } else if (verb === 'sees') {
      awaitedCounts[machine]++;
      await until(() => events[machine].length >= awaitedCounts[machine]);
    } else if (verb === 'reboot') {
      // The other machine is cut off meanwhile, so the router cannot tell it that this one is unreachable.
      await network.replaceKernel(machine);
      await start(machine);
    } else if (verb === 'hurry') await network.shortenTimeouts(machine);
    else if (verb === 'forgets') await until(async () => !(await network.hasConnections(machine)));
    else await network.setReachable(machine, verb === 'heal');
  }
  return events;
}

for (const [place, run] of Object.entries({ 'the simulator': runInSimulator, Linux: runOnLinux }))
  describe(`a TCP socket of ${place}`, () => {
    before(async function () {
      if (run !== runOnLinux) return;
      requirePrograms(this, 'unshare', 'nsenter', 'ip', 'ss');
      if (!(await canCreateNamespaces())) skip(this, 'no right to create network namespaces');
    });

    for (const [does, steps] of Object.entries(CASES))
      it(`should ${does}`, async () => {
        const expected = { a: listTexts(steps, 'a', 'sees'), b: listTexts(steps, 'b', 'sees') };
        assert.deepEqual(await run(steps), expected);
      });
  });
