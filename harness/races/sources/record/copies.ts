/** Turns a recorded request into a function like those in a target's `requests`, which sends the same bytes again. */
import { INSTANCE_PORT } from '../../../external/app/instance-protocol.ts';
import type { RaceRequest } from '../../../external/app/requests.ts';
import { Refusal } from '../../../node/program.ts';
import { findGraphqlError, findGraphqlOperation } from './contents.ts';
import type { Exchange } from './exchange.ts';

/** An error of GraphQL comes with the status 200, so the function throws a `Refusal` to mark it as one. */
export function toRaceRequest({ request, resend }: Pick<Exchange, 'request' | 'resend'>): RaceRequest {
  const isGraphql = findGraphqlOperation(request) !== undefined;
  return async (instance) => {
    const response = await (resend?.() ?? instance.request(INSTANCE_PORT, request.path, request));
    const error = isGraphql ? findGraphqlError(response) : undefined;
    if (error !== undefined) throw new Refusal(error);
    return response;
  };
}
