/**
 * Copies a pod's data into the run's directory. The holder packs it, because the engine's own archives do not support
 * sparse files: databases reserve large files that are mostly zeros, and moving those would add seconds to every run.
 */
import { mkdir } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { unpack } from '../../platform/docker/archive.ts';
import type { Container } from '../../platform/docker/container.ts';
import { splitOutputs } from '../../platform/docker/exec.ts';
import { DATA_DIRECTORY } from '../../platform/docker/layout.ts';
import { settleAll } from '../../base/settle.ts';
import { HarnessError } from '../../base/errors.ts';

/**
 * Only plain files and directories leave the pod: a link could lead anywhere on this machine. A file may vanish during
 * the copy, if another pod shares the volume.
 */
const PACK = `
cd "$(mktemp -d)"
cp -RP --sparse=always ${DATA_DIRECTORY}/. . 2>&1 | grep -v 'No such file' >&2 || true
find . ! -type f ! -type d -delete
rm -rf -- "$@"
tar -c --sparse --mode=u=rwX,go=rX,a-s .`;

/** @param secrets paths within the data directory that are left out */
export async function copyData(holder: Container, to: string, secrets: readonly string[]): Promise<void> {
  await mkdir(to, { recursive: true });
  await holder.askPatiently('copy the files of', async (container) => {
    const command = ['sh', '-e', '-c', PACK, 'sh', ...secrets];
    const exec = await container.exec({ Cmd: command, AttachStdout: true, AttachStderr: true });
    const [archive, errors] = splitOutputs(container, await exec.start({}));
    const packed = text(errors).then((message) => {
      if (message !== '') throw new HarnessError(`Cannot copy a node's files into ${to}: ${message.trim()}`);
    });
    await settleAll([packed, unpack(archive, to)]);
  });
}
