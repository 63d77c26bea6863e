/** The client of an application with a `start` function. It hands each operation to the function in its instance. */
import type { Json } from '../../base/json.ts';
import { Refusal } from '../../node/program.ts';
import type { Call, Operations } from '../clients/client.ts';
import { CONTROL, CONTROL_PORT, type Outcome, type Request } from './instance-protocol.ts';

/** @param detached the names of the operations that the instance runs in the background */
export function forwardToInstance(names: readonly string[], detached: readonly string[]): Operations {
  const forward =
    (f: string) =>
    async ({ post, key, value }: Call): Promise<Json | undefined> => {
      const request: Request = { f, key, value, isDetached: detached.includes(f) };
      const outcome = await post<Outcome>(CONTROL_PORT, CONTROL.perform, request);
      if (outcome.type === 'ok') return outcome.value;
      throw new { refused: Refusal, error: Error, bug: TypeError }[outcome.type](outcome.message);
    };
  return Object.fromEntries(names.map((f) => [f, forward(f)]));
}
