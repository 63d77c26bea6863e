/**
 * Finds the engine that the `docker` command would use: that of DOCKER_HOST, else of DOCKER_CONTEXT, else of the
 * current context. If none is set, the usual sockets of Docker and Podman are tried. A setting that `docker` refuses is
 * an error here too, because a fallback would run the tests on an engine that the user did not choose.
 */
import { hash } from 'node:crypto';
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import { attempt } from '../../base/attempt.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { ensureHome } from '../../base/home.ts';
import { findOnPath } from '../executable.ts';
import { findConfigDirectory, readConfig, readJsonObject } from './config.ts';

export const DEFAULT_SOCKET = '/var/run/docker.sock';
/** DOCKER_HOST has this default port with TLS too. */
const DEFAULT_PORT = '2375';
const DEFAULT_TLS_ADDRESS = 'tcp://localhost:2376';

export interface Endpoint {
  /** `unix:///var/run/docker.sock`, `tcp://host:2375` or `ssh://user@host`. */
  readonly address: string;
  readonly tls?: ConnectionOptions | undefined;
}

/** Throws a UsageError for an invalid address, an unknown context, or certificates that cannot be read. */
export function findEndpoint(): Endpoint {
  const context = findContextName();
  return context === undefined ? readVariables() : readContext(context);
}

/** For callers that must work without Docker. Undefined if `findEndpoint` throws. */
export function findAddress(): string | undefined {
  return attempt(findEndpoint)?.address;
}

/** Undefined unless the address is that of a local socket. */
export function parseSocketPath(address: string): string | undefined {
  return /^(?:unix|npipe):\/\/(.+)$/.exec(address)?.[1];
}

/** Advice for when the engine of DOCKER_HOST or of the context does not respond. Undefined if neither is set. */
export function remedyForNamed(): string | undefined {
  const context = findContextName();
  const { DOCKER_HOST = '' } = process.env;
  if (context === undefined && DOCKER_HOST === '') return undefined;
  const address = findAddress();
  const source = context === undefined ? 'DOCKER_HOST' : `the Docker context ${context}`;
  const otherwise = context === undefined ? 'or unset DOCKER_HOST' : 'or choose another context';
  if (address === undefined) return `correct the settings of ${source}, ${otherwise}`;
  if (address.startsWith('ssh:'))
    return `check that ssh logs in to ${address} without a prompt, and that \`docker version\` works there`;
  return `start the Docker daemon at ${source} (${address}), ${otherwise}`;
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

/** Undefined for the default context, which the variables describe. An empty variable counts as unset. */
function findContextName(): string | undefined {
  const { DOCKER_HOST = '', DOCKER_CONTEXT = '' } = process.env;
  if (DOCKER_HOST !== '') return undefined;
  const name = DOCKER_CONTEXT || readConfig().currentContext;
  return typeof name === 'string' && name !== '' && name !== 'default' ? name : undefined;
}

function readVariables(): Endpoint {
  const { DOCKER_HOST = '', DOCKER_TLS = '', DOCKER_TLS_VERIFY = '', DOCKER_CERT_PATH = '' } = process.env;
  const host = DOCKER_HOST.trim();
  const verifies = DOCKER_TLS_VERIFY !== '';
  const usesTls = verifies || DOCKER_TLS !== '';
  if (host === '' && !usesTls) return { address: `unix://${findSocket()}` };
  const address = host === '' ? DEFAULT_TLS_ADDRESS : completeAddress(host);
  if (!isValidAddress(address)) throw refuseAddress('DOCKER_HOST', DOCKER_HOST);
  if (!usesTls || !address.startsWith('tcp:')) return { address };
  const directory = DOCKER_CERT_PATH || findConfigDirectory();
  const certificates = readCertificates(directory);
  if (verifies && certificates.ca === undefined)
    throw new UsageError(
      `DOCKER_CERT_PATH: DOCKER_TLS_VERIFY is set, but there is no file ${join(directory, 'ca.pem')}`,
    );
  return { address, tls: { ...certificates, rejectUnauthorized: verifies } };
}

/** DOCKER_HOST may leave out the scheme, the host, the port, or the path of the socket. */
function completeAddress(given: string): string {
  if (given === 'unix://') return given + DEFAULT_SOCKET;
  const address = given.includes('://') ? given : `tcp://${given}`;
  const url = URL.parse(address.replace(/^tcp:\/\/(?=[:/]|$)/, 'tcp://localhost'));
  if (url?.protocol !== 'tcp:') return address;
  return `tcp://${url.hostname}:${url.port || DEFAULT_PORT}${url.pathname}`;
}

function isValidAddress(address: string): boolean {
  if (parseSocketPath(address) !== undefined) return true;
  const url = URL.parse(address);
  if (url === null || url.hostname === '') return false;
  return ['tcp:', 'ssh:'].includes(url.protocol) && url.password + url.search + url.hash === '';
}

function refuseAddress(source: string, address: string): UsageError {
  return new UsageError(
    `${source} is "${address.replace(/(?<=\/\/[^:/]*:).*(?=@)/, '…')}"; expected something like ` +
      `unix://${DEFAULT_SOCKET}, tcp://host:${DEFAULT_PORT} or ssh://user@host, without a password.`,
  );
}

function readContext(name: string): Endpoint {
  const contexts = join(findConfigDirectory(), 'contexts');
  const id = hash('sha256', name);
  const file = join(contexts, 'meta', id, 'meta.json');
  const { Endpoints } = readJsonObject(file) as {
    Endpoints?: { docker?: { Host?: string; SkipTLSVerify?: boolean } };
  };
  if (Endpoints?.docker === undefined) {
    const source =
      process.env.DOCKER_CONTEXT === name ? 'DOCKER_CONTEXT' : "currentContext of Docker's config.json";
    throw new UsageError(
      `${source}: the Docker context "${name}" ${existsSync(file) ? 'is damaged' : 'does not exist'}; ` +
        '`docker context ls` lists the contexts',
    );
  }
  const { Host: host = '', SkipTLSVerify: skipsVerify = false } = Endpoints.docker;
  // A context's certificates decide about TLS, whatever its scheme says.
  const address = host.replace(/^https?:/, 'tcp:') || `unix://${DEFAULT_SOCKET}`;
  if (!isValidAddress(address)) throw refuseAddress(`The host of the Docker context ${name}`, host);
  const certificates = readCertificates(join(contexts, 'tls', id, 'docker'));
  const usesTls = address.startsWith('tcp:') && (skipsVerify || Object.keys(certificates).length > 0);
  return { address, tls: usesTls ? { ...certificates, rejectUnauthorized: !skipsVerify } : undefined };
}

function readCertificates(directory: string): ConnectionOptions {
  const paths = ['ca', 'cert', 'key'].map((name) => [name, join(directory, `${name}.pem`)] as const);
  try {
    return Object.fromEntries(
      paths.filter(([, path]) => existsSync(path)).map(([name, path]) => [name, readFileSync(path)]),
    );
  } catch (error) {
    throw new UsageError(`Cannot read the certificates for the Docker engine: ${messageOf(error)}`);
  }
}

function findSocket(): string {
  const runtimeDirectory = process.env.XDG_RUNTIME_DIR;
  const inRuntimeDirectory = (path: string): string | undefined =>
    runtimeDirectory === undefined ? undefined : join(runtimeDirectory, path);
  const uid = process.geteuid?.();
  const sockets = [
    DEFAULT_SOCKET,
    inRuntimeDirectory('docker.sock'),
    join(ensureHome(), '.docker/run/docker.sock'),
    join(ensureHome(), '.docker/desktop/docker.sock'),
    uid === undefined ? undefined : `/run/user/${uid}/docker.sock`,
    uid === 0 ? '/run/podman/podman.sock' : undefined,
    inRuntimeDirectory('podman/podman.sock'),
  ].filter((socket): socket is string => socket !== undefined && existsSync(socket));
  // A user outside the group `docker` may have a rootless engine beside the system's.
  return sockets.find(isWritable) ?? sockets.at(0) ?? DEFAULT_SOCKET;
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
