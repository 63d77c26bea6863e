/** The node program. A node's name decides its role. Broken variants replace one of the parts. */
import { always } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeProgram, NodeStatus, RunningNode } from '../../harness/node/program.ts';
import { Calls } from '../lib/calls.ts';
import { malformed, optionalNumberOf } from '../lib/requests.ts';
import { PIECE_BYTES_MAX, withinLimits } from '../lib/sizes.ts';
import { Entries, type Limits } from './entries.ts';
import type { Joined, ServerRequest } from './messages.ts';
import { STORE } from './placement.ts';
import { parseKey, parseUpdate } from './requests.ts';
import { CacheServer } from './server.ts';
import { Store } from './store.ts';

const CORRECT = { Store, Entries, Server: CacheServer };

type Parts = typeof CORRECT;

export function cacheProgram(replaced: Partial<Parts> = {}): NodeProgram {
  const parts = { ...CORRECT, ...replaced };
  return {
    start: (context) => (context.id === STORE ? startStore(context, parts) : startServer(context, parts)),
  };
}

async function startStore(context: NodeContext, parts: Parts): Promise<RunningNode> {
  const store = new parts.Store(context);
  await store.recover();
  context.log.info('limits', context.options);
  const assertDurable = <Answer>(answer: Promise<Answer>): Promise<Answer> => {
    const isOnDisk = store.mark();
    void answer.then(() => always(isOnDisk(), 'the store answers only with what is durable'));
    return answer;
  };
  new Calls(context, (server, request) => assertDurable(store.serve(server, request as ServerRequest)));
  context.clients.serve(
    withinLimits({
      read: (body) => assertDurable(store.read(parseKey(body))),
      write(body) {
        if ('ttlMs' in body)
          throw malformed('ttlMs', "is only for cached values: send writes to the key's cache server");
        return assertDurable(store.write(parseUpdate(body)));
      },
      delete: (body) => assertDurable(store.write({ name: parseKey(body) })),
      members: (body) => assertDurable(store.changeMembers(body)),
    }),
  );
  return { status: () => store.status() };
}

/** Returns at once, without waiting for the store. Requests are refused until the store has granted a session. */
function startServer(context: NodeContext, parts: Parts): RunningNode {
  const calls = new Calls(context, () => undefined);
  let contents = (): NodeStatus => ({ keys: 0, bytes: 0 });
  const serve = async (): Promise<void> => {
    const { session, members } = (await calls.ask(STORE, { f: 'join' })) as Joined;
    const entries = new parts.Entries(() => context.clock.monotonic(), session, context.options as Limits);
    const server = new parts.Server({ context, calls, session, members, entries });
    contents = () => ({ keys: entries.size, bytes: entries.bytes, heard: server.heard });
    context.clients.serve({
      ...withinLimits({
        get: (body) => server.get(body),
        write: (body) => server.write(parseUpdate(body), optionalNumberOf(body, 'ttlMs')),
        delete: (body) => server.write({ name: parseKey(body) }, optionalNumberOf(body, 'ttlMs')),
      }),
      // A row is larger than a value may be, so `fill` has a higher limit. `parseRow` limits the value inside the row.
      ...withinLimits({ fill: (body) => server.fill(body) }, PIECE_BYTES_MAX),
    });
    await server.listen();
  };
  void serve();
  return { status: () => ({ role: 'cache', ...contents() }) };
}
