/**
 * The pipeline for GitLab. Its jobs are in a file of their own and set nothing globally, so that a pipeline that exists
 * needs only an `include`. The reasons for its parts are comments in the text, where the people who edit it see them.
 */
import { posix } from 'node:path';
import { NODE_DATA_PATTERN } from '../../store/directory.ts';
import { type PackageManager, formatInstallation } from './package-manager.ts';
import { type Pipeline, type Preparation, type ProjectLocation, locateProject } from './project.ts';

export function gitlab(project: string, manager: PackageManager, preparation: Preparation): Pipeline {
  const location = locateProject(project);
  const file = `.gitlab/${location.name}.yml`;
  return {
    files: [
      { path: posix.join(location.top, file), text: formatJobs(location, manager, preparation) },
      {
        path: posix.join(location.top, '.gitlab-ci.yml'),
        text: `include:\n  - local: ${file}\n`,
        ifKept: (existing) =>
          existing.includes(file)
            ? undefined
            : `the gate does not run until you add "- local: ${file}" to the "include:" list in this file`,
      },
    ],
    steps: [
      ['Push. In the merge request settings of your GitLab project, enable "Pipelines must succeed".'],
      ['Add a scheduled pipeline for each night in GitLab. It runs the longer profile "night".'],
    ],
  };
}

function formatJobs(
  { directory, name }: ProjectLocation,
  manager: PackageManager,
  preparation: Preparation,
): string {
  const path = (inProject: string): string => JSON.stringify(posix.join(directory, inProject));
  const downloads = posix.join(directory, 'store/downloads');
  const installation = `(cd -- ${path(manager.root)} && ${formatInstallation(manager)}) || exit 255`;
  return `# The merge gate. The shards run the suite in parallel, and the job "${name}" combines their results.
.${name}:
  stage: test
  image: node:26
  # splitbrain starts its own databases. In a container without SYS_PTRACE, it runs no application while any other
  # PostgreSQL, MySQL or Redis is within reach, unless the variable SPLITBRAIN_BARRIER is "off".
  services: []
  retry: 0
  interruptible: false
  rules:
    - if: $CI_MERGE_REQUEST_EVENT_TYPE == "merge_train"
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      interruptible: true # a push to the merge request cancels its previous pipeline
    - if: $CI_PIPELINE_SOURCE == "schedule"
      variables:
        SPLITBRAIN_PROFILE: night
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  variables:
    ${manager.cacheVariable}: ${JSON.stringify(`$CI_PROJECT_DIR/${downloads}`)}
  cache: &downloads
    key:
      prefix: ${name}-${manager.name}
      files: [${path(posix.join(manager.root, manager.files[0]))}, ${path('package.json')}]
    when: always
    paths:
      - ${JSON.stringify(downloads)}
  before_script:
    - ${[...manager.setup, installation].join('\n    - ')}
    - cd -- ${path('.')}

${name}-shard:
  extends: .${name}
  parallel: 4
  timeout: 60m # more than the longest budget
  allow_failure: true # only the combined result of all shards decides
  script:
    # Provides the databases that the suite uses, and Docker if it uses containers. Docker needs a privileged runner.
    - ${preparation.join('\n    - ')}
    # The base commit shows which failures are new. Only merge requests have one.
    - base="\${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-\${CI_MERGE_REQUEST_DIFF_BASE_SHA:-}}"
    - if [ -n "$base" ]; then git cat-file -e "$base" || git fetch --no-tags --depth 1 origin "$base"; fi
    - >-
      ${manager.exec} splitbrain suite --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL" --base "$base"
      --out "store/shards/$CI_NODE_INDEX" \${SPLITBRAIN_PROFILE:+--profile "$SPLITBRAIN_PROFILE"}
  cache:
    - *downloads
    # A retry replaces the artifacts of a job. This cache hands the retry the journals of the earlier attempts, so that
    # it cannot erase a violation. The runners must share their cache for that.
    - key: ${name}-$CI_PIPELINE_ID-$CI_NODE_INDEX
      when: always
      paths:
        - ${path('store/shards/$CI_NODE_INDEX/gate')}
  artifacts:
    when: always
    expire_in: 1 week
    paths:
      - ${path('store/shards/$CI_NODE_INDEX')}
    exclude: # splitbrain cannot hide secrets in the nodes' data directories
      - ${path(`store/${NODE_DATA_PATTERN}/*`)}

${name}:
  extends: .${name}
  needs: [${name}-shard]
  when: always # a missing shard fails the gate
  timeout: 15m
  script:
    - ${manager.exec} splitbrain merge store/shards --commit "$CI_COMMIT_SHA" --out store/merged
  artifacts:
    when: always
    paths:
      - ${path('store/merged')}
    reports:
      junit: ${path('store/merged/junit.xml')}
`;
}
