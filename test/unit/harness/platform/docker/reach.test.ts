/** Reads the port of the host from the messages that engines give for a conflict. */
import assert from 'node:assert/strict';
import { EngineError } from '../../../../../harness/platform/docker/engine.ts';
import { findConflictingPort } from '../../../../../harness/platform/docker/reach.ts';

const ENDPOINT = 'driver failed programming external connectivity on endpoint pod-n1 (77cf82e5): ';
const refuse = (reason: string) => new EngineError(`Docker refused to start n1: ${reason}`, reason, 500);

describe('a conflict of ports', () => {
  for (const reason of [
    `${ENDPOINT}Bind for 0.0.0.0:20001 failed: port is already allocated`,
    `${ENDPOINT}Bind for :::20001 failed: port is already allocated`,
    `${ENDPOINT}Error starting userland proxy: listen tcp4 127.0.0.1:20001: bind: address already in use`,
    `${ENDPOINT}failed to bind host port for 127.0.0.1:20001:10.213.0.11:9092/tcp: address already in use`,
    `${ENDPOINT}failed to bind host port [::1]:20001/tcp: address already in use`,
    'ports are not available: exposing port TCP 0.0.0.0:20001 -> 127.0.0.1:0: listen tcp 0.0.0.0:20001: bind',
    'cannot listen on the TCP port: listen tcp4 :20001: bind: address already in use',
    "pasta failed with exit code 1:\nFailed to bind port 20001 (Address already in use) for option '-t 20001:9092'",
  ])
    it(`should be at the host's port in "${reason.replace(ENDPOINT, '')}"`, () => {
      assert.equal(findConflictingPort(refuse(reason)), 20_001);
    });

  it('should not be seen in another error that names a port', () => {
    const reason = `${ENDPOINT}listen tcp4 10.0.0.1:20001: bind: cannot assign requested address`;
    assert.equal(findConflictingPort(refuse(reason)), undefined);
  });
});
