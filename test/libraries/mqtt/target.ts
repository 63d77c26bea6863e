/** MQTT.js: devices with persistent sessions publish and subscribe with QoS 1. */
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
      return {
        publish: ({ value }) => void client.publish('chat', `${value}`, { qos: 1 }),
        received: () => messages,
      };
    },
  }),
  workloads: [pubSub],
});
