/**
 * The end of the tracing that lies inside a Node process. It sends its notes to the harness (tracer.ts) in
 * each turn of the event loop, so a kill loses few. That connection does not keep the process alive.
 */
import { connect } from 'node:net';
import { CAPTURE_ALL, Recorder } from './recorder.ts';

export interface TracerSettings {
  readonly port: number;
  readonly secret: string;
  readonly isTracing: boolean;
}

/** Capturing this many stacks takes a few tenths of a second. A trial of `races` is short, so it captures all. */
const INITIAL_STACKS = 10_000;
// The application may fake its timers.
const { setImmediate } = globalThis;

export function connectToTracer(settings: TracerSettings): void {
  const harness = connect({ port: settings.port, host: '127.0.0.1', noDelay: true }).unref();
  let recorder: Recorder | undefined;
  let isSending = false;
  const send = (line: string): void => {
    isSending = true;
    harness.write(`${line}\n`);
    isSending = false;
  };
  const flush = (): void => recorder && send(JSON.stringify(recorder.take()));
  const runCommand = (command: string): void => {
    flush();
    if (command === 'begin')
      recorder ??= new Recorder({
        initialStacks: settings.isTracing ? INITIAL_STACKS : CAPTURE_ALL,
        isApplicationRunning: () => !isSending,
        onNotes: () => setImmediate(flush),
        runUnsimulated: (run) => run(),
      });
    if (command !== 'end') return;
    recorder?.stop();
    recorder = undefined;
  };
  harness.on('error', () => undefined).on('close', () => runCommand('end'));
  send(settings.secret);
  harness.on('data', (chunk) => {
    for (const command of String(chunk).trim().split('\n')) {
      runCommand(command);
      // An empty line acknowledges the command.
      send('');
    }
  });
  if (settings.isTracing) runCommand('begin');
  // An uncaught error ends the turn early.
  process.on('exit', flush);
}
