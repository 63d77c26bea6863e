/** Starts of a node on files that a test writes, without a simulation around them. */
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ModuleRegistry } from '../../../../../../harness/simulator/builtins/modules/registry.ts';
import { beginEvent, runFor } from '../../../../../../harness/simulator/guard/blame.ts';
import { runOnHost } from '../../../../../../harness/simulator/guard/host.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';

class Start {
  id = 'n1';
  cleanups = new Set<() => void>();
  refusals: Error[] = [];
  #modules;
  #globals;

  constructor(globals) {
    this.#globals = globals;
  }

  refuse(error: Error): void {
    this.refusals.push(error);
  }

  /** Runs the code in one event of this node. */
  async event(code: (modules: ModuleRegistry) => unknown) {
    const run = async () => code((this.#modules ??= new ModuleRegistry(this, this.#globals)));
    try {
      return await new Promise((resolve) => runFor(this, () => resolve(runOnHost(this, run))));
    } finally {
      beginEvent();
    }
  }

  import(url: string) {
    return this.event((modules) => modules.import(url));
  }

  end(): void {
    for (const cleanup of this.cleanups) cleanup();
    this.cleanups.clear();
  }
}

/** Call it in a `describe`. */
export function useHosts() {
  const starts: Start[] = [];
  let directory;
  const endAll = (): void => {
    for (const start of starts.splice(0)) start.end();
  };
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => {
    endAll();
    directory.remove();
  });
  return {
    endAll,
    start: (globals = {}): Start => starts[starts.push(new Start(globals)) - 1],
    /** Returns the URL of the first file. */
    write: (files: Record<string, string>, folder = ''): string => {
      const root = join(realpathSync(directory.path), folder);
      for (const [path, text] of Object.entries(files)) {
        mkdirSync(dirname(join(root, path)), { recursive: true });
        writeFileSync(join(root, path), text);
      }
      return pathToFileURL(join(root, Object.keys(files)[0])).href;
    },
  };
}
