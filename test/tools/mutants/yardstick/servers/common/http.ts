/** The interface for clients: `POST /command` with a command as JSON, and `GET /status`. */
import { type ServerResponse, createServer } from 'node:http';
import { CLIENT_ADDRESS } from './cluster.ts';
import type { Command, Result } from './registers.ts';

export interface Reply<Output = Result> {
  succeed(result: Output): void;
  /** Status 421: the command has no effect, now or later. */
  refuse(reason: string): void;
  /** Status 503: the command may still take effect. */
  giveUp(reason: string): void;
}

function respond(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

export function serveClients<Input = Command, Output = Result>(
  handle: (command: Input, reply: Reply<Output>) => void,
  getStatus: () => object,
): void {
  createServer((request, response) => {
    if (request.method === 'GET') return respond(response, 200, getStatus());
    let body = '';
    request.setEncoding('utf8');
    request.on('data', (text: string) => (body += text));
    request.on('end', () =>
      handle(JSON.parse(body) as Input, {
        succeed: (result) => respond(response, 200, { result }),
        refuse: (error) => respond(response, 421, { error }),
        giveUp: (error) => respond(response, 503, { error }),
      }),
    );
  }).listen(CLIENT_ADDRESS);
}
