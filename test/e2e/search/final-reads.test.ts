/** A workload that reads each node needs the nodes that serve clients, and no others. */
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const command = 'test ./target.ts --runtime sim --nemesis none --time-limit 1s --seed 1';

describe('final reads of a system with roles', () => {
  shareCommandProcess();
  testCases('set-with-roles', {
    'should pass without a read on a role that serves no clients': { command, exit: 0, says: /PASS/ },
    'should not pass without a read on a role that serves clients in the variant': {
      command: `${command} --variant both`,
      edits: [
        [
          'target.ts',
          'workloads:',
          `variants: { both: { system: service({ roles: {
        relay: { ...role, clients: true }, device: { ...role, clients: true } } }) } }, workloads:`,
        ],
      ],
      exit: 2,
      says: /variant both: .*No final read succeeded on relay/,
    },
  });
});
