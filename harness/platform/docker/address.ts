/**
 * Finds the Docker engine as the `docker` command does: the engine that DOCKER_HOST names, else that of the current
 * context (Docker Desktop, Colima and others create one), else the first socket in the usual places of
 * Docker and Podman.
 */
import { createHash } from 'node:crypto';
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import type { AgentOptions } from 'node:https';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { readText } from '../../base/files/json-file.ts';
import { ensureHome } from '../../base/home.ts';
import { isJsonObject } from '../../base/json.ts';
import { findOnPath } from '../executable.ts';

/** The engine's usual port with TLS. */
const TLS_PORT = 2376;

/** The address of the engine: `unix:///var/run/docker.sock`, for example. */
export function findAddress(): string {
  return addressOfVariable() ?? contextInUse()?.address ?? `unix://${findSocket()}`;
}

/** Advice for when the engine of DOCKER_HOST or of the Docker context does not answer. Undefined if neither is set. */
export function remedyForNamed(): string | undefined {
  const address = addressOfVariable();
  if (address !== undefined)
    return `start the Docker daemon at DOCKER_HOST (${address}), or unset DOCKER_HOST`;
  const context = contextInUse();
  if (context === undefined) return undefined;
  return `start the daemon of the Docker context ${context.name} (${context.address}), or choose another context`;
}

/** Advice for a Linux machine that has Podman and no Docker. Podman has no socket until its service is started. */
export function remedyForPodman(): string | undefined {
  const hasOnlyPodman = findOnPath('podman') !== undefined && findOnPath('dockerd') === undefined;
  if (process.platform !== 'linux' || !hasOnlyPodman || remedyForNamed() !== undefined) return undefined;
  const service = 'podman system service --time 0';
  // Without a runtime directory, each version of Podman puts its socket somewhere else.
  const command =
    process.geteuid?.() === 0 || process.env.XDG_RUNTIME_DIR !== undefined
      ? `${service} &`
      : `export DOCKER_HOST=unix://$HOME/podman.sock; ${service} "$DOCKER_HOST" &`;
  return `start Podman's service with \`${command}\``;
}

/** The settings of TLS for the engine at this TCP address. Undefined if it speaks plain HTTP. */
export function tlsFor(address: string): AgentOptions | undefined {
  const { DOCKER_TLS_VERIFY = '', DOCKER_TLS = '', DOCKER_CERT_PATH = '' } = process.env;
  if (address === addressOfVariable()) {
    const verifies = DOCKER_TLS_VERIFY !== '' || (DOCKER_TLS === '' && address.endsWith(`:${TLS_PORT}`));
    if (!verifies && DOCKER_TLS === '') return undefined;
    return { ...certificatesIn(DOCKER_CERT_PATH || configDirectory()), rejectUnauthorized: verifies };
  }
  const context = contextInUse();
  if (context?.address !== address) return undefined;
  const certificates = certificatesIn(context.certificates);
  const isSecure = context.skipsVerify || Object.keys(certificates).length > 0;
  return isSecure ? { ...certificates, rejectUnauthorized: !context.skipsVerify } : undefined;
}

function certificatesIn(directory: string): AgentOptions {
  const paths = ['ca', 'cert', 'key'].map((name) => [name, join(directory, `${name}.pem`)] as const);
  try {
    return Object.fromEntries(
      paths.filter(([, path]) => existsSync(path)).map(([name, path]) => [name, readFileSync(path)]),
    );
  } catch (error) {
    throw new UsageError(`Cannot read the certificates for the Docker engine: ${messageOf(error)}`);
  }
}

function addressOfVariable(): string | undefined {
  const address = process.env.DOCKER_HOST;
  return address === '' ? undefined : address;
}

function findSocket(): string {
  const runtimeDirectory = process.env.XDG_RUNTIME_DIR;
  const uid = process.geteuid?.();
  const sockets = [
    '/var/run/docker.sock',
    ...(runtimeDirectory === undefined ? [] : [join(runtimeDirectory, 'docker.sock')]),
    join(ensureHome(), '.docker/run/docker.sock'),
    join(ensureHome(), '.docker/desktop/docker.sock'),
    ...(uid === undefined ? [] : [`/run/user/${uid}/docker.sock`]),
    ...(uid === 0 ? ['/run/podman/podman.sock'] : []),
    ...(runtimeDirectory === undefined ? [] : [join(runtimeDirectory, 'podman/podman.sock')]),
  ].filter((socket) => existsSync(socket));
  // A user outside the group `docker` may have a rootless engine beside the system's.
  return sockets.find(isWritable) ?? sockets.at(0) ?? '/var/run/docker.sock';
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

interface Context {
  readonly name: string;
  readonly address: string;
  /** The directory of its certificates, which may not exist. */
  readonly certificates: string;
  readonly skipsVerify: boolean;
}

function configDirectory(): string {
  return process.env.DOCKER_CONFIG ?? join(ensureHome(), '.docker');
}

/** Undefined for the default context. */
function contextInUse(): Context | undefined {
  const directory = configDirectory();
  const { currentContext } = readJson(join(directory, 'config.json')) as { currentContext?: string };
  const name = process.env.DOCKER_CONTEXT ?? currentContext;
  if (name === undefined || name === '' || name === 'default') return undefined;
  // The directory of a context is named by the hash of the context's name.
  const hash = createHash('sha256').update(name).digest('hex');
  const meta = readJson(join(directory, 'contexts/meta', hash, 'meta.json')) as {
    Endpoints?: { docker?: { Host?: string; SkipTLSVerify?: boolean } };
  };
  const { Host: address, SkipTLSVerify: skipsVerify = false } = meta.Endpoints?.docker ?? {};
  const certificates = join(directory, 'contexts/tls', hash, 'docker');
  return address === undefined ? undefined : { name, address, certificates, skipsVerify };
}

/** Reads a configuration file of the `docker` command. A missing or damaged file counts as empty. */
function readJson(path: string): object {
  const value = attempt((): unknown => JSON.parse(readText(path)));
  return isJsonObject(value) ? value : {};
}
