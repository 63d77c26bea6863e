/** The addresses that the barrier refuses without a look at any bytes, because it could not redirect them. */
import { type Destination, formatDestination } from '../destination.ts';
import type { Foreign } from '../foreign.ts';
import { OTHER_DATABASES } from '../recognize.ts';
import type { BarrierSettings } from './protocol.ts';

const DOCKER_ENDPOINT = /^237[56]$|(?:docker|podman|containerd)[\w.-]*\.sock$/;
/** No such socket exists. Its path explains the client's error on a machine without the barrier. */
const NO_DOCKER = 'unix:///splitbrain/keeps/this/program/from/docker.sock';

/** A client would otherwise get past the barrier by SSH, by a socket with any name, or, as Podman, without a server. */
export const WITHOUT_DOCKER = {
  DOCKER_HOST: NO_DOCKER,
  DOCKER_CONTEXT: undefined,
  DOCKER_TLS_VERIFY: undefined,
  CONTAINER_HOST: NO_DOCKER,
  CONTAINER_CONNECTION: undefined,
};

export function findClosed(
  to: Destination,
  { closesDocker, closesOtherDatabases }: Pick<BarrierSettings, 'closesDocker' | 'closesOtherDatabases'>,
): Foreign | undefined {
  if (closesDocker === true && DOCKER_ENDPOINT.test(to.endpoint)) return { cause: 'docker' };
  const title = closesOtherDatabases === true ? OTHER_DATABASES[to.endpoint] : undefined;
  return title === undefined ? undefined : { cause: 'other database', title, address: formatDestination(to) };
}
