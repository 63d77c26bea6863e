import assert from 'node:assert/strict';
import { findClientUid } from '../../../../../harness/tasks/serve/client-user.ts';

const HEADER =
  '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n';
const SERVER = '0100007F:1F90';
const CLIENT = '0100007F:C350';
const CONNECTION = {
  localAddress: '127.0.0.1',
  localPort: 8080,
  remoteAddress: '127.0.0.1',
  remotePort: 50_000,
};

function createTable(...sockets: { local: string; remote: string; uid: number; inode?: number }[]): string {
  const lines = sockets.map(
    ({ local, remote, uid, inode = 4711 }, index) =>
      `   ${index}: ${local} ${remote} 01 00000000:00000000 00:00000000 00000000  ${uid}        0 ${inode} 1\n`,
  );
  return HEADER + lines.join('');
}

describe('findClientUid', () => {
  const serverSocket = { local: SERVER, remote: CLIENT, uid: 1000 };
  const clientSocket = { local: CLIENT, remote: SERVER, uid: 1001 };

  it("should return the owner of the client's socket, not of the server's", () => {
    assert.equal(findClientUid(createTable(serverSocket, clientSocket), CONNECTION), 1001);
    assert.equal(findClientUid(createTable(serverSocket), CONNECTION), undefined);
  });

  it('should tell apart clients that use the same port on different addresses', () => {
    const table = createTable(clientSocket, { local: '0200007F:C350', remote: SERVER, uid: 1002 });
    assert.equal(findClientUid(table, CONNECTION), 1001);
    assert.equal(findClientUid(table, { ...CONNECTION, remoteAddress: '127.0.0.2' }), 1002);
  });

  it("should not take a closed socket for root's", () => {
    assert.equal(findClientUid(createTable({ ...clientSocket, uid: 0 }), CONNECTION), 0);
    assert.equal(findClientUid(createTable({ ...clientSocket, uid: 0, inode: 0 }), CONNECTION), undefined);
  });

  for (const [address, listed] of [
    ['::1', '00000000000000000000000001000000'],
    ['127.0.0.1', '0000000000000000FFFF00000100007F'],
  ]) {
    it(`should find an IPv6 socket that is connected to ${address}`, () => {
      const table = createTable({ local: `${listed}:C350`, remote: `${listed}:1F90`, uid: 1001 });
      assert.equal(
        findClientUid(table, { ...CONNECTION, localAddress: address, remoteAddress: address }),
        1001,
      );
    });
  }
});
