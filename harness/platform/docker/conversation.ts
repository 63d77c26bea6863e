/**
 * A command that keeps running in a container and exchanges lines with the harness through its standard input and
 * output. Each `docker exec` takes about 60 ms, while sending a line takes almost no time. The command ends when its
 * container stops, or when the harness exits and so closes its input.
 */
import type { Duplex } from 'node:stream';
import { HarnessError } from '../../base/errors.ts';
import { startTimer } from '../../base/time.ts';
import { splitFrames } from './archive.ts';

/**
 * Removes the request timeout, because a stream from a container may be silent for longer. An idle stream does not keep
 * the harness alive.
 */
export function letIdle(stream: NodeJS.ReadableStream): void {
  const socket = stream as Partial<Pick<import('node:net').Socket, 'setTimeout' | 'unref'>>;
  socket.setTimeout?.(0);
  socket.unref?.();
}

export class Conversation {
  readonly #stream: Duplex;
  readonly #waiting: PromiseWithResolvers<string>[] = [];
  readonly #lines: string[] = [];
  #partialFrame: Buffer = Buffer.alloc(0);
  #partialLine = '';
  #ended = false;

  /** @param stream from `Container.spawn` */
  constructor(stream: Duplex) {
    this.#stream = stream;
    letIdle(stream);
    stream.on('data', (chunk: Buffer) => this.#read(chunk));
    stream.on('error', () => undefined);
    stream.on('close', () => this.#end());
    stream.on('end', () => this.#end());
  }

  get ended(): boolean {
    return this.#ended;
  }

  write(text: string): void {
    if (!this.#ended) this.#stream.write(text);
  }

  /**
   * The next line from stdout or stderr. Rejects with a HarnessError when the command ends or stays silent until the
   * deadline; the conversation is then of no further use.
   *
   * @param deadline on the monotonic clock, in milliseconds
   */
  next(deadline: number): Promise<string> {
    const line = this.#lines.shift();
    if (line !== undefined) return Promise.resolve(line);
    if (this.#ended) return Promise.reject(this.#explainExit());
    const waiter = Promise.withResolvers<string>();
    this.#waiting.push(waiter);
    const cancel = startTimer(deadline - performance.now(), () => {
      waiter.reject(
        new HarnessError(
          'A helper command in a container timed out; check whether Docker or the machine is overloaded',
        ),
      );
      this.close();
    });
    return waiter.promise.finally(cancel);
  }

  /** Ends the command's input, and with it the command. */
  close(): void {
    this.#end();
    this.#stream.destroy();
  }

  #read(chunk: Buffer): void {
    const { payload, rest } = splitFrames(Buffer.concat([this.#partialFrame, chunk]));
    this.#partialFrame = rest;
    this.#partialLine += payload.toString();
    const lines = this.#partialLine.split('\n');
    this.#partialLine = lines.pop() ?? '';
    for (const line of lines) {
      const waiting = this.#waiting.shift();
      if (waiting === undefined) this.#lines.push(line);
      else waiting.resolve(line);
    }
  }

  #end(): void {
    this.#ended = true;
    for (const { reject } of this.#waiting.splice(0)) reject(this.#explainExit());
  }

  #explainExit(): HarnessError {
    const rest = this.#partialLine.trim();
    return new HarnessError(
      `A helper command in a container exited unexpectedly${rest === '' ? '' : `: ${rest}`}`,
    );
  }
}
