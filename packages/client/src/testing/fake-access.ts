/** Refusals by nodes that ask who calls, as brokers with `auth.enabled` send them. */
import type { Interceptor } from '@connectrpc/connect'
import type { MillraceError } from '@millrace/record'
import { wireError } from './wire-errors.ts'

export interface CheckedCall {
  readonly node: number
  /** As in `LogService.Read`. */
  readonly method: string
  readonly authorization: string | null
}

export type AccessCheck = (call: CheckedCall) => MillraceError | undefined

/** Checks each call, and again whatever a stream sends: rights may be gone meanwhile. */
export function checkingAccess(node: number, check: AccessCheck): Interceptor {
  return next => async request => {
    const { parent, name } = request.method
    const call = { node, method: `${parent.name}.${name}`, authorization: request.header.get('authorization') }
    const refuse = (): void => {
      const refusal = check(call)
      if (refusal !== undefined) throw wireError(refusal)
    }
    refuse()
    // As in brokers, a batch that was taken is always answered.
    if (request.stream && call.method === 'LogService.AppendStream')
      return await next({ ...request, message: checkingEach(request.message, refuse) })
    const response = await next(request)
    return response.stream ? { ...response, message: checkingEach(response.message, refuse) } : response
  }
}

async function* checkingEach<T>(messages: AsyncIterable<T>, refuse: () => void): AsyncGenerator<T> {
  for await (const message of messages) {
    refuse()
    yield message
  }
}
