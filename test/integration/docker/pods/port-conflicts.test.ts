/** Ports that turn out to be taken only when Docker publishes them, as on another machine or after a race. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { choosePort, listenOnLoopback } from '../../../../harness/cluster/ports.ts';
import { podsRuntime } from '../../../../harness/external/pods/runtime.ts';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { LOCAL } from '../../../../harness/platform/docker/reach.ts';
import { Chatters, chatterImage } from '../../../fixtures/external/chatter.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { requireDocker, requireOwnEngine } from '../engine.ts';
import { ChangedEngine } from '../other-engines.ts';

/** Rewords real conflicts as Docker 28 does, which adds the address and the port of the container. */
function engineLikeDocker28(innerPort: number) {
  const reword = (error) => {
    const host = /(\S+:\d+): bind: address already in use/.exec(error.json.message)?.[1];
    if (host !== undefined)
      error.json.message = `failed to bind host port for ${host}:10.213.0.11:${innerPort}/tcp: address already in use`;
    throw error;
  };
  return new ChangedEngine(findEngine().address, (docker) => ({
    getContainer(id) {
      const container = docker.getContainer(id);
      const start = container.start.bind(container);
      return Object.assign(container, { start: () => start().catch(reword) });
    },
  }));
}

describe('a pod that advertises its port', () => {
  let image, port, owner;
  before(requireDocker);
  before(requireOwnEngine);
  before(async function () {
    requirePrograms(this, 'gcc');
    image = await chatterImage();
  });
  beforeEach(async () => {
    port = await choosePort();
    owner = createServer();
  });
  afterEach(() => owner.close());

  function createPods(engine, pickPort) {
    const hostPorts = [
      { outer: port, inner: port, pod: 'a', isAdvertised: true, isNeeded: true, place: 'here' },
    ];
    const pod = {
      id: 'a',
      image,
      ports: new Map([['client', port]]),
      hostPorts,
      container: () => ({ args: [`${port}`] }),
    };
    return new Chatters(podsRuntime({ pods: [pod] }, {}, { engine, published: { ...LOCAL, pickPort } }), [
      'a',
    ]);
  }

  for (const [name, createEngine] of [
    ['this engine', () => findEngine()],
    ['Docker 28', () => engineLikeDocker28(port)],
  ]) {
    it(`should try again if ${name} finds the randomly picked port taken`, async () => {
      const picks = [await listenOnLoopback(owner)];
      await using pods = createPods(createEngine(), async () => picks.pop() ?? choosePort());
      await pods.cluster.start();
      assert.deepEqual([picks, await pods.cluster.awaitReady()], [[], undefined]);
    });

    it(`should blame the advertised port if ${name} finds it taken`, async () => {
      // The pod picks its ports after it has seen that the advertised one is free.
      await using pods = createPods(createEngine(), async () => {
        await once(owner.listen(port, '127.0.0.1'), 'listening');
        return choosePort();
      });
      await assert.rejects(pods.cluster.start(), new RegExp(`here: a seems to advertise port ${port} `));
    });
  }
});
