/**
 * Starts a `testcontainer` of the image in its argument, and prints the socket that testcontainers has used. It is a
 * process of its own, because testcontainers looks for its engine only once.
 */
import { GenericContainer, Wait, getContainerRuntimeClient } from 'testcontainers';
import { startTestcontainer } from '../../../harness/external/app/start-testcontainer.ts';
import { findEndpoint } from '../../../harness/platform/docker/address.ts';
import { labelsFor } from '../../../harness/platform/docker/labels.ts';

const create = () =>
  new GenericContainer(process.argv[2])
    .withCommand(['node', '-e', "net.createServer().listen(80, () => console.log('open'))"])
    .withExposedPorts(80)
    .withWaitStrategy(Wait.forAll([Wait.forLogMessage('open'), Wait.forListeningPorts()]));
const started = await startTestcontainer({ create }, findEndpoint(), labelsFor('ssh-test'), 'uses.db');
await started.stop();
const { socketPath } = (await getContainerRuntimeClient()).container.dockerode.modem;
process.stdout.write(JSON.stringify({ socketPath, DOCKER_HOST: process.env.DOCKER_HOST }));
