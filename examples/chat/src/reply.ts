import type { ServerResponse } from 'node:http'

export function reply(response: ServerResponse, status: number, body: string = '', type: string = 'text/plain'): void {
  response.writeHead(status, { 'content-type': `${type}; charset=utf-8`, 'cache-control': 'no-store' }).end(body)
}
