/** MQTT.js: devices with persistent sessions publish and subscribe with QoS 1. */
import { promisify } from 'node:util';
import mqtt from 'mqtt';
import { app, defineTarget, service } from 'splitbrain';
import { pubSub } from 'splitbrain/workloads';

const server = service({ command: 'node', ports: ['api'], args: ({ listen }) => ['server.js', listen.api] });

export default defineTarget({
  name: 'mqtt',
  system: app({
    uses: { server },
    async start({ id, server: { host, port } }) {
      const messages = [];
      const client = mqtt.connect({ host, port, clientId: id, clean: false });
      client.on('error', console.log).on('message', (_topic, text) => messages.push(Number(text)));
      await client.subscribeAsync('chat', { qos: 1 });
      // The client has accepted a message once that is in its outgoing store.
      const store = promisify((text, cbStorePut) => client.publish('chat', text, { qos: 1, cbStorePut }));
      return { publish: ({ value }) => store(`${value}`), received: () => messages };
    },
  }),
  // Aedes lets new messages overtake the backlog of a device that reconnects.
  workloads: [pubSub.with({ delivery: 'at-least-once', order: 'none' })],
});
