/** Both answers of every check that `splitbrain doctor` makes of the engine. */
import assert from 'node:assert/strict';
import { diagnoseDocker } from '../../../harness/programs/docker/diagnose.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { LABEL } from '../../../harness/platform/docker/labels.ts';
import { requireDocker } from './engine.ts';
import { ChangedEngine } from './other-engines.ts';

/** A command that replaces a program in a container. */
const replace = (program: string, script: string): string =>
  `printf '#!/bin/sh\\n%s\\n' '${script}' > /usr/local/sbin/${program}; chmod +x /usr/local/sbin/${program}`;

/** The status of each finding, on an engine whose containers run `prepare` first, and that has these leftovers. */
async function statusesOf(prepare: string, { leftovers = [], ...changes }): Promise<Record<string, string>> {
  const own = ({ filters }) => filters.label.length > 1;
  const engine = new ChangedEngine(findEngine().address, (docker) => ({
    createContainer: (options) =>
      docker.createContainer({
        ...options,
        Cmd: ['sh', '-c', `${prepare}; exec "$@"`, 'sh', ...options.Cmd],
      }),
    // Other tests leave things behind on purpose.
    listContainers: async (options) => (own(options) ? docker.listContainers(options) : leftovers),
    listNetworks: async (options) => (own(options) ? docker.listNetworks(options) : []),
    listVolumes: async () => ({ Volumes: [] }),
    ...changes,
  }));
  return Object.fromEntries((await diagnoseDocker(() => engine)).map(({ name, status }) => [name, status]));
}

describe('doctor with an engine', () => {
  before(requireDocker);

  it('should find everything that is there', async () => {
    const info = async () => ({ CpuCfsQuota: true, MemoryLimit: true, SwapLimit: true });
    const statuses = await statusesOf(replace('tc', 'exit 0'), { info });
    assert.deepEqual(Object.values(statuses), Array(8).fill('ok'), JSON.stringify(statuses));
  });

  it('should miss everything that is not there', async () => {
    const prepare = [
      replace('tc', 'case "$*" in *netem*) exit 2 ;; esac'),
      replace('iptables-restore', '! grep -q DROP'),
      replace('node', 'exit 1'),
      'rm -r /usr/lib/*/faketime',
    ].join('; ');
    const leftovers = [{ Id: 'x', Names: ['/x'], Labels: { [LABEL.owner]: '999999999:1' } }];
    assert.deepEqual(await statusesOf(prepare, { leftovers, info: async () => ({}) }), {
      'Docker engine': 'ok',
      'Base image': 'ok',
      'Published ports': 'missing',
      'Packet filters': 'missing',
      'Link delay': 'limited',
      Clocks: 'limited',
      Limits: 'limited',
      Leftovers: 'limited',
    });
  });

  it('should vouch for nothing that needs the base image while that is not built', async () => {
    const getImage = () => ({ inspect: () => Promise.reject({ statusCode: 404 }) });
    const statuses = await statusesOf('', { getImage });
    assert.deepEqual([statuses['Base image'], statuses['Link delay']], ['limited', undefined]);
  });
});
