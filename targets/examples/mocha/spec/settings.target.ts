// One process that uses the module.
import { app, defineTarget } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';
import { openSettings } from '../src/settings.ts';

export default defineTarget({
  name: 'settings',
  system: app({
    instances: 1,
    // `start` runs each time the process starts. The directory `data` survives kills.
    start({ data }) {
      const settings = openSettings(`${data}/settings.json`);
      return {
        read: ({ key }) => settings.get(key),
        write: ({ key, value }) => settings.set(key, value),
      };
    },
  }),
  workloads: [readWrite],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['kill', 'pause'] }],
});
