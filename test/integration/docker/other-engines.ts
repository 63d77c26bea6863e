/** Makes this machine's engine behave like other engines. */
import { PassThrough } from 'node:stream';
import type Docker from 'dockerode';
import { DockerEngine, findEngine } from '../../../harness/platform/docker/engine.ts';

/** An engine with some answers replaced. */
export class ChangedEngine extends DockerEngine {
  readonly #change: (docker: Docker) => Partial<Docker>;

  constructor(address: string, change: (docker: Docker) => Partial<Docker>, timeoutMs?: number) {
    super(address, timeoutMs);
    this.#change = change;
  }

  override within(timeoutMs: number): DockerEngine {
    return new ChangedEngine(this.address, this.#change, timeoutMs);
  }

  override ask<T>(what: string, request: (docker: Docker) => Promise<T>): Promise<T> {
    return super.ask(what, (docker) => request(changed(docker, this.#change(docker))));
  }
}

/** A copy of an object with these members replaced. */
function changed<T extends object>(original: T, members: Partial<T>): T {
  return Object.assign(Object.create(original) as T, members);
}

/** `ss` on a kernel without INET_DIAG_DESTROY: it ends no connection and does not report that. */
const SS_WITHOUT_KILL = `#!/bin/sh
case "$1" in -*K*) exit 0 ;; esac
exec /usr/bin/ss "$@"
`;
const PUT_SS = `printf %s '${SS_WITHOUT_KILL}' > /usr/local/bin/ss && chmod +x /usr/local/bin/ss && exec "$@"`;

/** An engine whose kernel cannot end connections. Only containers that may change their network would notice. */
export function engineWithoutKill(): DockerEngine {
  return new ChangedEngine(findEngine().address, (docker) => ({
    createContainer: (options: Docker.ContainerCreateOptions) =>
      docker.createContainer(
        options.HostConfig?.CapAdd === undefined
          ? options
          : { ...options, Cmd: ['sh', '-c', PUT_SS, 'sh', ...(options.Cmd ?? [])] },
      ),
  }));
}

/** Exit codes of commands that were started in a container that is down or paused. */
const EXIT_CODES = [126, 128, 137, null];

/**
 * An engine that refuses requests with other messages and status codes. It starts commands in any container and lets
 * them fail if nothing runs there. It never reports that a container has used up its memory.
 */
export function engineInOtherWords(): DockerEngine {
  let commands = 0;
  const otherwise = (): never => {
    throw Object.assign(new Error('container state improper'), { statusCode: 500 });
  };
  const failing = (): Docker.Exec => {
    const ExitCode = EXIT_CODES[commands++ % EXIT_CODES.length];
    const start = (): Promise<PassThrough> => Promise.resolve(new PassThrough().end());
    return { start, inspect: () => Promise.resolve({ ExitCode, Running: false }) } as unknown as Docker.Exec;
  };
  const containerOf = (container: Docker.Container): Docker.Container =>
    changed(container, {
      pause: () => container.pause().catch(otherwise),
      unpause: () => container.unpause().catch(otherwise),
      kill: (options: object) => container.kill(options).catch(otherwise),
      exec: (options: Docker.ExecCreateOptions) => container.exec(options).catch(failing),
      async inspect() {
        const found = await container.inspect();
        return { ...found, State: { ...found.State, OOMKilled: false } };
      },
    });
  return new ChangedEngine(findEngine().address, (docker) => ({
    getContainer: (id: string) => containerOf(docker.getContainer(id)),
  }));
}
