/**
 * Our tools inside the user's containers, on a read-only volume: libfaketime with the offsets of the clocks, and a
 * shell. The shell brings its own loader and libraries, so it also runs in an image that is otherwise empty.
 */
import { posix } from 'node:path';
import type Docker from 'dockerode';
import type { ClockSkew } from '../../../cluster/cluster.ts';
import type { Remote } from '../../../platform/agents/agent.ts';
import type { DockerEngine } from '../../../platform/docker/engine.ts';
import { type ExecResult, execIn } from '../../../platform/docker/exec.ts';
import { FAKETIME_LIBRARY, fakedClock } from '../../../platform/image/faketime.ts';
import { HelperContainer, type HelperSite } from '../../../platform/agents/helper-container.ts';
import { labelsFor } from '../../../platform/docker/labels.ts';
import { volumeMount } from '../../../platform/docker/volumes.ts';
import { moduleBeside } from '../../../base/module-url.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Toolbox } from './tools-main.ts';

const TOOLS = '/.splitbrain-tools';
/** The volume is in memory, because a drifting clock is written hundreds of times a second. */
const SIZE_MIB = 32;

export class Tools {
  readonly mount: Docker.MountSettings;
  readonly #toolbox: Remote<Toolbox>;

  constructor(site: HelperSite) {
    const volume = {
      name: `splitbrain-${site.runId}.tools`,
      labels: labelsFor(site.runId),
      sizeMiB: SIZE_MIB,
    };
    const mount = volumeMount(volume, TOOLS);
    const script = moduleBeside(import.meta.url, './tools-main');
    this.#toolbox = new HelperContainer<Toolbox>(site, { name: 'tools', script, mounts: [mount] }).at(TOOLS);
    this.mount = { ...mount, ReadOnly: true };
  }

  async install(nodes: readonly NodeId[]): Promise<void> {
    await this.#toolbox('install');
    for (const node of nodes) await this.skew(node, {});
  }

  /** The environment in which the node's program follows `skew`. */
  clockEnvironment(node: NodeId): Record<string, string> {
    return fakedClock(`${TOOLS}/${posix.basename(FAKETIME_LIBRARY)}`, clockFile(node));
  }

  skew(node: NodeId, skew: ClockSkew): Promise<void> {
    return this.#toolbox('skew', clockFile(node), skew);
  }
}

function clockFile(node: NodeId): string {
  return `${TOOLS}/clock-${node}`;
}

/** Runs a script beside the program: as its user, and within its limits. The script has only the built-ins of bash. */
export function runBeside(
  engine: DockerEngine,
  container: string,
  script: string,
  args: readonly number[],
): Promise<ExecResult> {
  const shell = [`${TOOLS}/loader`, '--library-path', TOOLS, `${TOOLS}/bash`, '--norc'];
  // The script inherits the program's environment, which must not change its clock or its numbers.
  const environment = { LD_PRELOAD: '', BASH_ENV: '', LC_ALL: 'C' };
  return execIn(engine, container, [...shell, '-c', script, 'splitbrain', ...args.map(String)], environment);
}
