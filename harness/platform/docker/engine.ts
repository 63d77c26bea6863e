/**
 * The Docker engine, with a deadline on every request. dockerode waits for ever for an engine that has stopped
 * responding. Here each request ends in a response, or in a HarnessError that names the request.
 */
import type Docker from 'dockerode';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { startTimer } from '../../base/time.ts';
import { type Endpoint, findEndpoint, parseSocketPath } from './address.ts';
import { resolveSshHost } from './ssh.ts';
import { createClient } from './transport.ts';

const REQUEST_TIMEOUT_MS = 15_000;
/** The version of the API that splitbrain is written for: that of Engine 20.10. */
const API_VERSION = '1.41';

/** Reasons for which Podman starts no container at all, and their remedies. */
const SETUP_REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /setrlimit|error setting rlimit/,
    'set default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"] under [containers]',
  ],
  [/cgroups in hybrid mode/, 'install runc, and set runtime = "runc" under [engine]'],
];

const apiVersions = new Map<string, string>();

/** The engine refused a request (`status` is the HTTP status) or did not answer it (`status` is undefined). */
export class EngineError extends HarnessError {
  readonly status: number | undefined;
  /** The original message of the engine or the system: `connect ENOENT /var/run/docker.sock`. */
  readonly reason: string;

  constructor(message: string, reason: string, status?: number) {
    super(message);
    this.reason = reason;
    this.status = status;
  }
}

/** Without `status`, any refusal counts. Engines give 404 for something missing, and 409 for the wrong state. */
export function isRefusal(error: unknown, status?: number): error is EngineError {
  if (!(error instanceof EngineError) || error.status === undefined) return false;
  return status === undefined || error.status === status;
}

/** Undefined unless the message shows that the engine is set up wrongly. */
export function remedyForSetup(message: string): string | undefined {
  const change = SETUP_REMEDIES.find(([words]) => words.test(message))?.[1];
  return change && `${change} in /etc/containers/containers.conf, then restart Podman's service`;
}

/** For `catch`: something that the engine does not have becomes undefined. */
export function ifMissing(error: unknown): undefined {
  if (!isRefusal(error, 404)) throw error;
  return undefined;
}

export interface EngineVersion {
  readonly version: string;
  /** In Docker's terms: `amd64`, `arm64`. */
  readonly architecture: string;
  readonly kernel: string;
}

/** The constructor does not connect. */
export class DockerEngine {
  readonly endpoint: Endpoint;
  readonly address: string;
  readonly #docker: Docker;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  #hasResponded = false;

  constructor(endpoint: Endpoint | string, timeoutMs: number = REQUEST_TIMEOUT_MS, signal?: AbortSignal) {
    this.endpoint = typeof endpoint === 'string' ? { address: endpoint } : endpoint;
    this.address = this.endpoint.address;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
    this.#docker = createClient(this.endpoint, timeoutMs);
  }

  /** The same engine with another deadline for each request. Requests also end when `signal` aborts. */
  within(timeoutMs: number, signal?: AbortSignal): DockerEngine {
    return new DockerEngine(this.endpoint, timeoutMs, signal);
  }

  /** Undefined for a local socket. */
  get host(): string | undefined {
    if (parseSocketPath(this.address) !== undefined) return undefined;
    return this.address.startsWith('ssh:') ? resolveSshHost(this.address) : new URL(this.address).hostname;
  }

  /** Runs `request` under one deadline. `what` completes "Docker refused to …". Rejects with an EngineError. */
  async ask<T>(what: string, request: (docker: Docker) => Promise<T>): Promise<T> {
    const finished = new AbortController();
    const deadline = new Promise<never>((_, reject) => {
      const expire = (): void =>
        reject(this.#explainNoResponse(what, `no response in ${this.#timeoutMs / 1000} s`));
      finished.signal.addEventListener('abort', startTimer(this.#timeoutMs, expire));
      const stop = (): void => reject(new HarnessError(`Interrupted while waiting for Docker to ${what}.`));
      if (this.#signal?.aborted === true) stop();
      this.#signal?.addEventListener('abort', stop, { signal: finished.signal });
    });
    try {
      this.#useVersion(
        apiVersions.get(this.address) ?? (await Promise.race([this.#negotiateVersion(), deadline])),
      );
      const response = await Promise.race([request(this.#docker), deadline]);
      this.#hasResponded = true;
      return response;
    } catch (error) {
      throw error instanceof HarnessError ? error : this.#explain(what, error);
    } finally {
      finished.abort();
    }
  }

  async version(): Promise<EngineVersion> {
    const response = await this.ask('report its version', (docker) => docker.version());
    return { version: response.Version, architecture: response.Arch, kernel: response.KernelVersion };
  }

  /**
   * Agrees on the version of the API that is nearest to ours. Without a version, an engine answers in the forms of its
   * newest one, which lack fields that we read. Each engine refuses versions outside its range.
   */
  async #negotiateVersion(): Promise<string> {
    this.#useVersion('');
    const range: Partial<Docker.DockerVersion> = await this.#docker.version();
    const { MinAPIVersion: oldest = API_VERSION, ApiVersion: newest = API_VERSION } = range;
    // The median of the three is our version, clamped to the engine's range.
    const [, nearest] = [oldest, API_VERSION, newest].sort((a, b) =>
      a.localeCompare(b, 'en', { numeric: true }),
    );
    apiVersions.set(this.address, `v${nearest}`);
    return `v${nearest}`;
  }

  /** dockerode puts its version before every path, so the version also carries the path of `tcp://host:2375/path`. */
  #useVersion(version: string): void {
    const base = this.address.startsWith('tcp:') ? new URL(this.address).pathname : '';
    Object.assign(this.#docker.modem, { version: [...base.split('/'), version].filter(Boolean).join('/') });
  }

  #explain(what: string, error: unknown): EngineError {
    const { statusCode, json } = error as { statusCode?: number; json?: { message?: string } | null };
    if (statusCode === undefined) return this.#explainNoResponse(what, messageOf(error));
    const reason = json?.message ?? messageOf(error);
    const explanation = [reason, remedyForSetup(reason) ?? []].flat().join('; ');
    return new EngineError(`Docker refused to ${what}: ${explanation}`, reason, statusCode);
  }

  #explainNoResponse(what: string, reason: string): EngineError {
    const verb = this.#hasResponded ? 'stopped responding' : 'does not respond';
    return new EngineError(
      `Docker ${verb} at ${this.address} when asked to ${what} (${reason}). ` +
        `Run \`splitbrain doctor\` to find the cause.`,
      reason,
    );
  }
}

/** The engine that `docker` would use. `timeoutMs` limits each request. Throws as `findEndpoint` does. */
export function findEngine(timeoutMs?: number): DockerEngine {
  return new DockerEngine(findEndpoint(), timeoutMs);
}
