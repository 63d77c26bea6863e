/** Runs the same script as a simulated instance and as a real process. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { Bell } from '../../../../../../harness/base/time.ts';
import { SimInstance } from '../../../../../../harness/simulator/application/instance.ts';
import { Simulation } from '../../../../../../harness/simulator/application/simulation.ts';

export const PRELUDE = [
  ...['dgram', 'dns', 'fs', 'http', 'http2', 'https', 'net', 'os', 'tls'].map(
    (name) => `import ${name} from 'node:${name}';`,
  ),
  "import { once } from 'node:events';",
  "const listen = async (server) => (await once(server.listen(0, '127.0.0.1'), 'listening'), server.address().port);",
  'const { log } = console;',
  'const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));',
].join(' ');

export async function runForReal(source) {
  const DATA = mkdtempSync(join(tmpdir(), 'splitbrain-script-'));
  const options = { env: { ...process.env, DATA }, maxBuffer: Infinity };
  try {
    const args = ['--input-type=module', '-e', PRELUDE + source];
    return (await promisify(execFile)(process.execPath, args, options)).stdout;
  } finally {
    rmSync(DATA, { recursive: true });
  }
}

export async function runSimulated(source) {
  const { app, refusal } = await runNodes({ app: source });
  return { ...app, refusal };
}

/** Runs a script on each node, until all have ended or `drive` has. */
export async function runNodes(sources, { settings = {}, drive } = {}) {
  const cwd = mkdtempSync(join(tmpdir(), 'splitbrain-script-'));
  const nodes = Object.keys(sources);
  const simulation = new Simulation({ seed: '1', nodes, settings });
  const down = new Bell();
  const results = Object.fromEntries(nodes.map((id) => [id, { output: '', ending: 'it still runs' }]));
  const instances = {};
  for (const id of nodes) {
    const file = join(cwd, id, 'script.mjs');
    mkdirSync(dirname(file));
    writeFileSync(file, PRELUDE + sources[id]);
    instances[id] = new SimInstance({
      id,
      simulation,
      program: {
        argv: [],
        execArgv: [],
        env: { DATA: '/data' },
        cwd,
        stopSignal: 'SIGTERM',
        main: (modules) => modules.runMain(file, []),
      },
      data: '/data',
      dieAt: () => undefined,
      wall: () => simulation.world.wall(),
      output: (text) => (results[id].output += text),
      exited(ending) {
        results[id].ending = ending;
        if (nodes.every((node) => instances[node].state === 'down')) down.ring();
      },
    });
  }
  try {
    for (const id of nodes) instances[id].start();
    await simulation.enter(() => drive?.(simulation, instances) ?? simulation.time.sleep(3_600_000, down));
    return { ...structuredClone(results), refusal: simulation.world.refusal?.message };
  } finally {
    for (const id of nodes) instances[id].close();
    await simulation.end();
    rmSync(cwd, { recursive: true });
  }
}
