import { reservePort, type ReservedPort } from '../../../harness/cluster/ports.ts';

/** Call it in a `describe`. It gives ports that no parallel test can get until the current test has ended. */
export function portsOfTests(): () => Promise<number> {
  const held: ReservedPort[] = [];
  afterEach(() => {
    for (const reserved of held.splice(0)) reserved.release();
  });
  return async () => {
    const reserved = await reservePort();
    held.push(reserved);
    return reserved.port;
  };
}
