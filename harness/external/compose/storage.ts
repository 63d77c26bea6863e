/**
 * The volumes, secrets and configs of a service. A test never changes what the user has: each volume is a new one of
 * the run, and a writable bind mount becomes a copy. The program thus starts on the files that it would see under
 * Compose, and every run starts on the same ones.
 */
import { createHash } from 'node:crypto';
import { accessSync, constants, existsSync, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { salvageText } from '../../base/read-text.ts';
import { learnSecretFile } from '../../base/secrets/variables.ts';
import { LIMITS } from '../../base/limits.ts';
import type { NodeId } from '../../node/program.ts';
import type { ContainerSpec, Mount, Permissions } from '../pods/spec.ts';
import { readBytes } from './container.ts';
import type { Field } from './field.ts';
import type { Project } from './project.ts';
import { type Keys, Section } from './section.ts';

const MOUNT: Keys = { read: 'type source target read_only volume tmpfs bind', ignored: 'consistency image' };
const BIND_OPTIONS: Keys = { read: 'create_host_path', ignored: 'propagation selinux recursive' };
const VOLUME_OPTIONS: Keys = { read: '', ignored: 'labels', refused: { 'nocopy subpath': 'remove it' } };
const VOLUME: Keys = {
  read: 'driver',
  ignored: 'name labels',
  refused: {
    'external driver_opts':
      'splitbrain never uses existing volumes, so remove this field, or mount a directory (the test uses a copy)',
  },
};
const GRANT: Keys = { short: 'source', read: 'source target uid gid mode' };
const CONTENT: Keys = {
  read: 'file environment content',
  ignored: 'name labels',
  refused: {
    'external driver driver_opts template_driver': 'provide the content with `file` or `environment`',
  },
};
const MODE = /^(r[ow]|[zZ]|cached|delegated|consistent|r?(shared|slave|private))$/;

interface Storage extends Pick<ContainerSpec, 'files' | 'permissions'> {
  readonly mounts: readonly Mount[];
  /** Options of each tmpfs, by its path. */
  readonly tmpfs: Readonly<Record<string, string>>;
}

interface Volume {
  readonly item: Field;
  readonly type: 'volume' | 'bind' | 'tmpfs';
  readonly source: string | undefined;
  readonly target: string;
  readonly readOnly: boolean;
  readonly options?: string;
  /** Whether Compose refuses a missing source. Otherwise it makes an empty directory. */
  readonly needsSource?: boolean;
}

interface Content extends Permissions {
  readonly text: string;
}

export class Volumes {
  readonly #project: Project;
  /** Host paths that some service mounts writable. Read-only mounts of them share the copy, to see the writes. */
  readonly #copied = new Map<string, Field>();

  constructor(project: Project) {
    this.#project = project;
    const volumes = project.services.flatMap(({ fields }) => readVolumes(fields));
    for (const { item, type, source, readOnly } of volumes)
      if (type === 'bind' && !readOnly) this.#copied.set(item.localPath(source), item);
    for (const [path, item] of this.#copied) if (existsSync(path)) requireCopyable(path, item);
  }

  storageOf(id: NodeId, fields: Section): Storage {
    const volumes = readVolumes(fields);
    const grants = [
      ...this.#readGrants(fields, 'secrets', '/run/secrets'),
      ...this.#readGrants(fields, 'configs', '/'),
    ];
    const mounts = volumes.filter(({ type }) => type !== 'tmpfs').map((volume) => this.#mount(id, volume));
    const tmpfs = volumes
      .filter(({ type }) => type === 'tmpfs')
      .map(({ target, options = '' }) => [target, options] as const);
    const files: Record<string, string> = {};
    const permissions: Record<string, Permissions> = {};
    for (const [path, content] of grants)
      if ('text' in content) {
        const { text, ...rest } = content;
        files[path] = text;
        permissions[path] = rest;
      } else mounts.push(content);
    // Copied mounts and files with inline content are both written into the container, which `read_only` forbids.
    const copied =
      mounts.find((mount) => mount.type === 'copy' && existsSync(mount.source))?.target ??
      Object.keys(files).at(0);
    const readOnly = fields.get('read_only');
    if (copied !== undefined && readOnly?.flag() === true)
      readOnly.refuse(`Docker cannot copy ${copied} into a read-only container; remove this field`);
    return { mounts, files, permissions, tmpfs: Object.fromEntries(tmpfs) };
  }

  #mount(id: NodeId, { item, type, source, target, readOnly, needsSource }: Volume): Mount {
    if (source === undefined) return { type: 'volume', name: hashName(`${id}:${target}`), target, readOnly };
    if (type === 'volume') {
      const driver = this.#project.definition('volumes', source, VOLUME, item).get('driver');
      driver?.match(/^local$/, 'local, the only driver that is supported');
      return { type, name: source, target, readOnly };
    }
    const path = item.localPath(source);
    const outer = [...this.#copied.keys()].find((other) => path.startsWith(`${other}/`));
    if (outer !== undefined)
      item.warn(
        `this mount does not share changes with the mount of ${outer}, because the test uses a copy of that path`,
      );
    const isEmpty = !existsSync(path) && needsSource !== true;
    if (isEmpty && readOnly && !this.#copied.has(path))
      item.warn(`${path} does not exist, so the mount is an empty directory`);
    if (isEmpty || this.#copied.has(path))
      return { type: 'copy', name: hashName(path), source: path, target };
    return { type: 'bind', source: requireFileOrDirectory(path, item), target };
  }

  /** The text or the file of each secret or config, by its path in the container. */
  #readGrants(fields: Section, kind: 'secrets' | 'configs', directory: string): Map<string, Content | Mount> {
    const grants = fields.items(kind).map((item): [string, Content | Mount] => {
      const grant = new Section([item], GRANT);
      const name = grant.need('source').text();
      const target = posix.resolve(directory, grant.text('target') ?? name);
      const definition = this.#project.definition(kind, name, CONTENT, item);
      const text = this.#readInlineText(definition);
      const [mode, uid, gid] = ['mode', 'uid', 'gid'].map((key) => grant.get(key));
      if (kind === 'secrets') learnSecretFile(name, text ?? salvageText(definition.need('file').localPath()));
      if (text !== undefined) {
        const permissions = defined({ mode: mode?.mode(), uid: uid?.integer(), gid: gid?.integer() });
        return [target, { text, ...permissions }];
      }
      if ((mode ?? uid ?? gid) !== undefined)
        item.warn(
          'mode, uid and gid are ignored: as in Docker Compose, the mounted file keeps its own mode and owner',
        );
      const file = definition.need('file');
      return [target, { type: 'bind', source: requireFileOrDirectory(file.localPath(), file), target }];
    });
    return new Map(grants);
  }

  /** The text of a secret or config from `content` or `environment`. Undefined if it comes from a file. */
  #readInlineText(definition: Section): string | undefined {
    const content = definition.get('content');
    const variable = definition.text('environment');
    if (content !== undefined) return content.text();
    if (variable === undefined || variable === '') return variable;
    return this.#project.variables.get(variable) ?? definition.refuse(`set the variable ${variable}`);
  }
}

const hashName = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 12);

/** If two mounts have the same path, the later one wins. */
function readVolumes(fields: Section): Volume[] {
  const volumes = [
    ...fields
      .items('volumes')
      .map((item) => (item.form === 'a map' ? readLongForm(item) : readShortForm(item))),
    ...fields.items('tmpfs').map((item): Volume => {
      const [path, options] = item.match(/^([^:]+):?(.*)$/, 'a path');
      const target = containerPath(item, path);
      return { item, type: 'tmpfs', source: undefined, target, readOnly: false, options };
    }),
  ];
  return [...new Map(volumes.map((volume) => [volume.target, volume])).values()];
}

function readShortForm(item: Field): Volume {
  const parts = item.match(/^([^:]+(?::[^:]+){0,2})$/, 'source:/path or source:/path:ro')[0].split(':');
  const source = parts.length === 1 ? undefined : parts.shift();
  const target = containerPath(item, parts[0]);
  const modes = parts.at(1)?.split(',') ?? [];
  for (const mode of modes)
    if (!MODE.test(mode)) item.refuse(`the mode "${mode}" is not supported; use ro or rw`);
  const isHostPath = /^[./~]/.test(source ?? '');
  return { item, type: isHostPath ? 'bind' : 'volume', source, target, readOnly: modes.includes('ro') };
}

function readLongForm(item: Field): Volume {
  const mount = new Section([item], MOUNT);
  const type = mount.need('type').choice({ volume: 'volume', bind: 'bind', tmpfs: 'tmpfs' } as const);
  const source = mount.text('source');
  if (type === 'bind' && source === undefined) item.refuse('a bind mount needs a source');
  // Opening the section refuses the options that are not supported.
  mount.section('volume', VOLUME_OPTIONS);
  const tmpfs = mount.section('tmpfs', { read: 'size mode' });
  const mode = tmpfs.get('mode')?.mode().toString(8);
  const options = Object.entries({ size: readBytes(tmpfs.get('size')), mode })
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))
    .join(',');
  const readOnly = mount.get('read_only')?.flag() === true;
  const needsSource = mount.section('bind', BIND_OPTIONS).get('create_host_path')?.flag() !== true;
  return { item, type, source, target: containerPath(mount.need('target')), readOnly, options, needsSource };
}

export function containerPath(field: Field, text = field.text()): string {
  if (!text.startsWith('/')) field.refuse(`expected an absolute path in the container, got "${text}"`);
  return posix.resolve(text);
}

/** Through a socket or a device, a program can change this machine even where the mount is read-only. */
function requireFileOrDirectory(path: string, field: Field): string {
  if (!existsSync(path)) field.refuse(`there is no file or directory ${path}`);
  const stats = statSync(path);
  if (!stats.isFile() && !stats.isDirectory())
    field.refuse(
      `${path} is a socket or a device; remove the mount, or give the service a profile to exclude it from the test`,
    );
  return path;
}

function requireCopyable(source: string, item: Field): void {
  const unvisited = [realpathSync(requireFileOrDirectory(source, item))];
  let bytes = 0;
  try {
    for (let path = unvisited.pop(); path !== undefined; path = unvisited.pop()) {
      const stats = lstatSync(path);
      if (stats.isFile()) accessSync(path, constants.R_OK);
      if (stats.isDirectory()) for (const name of readdirSync(path)) unvisited.push(join(path, name));
      bytes += stats.size;
      if (bytes > LIMITS.mountCopy.most) throw new Error(`it has more than ${LIMITS.mountCopy.words}`);
    }
  } catch (error) {
    item.refuse(
      `a test works on a copy of ${source}, but cannot make one (${messageOf(error)}); add :ro, or use a named volume`,
    );
  }
}
