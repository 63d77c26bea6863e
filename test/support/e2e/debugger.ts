/** Runs `splitbrain replay --debug`, and attaches to it through the inspector's protocol, as Chrome does. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { EventEmitter, on, once } from 'node:events';
import type { Debugger } from 'node:inspector';
import { SourceMap } from 'node:module';
import { splitbrain, type CliOptions, type CliResult } from './cli.ts';

interface Waiting {
  readonly child: ChildProcess;
  readonly url: string;
  readonly ended: Promise<CliResult>;
}

const debugged: ChildProcess[] = [];

/** hooks.ts calls this after each test, because one that fails would leave its process paused. */
export function stopDebugging(): void {
  for (const child of debugged.splice(0)) child.kill();
}

/** Resolves when the command waits for a debugger. */
export function startDebugging(args: readonly string[], options: CliOptions = {}): Promise<Waiting> {
  return new Promise((resolve, reject) => {
    let said = '';
    const ended = splitbrain(['replay', ...args, '--debug-port', '0'], {
      ...options,
      started(child) {
        debugged.push(child);
        child.stderr?.on('data', (text: string) => {
          const url = /(ws:\S+)[^]*waiting for a debugger/.exec((said += text))?.[1];
          if (url !== undefined) resolve({ child, url, ended });
        });
      },
    });
    ended.then(({ stderr }) => reject(new Error(stderr)), reject);
  });
}

export class Attached {
  readonly #socket: WebSocket;
  readonly #heard = new EventEmitter();
  readonly #pauses = on(this.#heard, 'Debugger.paused', { close: ['close'] });
  readonly #maps = new Map<string, string>();
  #posts = 0;
  #frame: Debugger.CallFrame | undefined;

  /** Attaches, and lets the run begin. */
  static async to(url: string): Promise<Attached> {
    const attached = new Attached(url);
    await once(attached.#socket, 'open');
    await Promise.all([
      once(attached.#heard, 'NodeRuntime.waitingForDebugger'),
      attached.post('NodeRuntime.enable'),
    ]);
    await attached.post('Debugger.enable');
    await attached.post('Runtime.runIfWaitingForDebugger');
    return attached;
  }

  constructor(url: string) {
    this.#socket = new WebSocket(url);
    this.#socket.addEventListener('close', () => this.#heard.emit('close'));
    this.#socket.addEventListener('message', ({ data }) => {
      const { id, method = String(id), params, result = params } = JSON.parse(data);
      this.#heard.emit(method, result);
    });
    this.#heard.on('Debugger.scriptParsed', ({ scriptId, sourceMapURL }) =>
      this.#maps.set(scriptId, sourceMapURL),
    );
  }

  async post(method: string, params: object = {}): Promise<unknown> {
    this.#socket.send(JSON.stringify({ id: ++this.#posts, method, params }));
    return (await once(this.#heard, String(this.#posts)))[0];
  }

  /** Waits for the next pause. Returns the file and the text of the top frame's line, by its source map. */
  async paused(): Promise<{ readonly file: string; readonly text: string }> {
    this.#frame = (await this.#pauses.next()).value?.[0].callFrames[0];
    assert.ok(this.#frame, 'the run did not pause');
    const { scriptId, lineNumber, columnNumber = 0 } = this.#frame.location;
    const map = JSON.parse(Buffer.from(this.#maps.get(scriptId)?.split(',')[1] ?? '', 'base64').toString());
    const entry = new SourceMap(map).findEntry(lineNumber, columnNumber);
    assert.ok('originalSource' in entry);
    const lines = map.sourcesContent[map.sources.indexOf(entry.originalSource)].split('\n');
    return { file: entry.originalSource, text: lines[entry.originalLine].trim() };
  }

  /** Evaluates in the top frame, as the console does. */
  async evaluate(expression: string): Promise<unknown> {
    const asked = { callFrameId: this.#frame?.callFrameId, expression, returnByValue: true };
    const answer = (await this.post(
      'Debugger.evaluateOnCallFrame',
      asked,
    )) as Debugger.EvaluateOnCallFrameReturnType;
    assert.equal(answer.exceptionDetails, undefined);
    return answer.result.value;
  }

  detach(): void {
    this.#socket.close();
  }
}
