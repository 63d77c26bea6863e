/** A service that restarts with events in its outbox. */
import assert from 'node:assert/strict';
import { Choreography } from '../../../../targets/saga/choreography.ts';
import { Ledger } from '../../../../targets/saga/ledger.ts';
import { SagaLog } from '../../../../targets/saga/saga-log.ts';
import { Service } from '../../../../targets/saga/service.ts';
import { CrashingDisk } from '../../../support/targets/crashing-disk.ts';

const LIFE = { isAlive: () => true, after: (_ms, run) => void setImmediate(run) };
const steps = ['hotels', 'flights', 'cars'].map((at) => ({ step: at, at, item: 'miles', add: 0 }));
const HEADER = { saga: 'trip', origin: 'n3', number: 0, horizon: { below: 0, except: [] }, clock: 1 };

describe('a choreography after a restart', () => {
  it('should send the successor of an event for itself once, when it is on disk', async () => {
    const disk = new CrashingDisk().forLife(LIFE);
    const context = {
      id: 'n2',
      disk,
      options: {},
      log: { info: () => undefined },
      failPoint: () => undefined,
    };
    const ledger = new Ledger(context);
    await ledger.recover();
    ledger.record({ send: { ...HEADER, f: 'next', name: 'next/1/n3/0', steps, at: 1 } });
    await ledger.durable();
    // The node's own assertion would stop an early event before this test sees it.
    const isStored = ledger.isStored.bind(ledger);
    ledger.isStored = () => true;
    const sent = [];
    const calls = { ask: (to, event) => void sent.push([to, event.name, isStored(event)]) };
    const service = new Service(context, ledger);
    new Choreography({ context, ledger, service, log: new SagaLog(context), calls }).resume();
    await ledger.durable();
    assert.deepEqual(sent, [['n4', 'next/2/n3/0', true]]);
  });
});
