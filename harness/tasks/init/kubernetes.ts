/**
 * The image and the script for Kubernetes. The files have names of their own, because a project's `Dockerfile` builds
 * its product. The script builds from the commit and not from the folder, so an image holds what its tag says.
 */
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { type PackageManager, formatInstallation } from './package-manager.ts';
import type { Pipeline, Preparation } from './project.ts';

const DOCKERFILE = 'splitbrain.Dockerfile';
const SCRIPT = 'splitbrain-kubernetes.sh';
/** The user of the pods in suite/kubernetes/manifest.ts. */
const POD_USER = 65_532;
const USAGE = `sh ${SCRIPT} <context>/<namespace> <image without a tag>`;

const dockerfile = (
  manager: PackageManager,
  preparation: Preparation,
): string => `# The image in which each shard of the gate runs. ${SCRIPT} builds it.
# You can use any base image that has a full installation of Node.js, and apt-get if it lacks a database.
ARG BASE_IMAGE=node:26-slim
FROM $BASE_IMAGE
WORKDIR /project
COPY . .
# Pods are not root, so the image provides what the targets use, such as their databases. Any user may read it.
RUN ${[...manager.setup, formatInstallation(manager), ...preparation, 'chmod -R a+rX .'].join(' \\\n && ')}
# PostgreSQL refuses a user without a name. If your pods run as another user, put its number here.
RUN echo 'splitbrain:x:${POD_USER}:${POD_USER}::/tmp:/bin/false' >> /etc/passwd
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

const script = (manager: PackageManager): string => `#!/bin/sh
# The merge gate on Kubernetes: builds an image of the current commit, pushes it, and runs the shards in it.
# Further arguments go to \`splitbrain suite\`, such as --profile night. SHARDS and BASE_IMAGE replace the defaults.
set -eu
cd "$(dirname "$0")"

if [ $# -lt 2 ]; then
  echo 'usage: ${USAGE} [options of suite]' >&2
  exit 254
fi
if ! git cat-file -e HEAD:./${DOCKERFILE} 2> /dev/null || ! git diff --quiet HEAD -- .; then
  echo 'The image is built from the last commit. Commit your changes first.' >&2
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
exec ${manager.exec} splitbrain suite --kubernetes "$cluster" --image "$image" --shards "\${SHARDS:-4}" "$@"
`;

export function kubernetes(_project: string, manager: PackageManager, preparation: Preparation): Pipeline {
  const { root, files } = manager;
  if (root !== '.')
    throw new UsageError(
      '--ci kubernetes: the image contains only this folder, but installing the dependencies ' +
        `needs ${join(root, files[0])}; run init in ${root}, the root of the workspace`,
    );
  return {
    files: [
      { path: DOCKERFILE, text: dockerfile(manager, preparation) },
      { path: `${DOCKERFILE}.dockerignore`, text: IGNORED },
      { path: SCRIPT, text: script(manager) },
    ],
    steps: [
      [
        'Run the suite on your Kubernetes cluster. Use an image name that you can push and that the cluster can pull:',
        USAGE,
      ],
    ],
  };
}
