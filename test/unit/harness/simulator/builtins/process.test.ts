/** A real process is the oracle for a simulated one. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { compileFunction } from 'node:vm';
import { runProcess } from './on-host.ts';

const PRELUDE =
  "const say = (...words) => console.log('>', ...words); process.on('exit', (c) => say('exit', c));";

const SCRIPTS: Readonly<Record<string, string>> = {
  'ends with its last referenced timer':
    "setInterval(say, 1e6).unref(); setTimeout(say, 1, 'a'); process.exitCode = 3",
  'exits at once': "setImmediate(say, 'never'); try { process.exit(258) } catch { say('never') }",
  'goes on after beforeExit':
    "let n = 0; process.on('beforeExit', async () => { await say(n); if (n++ < 2) setImmediate(say) })",
  'dies of an error': "process.on('unhandledRejection', say); setImmediate(() => { throw new Error('x') })",
  'dies of a rejection': "Promise.reject(new Error('x'))",
  'survives an error':
    "process.on('uncaughtException', (e, from) => say(e.message, from)); Promise.reject(new Error('a')); " +
    "setImmediate(() => process.nextTick(() => { throw new Error('b') }))",
  'survives a rejection':
    "process.on('unhandledRejection', (e, p) => say(e, p === q)); const q = Promise.reject(1)",
  'fails in its handler':
    "process.on('uncaughtException', () => { throw 2 }); setImmediate(() => { throw 1 })",
  'exits in its handler':
    "process.on('uncaughtException', () => process.exit(4)); setImmediate(() => { throw 1 })",
  'handles a signal and raises it again':
    "process.once('SIGTERM', (name) => { say(name); process.kill(process.pid, name) }); " +
    'setTimeout(say, 1e6); process.kill(process.pid)',
  'writes to descriptor 1':
    "const fs = process.getBuiltinModule('fs'); fs.writeSync(1, '> a\\n'); fs.write(1, '> b\\n', (e, n) => say(n))",
  'passes messages between ports':
    'const { port1, port2 } = new MessageChannel(); port1.postMessage([1]); port1.postMessage(2); ' +
    "port2.onmessage = ({ data }) => { say(data); if (data === 2) port1.close() }; say('sent')",
};

const said = (output: string): string[] => output.split('\n').filter((line) => line.startsWith('>'));

describe('simulator: process of an application', () => {
  for (const [name, script] of Object.entries(SCRIPTS)) {
    it(`should act like a real one that ${name}`, async () => {
      const real = spawnSync(process.execPath, ['-e', PRELUDE + script], { encoding: 'utf8', env: {} });
      const main = compileFunction(PRELUDE + script, ['process', 'console']);
      const { output, ending, refusal } = await runProcess((own) => main(own.process, own.console));
      assert.deepEqual(
        [said(output), ending, refusal],
        [said(real.stdout), real.signal ?? `exit code ${real.status}`, undefined],
      );
    });
  }

  it('should print an uncaught error with its line', async () => {
    const { output } = await runProcess(() => Promise.reject(new Error('broken')));
    assert.match(output, /^Error: broken\n.*process\.test\.ts:\d+/);
  });
});
