/** Simulates `fs.watch` and `fs.watchFile`. Only a node's own process changes its files, so that is all they see. */
import { EventEmitter, on } from 'node:events';
import fs from 'node:fs';
import { basename, dirname, relative, resolve } from 'node:path';
import { type Host, perHost } from '../../guard/host.ts';
import { type AnyFunction, refuse, replaceForApplications as replace } from '../replace.ts';
import { completeLater } from '../timers.ts';
import { toPath } from './node-files.ts';
import { mounts } from './system-calls.ts';

type Options = Pick<fs.WatchOptions, 'persistent' | 'recursive' | 'signal'>;

const fileWatchers = perHost(() => new Map<string, Watcher>());

class Watcher extends EventEmitter {
  readonly close: () => void;
  readonly #host: Host;

  /** `describe` gives the arguments of the `change` event, or nothing if the change is of no interest. */
  constructor(
    host: Host,
    options: Options,
    describe: (event: string, path: string) => unknown[] | undefined,
  ) {
    super();
    this.#host = host;
    const { watchers } =
      mounts.get(host) ?? refuse(host, 'fs.watch()', 'changes of real files are not simulated');
    const onChange = (event: string, path: string): void => {
      const details = describe(event, path);
      if (details !== undefined)
        completeLater(host, () => watchers.has(onChange) && this.emit('change', ...details));
    };
    watchers.add(onChange);
    this.close = () => {
      this.unref();
      if (watchers.delete(onChange)) process.nextTick(() => this.emit('close'));
    };
    options.signal?.addEventListener('abort', this.close);
    if (options.persistent !== false) this.ref();
  }

  ref(): this {
    this.#host.handles.add(this);
    return this;
  }

  unref(): this {
    this.#host.handles.delete(this);
    return this;
  }
}

function watch(host: Host, args: unknown[]): Watcher {
  const watched = fs.realpathSync.native(args[0] as string);
  const options = Object(args[1]) as Options;
  const watcher = new Watcher(host, options, (event, path) => {
    if (path === watched) return [event, basename(path)];
    const isBelow = options.recursive === true ? path.startsWith(`${watched}/`) : dirname(path) === watched;
    return isBelow ? [event, relative(watched, path)] : undefined;
  });
  return typeof args.at(-1) === 'function' ? watcher.on('change', args.at(-1) as AnyFunction) : watcher;
}

/** Like Node.js, returns 0 in every field for a missing file. */
function readStats(path: string): fs.Stats {
  if (fs.existsSync(path)) return fs.statSync(path);
  const stats = fs.statSync('/');
  return Object.assign(stats, Object.fromEntries(Object.keys(stats).map((name) => [name, 0])));
}

function watchFile(host: Host, args: unknown[]): Watcher {
  const path = resolve(toPath(args[0]));
  let current = readStats(path);
  const compare = (): unknown[] | undefined => {
    const previous = current;
    current = readStats(path);
    const isSame = (['ino', 'size', 'mtimeMs'] as const).every((name) => current[name] === previous[name]);
    return isSame ? undefined : [current, previous];
  };
  const create = (): Watcher => new Watcher(host, Object(args[1]) as Options, compare);
  const watcher = fileWatchers(host).getOrInsertComputed(path, create);
  return watcher.on('change', args.at(-1) as AnyFunction);
}

export function replaceWatching(): void {
  replace(fs, 'watch', watch);
  replace(fs.promises, 'watch', async function* (host, args) {
    const watcher = watch(host, args);
    try {
      const changes = on(watcher, 'change', Object(args[1]) as Options) as AsyncIterable<string[]>;
      for await (const [eventType, filename] of changes) yield { eventType, filename };
    } finally {
      watcher.close();
    }
  });
  replace(fs, 'watchFile', watchFile);
  replace(fs, 'unwatchFile', (host, [given, listener]) => {
    const path = resolve(toPath(given));
    const watcher = fileWatchers(host).get(path);
    if (watcher === undefined) return;
    if (listener !== undefined) watcher.off('change', listener as AnyFunction);
    if (listener !== undefined && watcher.listenerCount('change') > 0) return;
    watcher.close();
    fileWatchers(host).delete(path);
  });
}
