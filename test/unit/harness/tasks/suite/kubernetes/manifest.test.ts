/** The job that is submitted, and the user's template for its pods. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jobManifest, readPodTemplate } from '../../../../../../harness/tasks/suite/kubernetes/manifest.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';

describe('the manifest of a job', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function specWith(yaml?: string, suite: string[] = []) {
    const file = join(scratch.path, 'pod.yaml');
    writeFileSync(file, yaml ?? '');
    const template = yaml === undefined ? undefined : readPodTemplate(file);
    const request = { name: 'job', image: 'gate:1', shards: 3, suite, deadlineMs: 1500, template };
    return JSON.parse(JSON.stringify(jobManifest(request))).spec;
  }

  it('should replace only pods that were ended from outside, and go away without its submitter', () => {
    const spec = specWith();
    assert.deepEqual([spec.completionMode, spec.completions, spec.parallelism], ['Indexed', 3, 3]);
    assert.deepEqual(spec.podFailurePolicy.rules, [
      { action: 'FailIndex', onExitCodes: { containerName: 'shard', operator: 'NotIn', values: [137, 143] } },
    ]);
    assert.deepEqual([spec.template.spec.restartPolicy, spec.activeDeadlineSeconds], ['Never', 2]);
    assert.ok(spec.ttlSecondsAfterFinished > 0);
  });

  it('should keep Kubernetes from expanding variables in arguments', () => {
    const { args } = specWith(undefined, ['--grep=$(HOME)|a$$']).template.spec.containers[0];
    assert.deepEqual(args, ['pod', '3', '--', '--grep=$$(HOME)|a$$$$']);
  });

  it('should lay a template over its own fields', () => {
    const { metadata, spec } = specWith(`
      metadata: { labels: { team: storage, splitbrain/job: other } }
      spec:
        tolerations: [{ key: spot }]
        securityContext: { runAsUser: null }
        containers: [{ name: shard, env: [{ name: TZ, value: UTC }], resources: { limits: { cpu: 500m } } }]
    `).template;
    const [{ env, resources, image }] = spec.containers;
    assert.deepEqual([metadata.labels.team, metadata.labels['splitbrain/job']], ['storage', 'job']);
    assert.deepEqual(spec.tolerations, [{ key: 'spot' }]);
    assert.deepEqual([spec.securityContext.runAsNonRoot, 'runAsUser' in spec.securityContext], [true, false]);
    assert.deepEqual(
      env.map(({ name }) => name),
      ['HOME', 'SPLITBRAIN_MILLICORES', 'TZ'],
    );
    assert.deepEqual([resources, image], [{ limits: { cpu: '500m' } }, 'gate:1']);
  });

  for (const [yaml, message] of [
    ['spec: [', /cannot read .*pod\.yaml/],
    ['tolerations: []', /pod\.yaml: expected "metadata" and "spec"/],
    [
      'spec: { restartPolicy: OnFailure }',
      /spec\.restartPolicy: restarting a container could hide a failure/,
    ],
    ['spec: { containers: [{ name: main }] }', /spec\.containers\[0\]\.name: expected "shard"/],
    ['spec: { containers: [{ name: shard, command: ["true"] }] }', /command: splitbrain sets the command/],
  ] as const)
    it(`should refuse the template ${yaml}`, () =>
      assert.throws(() => specWith(yaml), { name: 'UsageError', message }));
});
