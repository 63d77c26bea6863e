/**
 * Talks to one namespace of one cluster through the user's `kubectl`, which knows every way to log in. Each call names
 * context and namespace, so the current context never matters.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { createInterface } from 'node:readline';
import { printable } from '../base/words.ts';
import { HarnessError, UsageError, didYouMean, messageOf } from '../base/errors.ts';
import { settledWithin } from '../base/settle.ts';

const CALL_MS_MAX = 60_000;
/** Starting takes most of kubectl's CPU time, so only this many start at once. */
const STARTING_MAX = 8;
/** A kubectl counts as starting until it prints or ends, but no longer than this. */
const STARTING_MS_MAX = 2000;

export const NAMESPACE = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;

export interface Place {
  readonly context: string;
  readonly namespace: string;
}

export interface Answer {
  readonly ok: boolean;
  readonly stdout: string;
  /** Why the call failed, in one line. */
  readonly reason: string;
}

export class Kubectl {
  readonly context: string;
  readonly namespace: string;
  readonly #option: string;
  /**
   * Set by `detach`. Calls then run outside the terminal's process group, so Ctrl-C does not end them. Earlier calls
   * stay inside it, because a login may need the terminal.
   */
  #detachedEnvironment: NodeJS.ProcessEnv | undefined;
  /** The calls that are starting, and those that wait in `#waiting` for their turn. */
  #starting = 0;
  readonly #waiting: (() => void)[] = [];

  /** @param option where the user has named the place, for messages */
  constructor({ context, namespace }: Place, option: string) {
    this.context = context;
    this.namespace = namespace;
    this.#option = option;
  }

  get place(): string[] {
    return [`--context=${this.context}`, `--namespace=${this.namespace}`];
  }

  async requireContext(): Promise<void> {
    const { ok, stdout, reason } = await this.call(['config', 'get-contexts', '--output=name']);
    if (!ok) throw new UsageError(`${this.#option}: kubectl cannot list its contexts: ${reason}`);
    const known = stdout.split(/\r?\n/).filter((name) => name !== '');
    if (known.includes(this.context)) return;
    const remedy = known.length === 0 ? 'it has none: set KUBECONFIG' : `it has ${known.join(', ')}`;
    throw new UsageError(
      `${this.#option}: kubectl has no context "${this.context}"${didYouMean(this.context, known)}; ${remedy}`,
    );
  }

  /** Throws unless the cluster responds and the user has these rights, such as `list pods` or `get pods/log`. */
  async requireRights(rights: readonly string[], otherRemedy = ''): Promise<void> {
    // One call goes first, so that the user logs in only once.
    const allowed = [await this.#isAllowed(rights[0])];
    allowed.push(...(await Promise.all(rights.slice(1).map((right) => this.#isAllowed(right)))));
    const missing = rights.filter((_, at) => !allowed[at]);
    if (missing.length > 0)
      throw new UsageError(
        `${this.#option}: in the namespace ${this.namespace}, the user of ${this.context} may not ` +
          `${missing.join(', ')}. Check the namespace's name, or ask for a role with these permissions${otherRemedy}`,
      );
  }

  /** Lets later calls outlive Ctrl-C, so that they can clean up. They get these variables too. */
  detach(variables: NodeJS.ProcessEnv = {}): void {
    this.#detachedEnvironment = variables;
  }

  async #isAllowed(right: string): Promise<boolean> {
    const words = right.replace('/', ' --subresource=').split(' ');
    const { ok, stdout, reason } = await this.call(['auth', 'can-i', ...words]);
    if (ok) return true;
    if (stdout.startsWith('no')) return false;
    throw new HarnessError(
      `the cluster of the context ${this.context} cannot be used: ${reason}. Check your connection and login`,
    );
  }

  /** Runs kubectl to its end. Rejects only if there is no kubectl. */
  async call(args: readonly string[], input = ''): Promise<Answer> {
    const timeout = AbortSignal.timeout(CALL_MS_MAX);
    let stdout = '';
    const { ok, reason } = await this.#run(args, timeout, (child) => {
      child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
      child.stdin.end(input);
    });
    return { ok, stdout, reason: timeout.aborted ? `no response in ${CALL_MS_MAX / 1000} s` : reason };
  }

  /**
   * Hands each line of kubectl's output to `take`, until kubectl ends or the signal aborts. With `input`, the caller
   * may write to kubectl meanwhile. Never rejects.
   */
  follow(
    args: readonly string[],
    take: (line: string) => void,
    signal: AbortSignal,
    input = (stdin: NodeJS.WritableStream): void => void stdin.end(),
  ): Promise<Omit<Answer, 'stdout'>> {
    return this.#run(args, signal, (child) => {
      createInterface({ input: child.stdout, crlfDelay: Infinity }).on('line', take);
      input(child.stdin);
    }).catch((error: unknown) => ({ ok: false, reason: messageOf(error) }));
  }

  async #run(
    args: readonly string[],
    signal: AbortSignal,
    use: (child: ChildProcessWithoutNullStreams) => void,
  ): Promise<Omit<Answer, 'stdout'>> {
    this.#starting++;
    if (this.#starting > STARTING_MAX) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const child = spawn('kubectl', [...this.place, ...args], {
      detached: this.#detachedEnvironment !== undefined,
      env: { ...process.env, ...this.#detachedEnvironment },
      windowsHide: true,
    });
    const exit = this.#waitForExit(child);
    void settledWithin(Promise.race([exit, once(child.stdout, 'data')]), STARTING_MS_MAX).then(() => {
      this.#starting--;
      this.#waiting.shift()?.();
    });
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-10_000)));
    // A kubectl that exits before it has read its input says why on its own.
    child.stdin.on('error', () => undefined);
    use(child);
    const stop = (): void => {
      child.kill('SIGKILL');
      // A login plug-in that kubectl started may hold the pipes open.
      child.stdout.destroy();
      child.stderr.destroy();
    };
    const listening = addAbortListener(signal, stop);
    const code = await exit.finally(() => listening[Symbol.dispose]());
    const last = stderr.trim().split('\n').at(-1) ?? '';
    return { ok: code === 0, reason: printable(last) || `kubectl exited with ${code ?? 'a signal'}` };
  }

  async #waitForExit(child: ChildProcessWithoutNullStreams): Promise<number | null> {
    try {
      const [code] = (await once(child, 'close')) as [number | null];
      return code;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT')
        throw new UsageError(`${this.#option} needs kubectl, which is not on PATH: install kubectl`);
      throw new HarnessError(`kubectl could not be started: ${messageOf(error)}`);
    }
  }
}
