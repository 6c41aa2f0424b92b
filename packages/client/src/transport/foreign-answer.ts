/** Explains responses from servers that are not Millrace nodes, or are too old for a call. */
import { Code, ConnectError } from '@connectrpc/connect'
import { isFromBroker } from './rpc-error.ts'

/** Adds advice to a call's error if the server at `url` does not implement the method. */
export function withAdvice(url: string, reason: unknown): unknown {
  const error = ConnectError.from(reason)
  if (error.code !== Code.Unimplemented || isFromBroker(error)) return reason
  const { pathname, origin } = new URL(url)
  const advice =
    pathname === '/'
      ? 'the server is not a Millrace node, or is too old'
      : `the URL of a node has no path, so try ${origin}`
  return new ConnectError(`${url} does not implement this call: ${advice}`, error.code, undefined, undefined, error)
}
