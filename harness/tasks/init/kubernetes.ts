/**
 * The image and the script for Kubernetes. The files have names of their own, because a project's `Dockerfile` builds
 * its product. The script builds from the commit and not from the folder, so an image holds what its tag says.
 */
import { dirname } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { INSTALL, type Pipeline, SPLITBRAIN, findLockFile } from './project.ts';

const DOCKERFILE = 'splitbrain.Dockerfile';
const SCRIPT = 'splitbrain-kubernetes.sh';
const USAGE = `sh ${SCRIPT} <context>/<namespace> <image without a tag>`;

const IMAGE = `# The image in which each shard of the gate runs. ${SCRIPT} builds it.
# Any base with node and npm will do.
ARG BASE_IMAGE=node:24-slim
FROM $BASE_IMAGE
WORKDIR /project
COPY . .
# A cluster may run the pod as any user.
RUN ${INSTALL} && chmod -R a+rX .
# The image has no git history, so this variable names the commit.
ARG SPLITBRAIN_COMMIT
RUN : "\${SPLITBRAIN_COMMIT:?build with --build-arg SPLITBRAIN_COMMIT=<commit>}"
ENV SPLITBRAIN_COMMIT=$SPLITBRAIN_COMMIT
USER 1000
`;

const IGNORED = `.git
**/.env*
**/node_modules
store
`;

const GATE = `#!/bin/sh
# The merge gate on Kubernetes: builds an image of the current commit, pushes it, and runs the shards in it.
# Further arguments go to \`splitbrain suite\`, such as --profile night. SHARDS and BASE_IMAGE replace the defaults.
set -eu
cd "$(dirname "$0")"

if [ $# -lt 2 ]; then
  echo 'usage: ${USAGE} [options of suite]' >&2
  exit 254
fi
if ! git cat-file -e HEAD:./${DOCKERFILE} 2> /dev/null || ! git diff --quiet HEAD -- .; then
  echo 'The image holds only what is committed. Commit your changes first.' >&2
  exit 254
fi
commit=$(git rev-parse HEAD)
cluster=$1
image=$2:$commit
shift 2

# Exit code 1 is reserved for a violation.
git archive HEAD | docker build --file ${DOCKERFILE} --tag "$image" \\
  --build-arg SPLITBRAIN_COMMIT="$commit" --build-arg BASE_IMAGE - || exit 255
docker push "$image" || exit 255
exec ${SPLITBRAIN} suite --kubernetes "$cluster" --image "$image" --shards "\${SHARDS:-4}" "$@"
`;

export function kubernetes(project: string): Pipeline {
  const lock = findLockFile(project);
  if (dirname(lock) !== '.')
    throw new UsageError(
      `--ci kubernetes: the image holds only this folder, but \`npm ci\` needs ${lock}; run init in ${dirname(lock)}`,
    );
  return {
    files: [
      { path: DOCKERFILE, text: IMAGE },
      { path: `${DOCKERFILE}.dockerignore`, text: IGNORED },
      { path: SCRIPT, text: GATE },
    ],
    steps: [
      [
        'Run the gate on your cluster. Name an image that you may push, and that the cluster can pull:',
        USAGE,
      ],
    ],
  };
}
