/**
 * The first process of the namespaces that start-engine.test.ts makes. It prepares the situation that its argument
 * names, starts the engine, and prints what happened as JSON. The kernel ends every dockerd when this process exits.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { answers, startEngine } from '../../../harness/programs/docker/setup.ts';

const DOCKERD_PID_FILE = '/var/run/docker.pid';
const CONTAINERD_PID_FILE = '/var/run/docker/containerd/containerd.pid';

assert.equal(process.pid, 1, "outside its namespaces, this program would disturb the machine's own engine");

const readDockerdPid = () => Number(readFileSync(DOCKERD_PID_FILE, 'utf8'));
let earlierPid: number | undefined;
let whenWaiting = () => undefined;

function writeOwnPid(file: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, String(process.pid));
}

/** Leaves a dockerd that does not respond, and that gets the signal once splitbrain waits for it. */
async function pauseDockerd(signal: NodeJS.Signals): Promise<void> {
  await startEngine(() => undefined);
  earlierPid = readDockerdPid();
  process.kill(earlierPid, 'SIGSTOP');
  whenWaiting = () => void process.kill(earlierPid, signal);
}

const SITUATIONS = {
  'no pid files': () => undefined,
  'reused id of dockerd': () => writeOwnPid(DOCKERD_PID_FILE),
  'reused id of containerd': () => writeOwnPid(CONTAINERD_PID_FILE),
  'slow dockerd': () => pauseDockerd('SIGCONT'),
  'ending dockerd': () => pauseDockerd('SIGKILL'),
  'stuck dockerd': () => pauseDockerd('SIGSTOP'),
};

await SITUATIONS[process.argv[2]]();
const steps: string[] = [];
const error = await startEngine((line) => {
  steps.push(line.split(' ')[0]);
  if (line.startsWith('waiting')) whenWaiting();
}).catch((failure: Error) => failure.message);
const isUp = await answers(findEngine());
process.stdout.write(
  JSON.stringify({ steps, error, isUp, isEarlierDockerd: readDockerdPid() === earlierPid }),
);
