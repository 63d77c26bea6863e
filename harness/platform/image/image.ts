/**
 * The base image of all nodes. It is built once for each recipe, Node version and architecture, and found again by a
 * tag that is a hash of those. The node's own program is not part of it, so a change to a target does not build an
 * image.
 *
 * The tag is set last, on an image that was tested in a container: a build that died half-way leaves no tag, and cannot
 * be taken for a complete image.
 */
import { HarnessError, messageOf } from '../../base/errors.ts';
import { type BuildWatch, hashOf, withBuildLock, withProgress } from './build.ts';
import { type DockerEngine, ifMissing } from '../docker/engine.ts';
import { runOnce } from '../docker/exec.ts';
import { FAKETIME_TRIAL } from './faketime.ts';
import { labelsFor } from '../docker/labels.ts';
import { RECIPES, type Recipe } from './recipes.ts';
import { RESTORE, createFilterRules } from '../docker/rules.ts';

const REPOSITORY = 'splitbrain-node';

export interface ImageOptions extends BuildWatch {
  /** Ways to build the image, in order of preference; default: all. */
  readonly recipes?: readonly Recipe[];
}

/** The base image's name on this engine, whether it exists or not: `splitbrain-node:<hash>`. */
export async function imageName(engine: DockerEngine, recipes = RECIPES): Promise<string> {
  const { architecture } = await engine.version();
  return `${REPOSITORY}:${hashOf([process.version, architecture, ...recipes.map((recipe) => recipe.text)])}`;
}

export async function hasImage(engine: DockerEngine, name: string): Promise<boolean> {
  const image = engine.ask(`look for image ${name}`, (docker) => docker.getImage(name).inspect());
  return (await image.catch(ifMissing)) !== undefined;
}

/** Returns the image's name, and builds it if necessary. Rejects with a HarnessError that names every attempt. */
export async function ensureImage(engine: DockerEngine, options: ImageOptions): Promise<string> {
  const recipes = options.recipes ?? RECIPES;
  const name = await imageName(engine, recipes);
  if (await hasImage(engine, name)) return name;
  await withBuildLock(name, 'the base image', options, async () => {
    if (!(await hasImage(engine, name))) await build(engine, name, recipes, options);
  });
  return name;
}

async function build(
  engine: DockerEngine,
  name: string,
  recipes: readonly Recipe[],
  options: ImageOptions,
): Promise<void> {
  const { architecture } = await engine.version();
  const tried: string[] = [];
  for (const recipe of recipes) {
    const obstacle = recipe.obstacle(architecture);
    try {
      if (obstacle === undefined) {
        await buildWith(recipe, engine, name, options);
        return;
      }
      tried.push(`${recipe.how}: ${obstacle}`);
    } catch (error) {
      if (options.signal.aborted) throw new HarnessError('The build of the base image was stopped.');
      options.progress(`could not build the base image ${recipe.how}`);
      tried.push(`${recipe.how}: ${messageOf(error)}`);
    }
  }
  throw new HarnessError(
    `Cannot build the base image ${name}:\n${tried.map((line) => `  - ${line}`).join('\n')}\n` +
      '`splitbrain doctor --fix` installs what is missing on Debian; --runtime process needs no image.',
  );
}

async function buildWith(
  recipe: Recipe,
  engine: DockerEngine,
  name: string,
  options: ImageOptions,
): Promise<void> {
  options.progress(`building the base image ${recipe.how} (once, about half a minute)`);
  const hash = name.slice(REPOSITORY.length + 1);
  const candidate = { repository: REPOSITORY, tag: `${hash}-unverified` };
  const duration = await withProgress('building the base image', options, async () => {
    await recipe.build({ engine, hash, signal: options.signal, ...candidate });
    await verifyAndTag(engine, `${candidate.repository}:${candidate.tag}`, hash);
  });
  options.progress(`base image ${name} built in ${duration}`);
}

/** Commands that nodes will need: Node itself, packet filter rules, and a fake clock. */
const TRIAL = ['node --version', `printf %s "$RULES" | ${RESTORE}`, FAKETIME_TRIAL].join(' && ');

async function verifyAndTag(engine: DockerEngine, candidate: string, hash: string): Promise<void> {
  try {
    const rules = createFilterRules('probe', [], new Map(), true);
    const { exitCode, output } = await runOnce(engine, {
      image: candidate,
      command: ['sh', '-c', TRIAL],
      environment: { RULES: rules },
      network: 'none',
      labels: labelsFor('image'),
    });
    if (exitCode !== 0)
      throw new HarnessError(`the new image does not work (exit code ${exitCode}): ${output.trim()}`);
    await engine.ask(`tag image ${hash}`, (docker) =>
      docker.getImage(candidate).tag({ repo: REPOSITORY, tag: hash }),
    );
  } finally {
    await engine.ask(`untag image ${candidate}`, (docker) => docker.getImage(candidate).remove());
  }
}
