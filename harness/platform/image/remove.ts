/**
 * Finds and removes the images that splitbrain has built. A label does not prove that, because every image inherits the
 * labels of its base. So an image counts only by a tag of ours, or by a label if it has no tag at all. Nothing is
 * forced: an image stays if it has another tag too, or if a container uses it.
 */
import { messageOf } from '../../base/errors.ts';
import { type DockerEngine, EngineError, isRefusal } from '../docker/engine.ts';
import { LABEL } from '../docker/labels.ts';

/** Podman puts `localhost/`, or the default registry and `library/`, before the names of local images. */
const OWN_TAG = /^(localhost\/|[\w.]+\/library\/)?splitbrain-(node|debian|build):[0-9a-f]{12}(-unverified)?$/;

export interface BuiltImage {
  /** Its tag, or its id if it has none. */
  readonly name: string;
  /** Includes the layers that it shares with other images. */
  readonly bytes: number;
}

/** The newest first, so that an image comes before its base. */
export async function builtImages(engine: DockerEngine): Promise<BuiltImage[]> {
  const images = await engine.ask('list images', (docker) => docker.listImages());
  return images
    .sort((a, b) => b.Created - a.Created)
    .flatMap(({ Id, RepoTags, Labels, Size: bytes }) => {
      const tags = (RepoTags ?? []).filter((tag) => tag !== '<none>:<none>');
      const isUntaggedBuild = tags.length === 0 && LABEL.built in Object(Labels);
      const names = isUntaggedBuild ? [Id] : tags.filter((tag) => OWN_TAG.test(tag));
      return names.map((name) => ({ name, bytes }));
    });
}

/** Returns why the image stays, or undefined if it is gone. */
export async function removeImage(engine: DockerEngine, { name }: BuiltImage): Promise<string | undefined> {
  try {
    await engine.ask(`remove image ${name}`, (docker) => docker.getImage(name).remove());
    return undefined;
  } catch (error) {
    if (isRefusal(error, 404)) return undefined;
    return error instanceof EngineError ? error.reason : messageOf(error);
  }
}
