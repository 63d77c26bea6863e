/** The add-ons here only have the shapes of Prisma's engine and of libpq, which need a download or a compiler. */
import assert from 'node:assert/strict';
import { duringVisit } from '../../../../../harness/external/visit.ts';
import { guardHooks } from '../../../../../harness/project/barrier/hooks.ts';
import { watchAddOn } from '../../../../../harness/project/barrier/native-drivers.ts';

const OWN = 'postgres://127.0.0.1:20001/shop';
const THEIRS = 'postgres://127.0.0.1:5432/shop';

describe('a native driver in a function of a target', () => {
  const state = {};
  const inHook = (work) => duringVisit({ access: { state }, harmless: 0 }, work);
  let addOn, release;
  beforeEach(() => {
    addOn = {
      QueryEngine: class {
        query() {
          return 'sent';
        }
      },
      PQ: class {
        $connect(_, done) {
          done();
        }
      },
    };
    watchAddOn(addOn);
    const refuse = ({ address }) => new Error(`refused: ${address}`);
    release = guardHooks(state, { listOwnAddresses: () => ['127.0.0.1:20001'], refuse });
  });
  afterEach(() => release());

  const createEngine = (url, provider = 'postgresql', adapter = undefined) =>
    new addOn.QueryEngine({ datamodel: `provider = "${provider}"`, env: { DB_URL: url } }, () => {}, adapter);

  it("should be refused if it was made earlier with another address than the cluster's", async () => {
    const engine = createEngine(THEIRS);
    await assert.rejects(() => inHook(() => engine.query()), /refused: .*Prisma's engine/);
    assert.equal(engine.query(), 'sent');
  });

  it("should work with the cluster's address, with SQLite, and with a driver in JavaScript", () => {
    for (const engine of [createEngine(OWN), createEngine('', 'sqlite'), createEngine(THEIRS, 'mysql', {})])
      assert.equal(
        inHook(() => engine.query()),
        'sent',
      );
  });

  it('should get the refusal of its connection in its callback', async () => {
    const connect = (text) => new Promise((resolve) => inHook(() => new addOn.PQ().$connect(text, resolve)));
    assert.match(String(await connect("host='localhost' port='5432'")), /refused: .*pg-native/);
    assert.equal(await connect("host='localhost' port='20001'"), undefined);
  });
});
