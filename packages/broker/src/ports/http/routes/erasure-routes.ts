/** POST /v1/topics/{topic}/erase and GET /v1/topics/{topic}/erasure. */
import { ERASE_LIMIT_MS, type ErasureSteps, eraseInBatches, erasureStatus, LogService } from '@millrace/proto'
import { ERRORS, MillraceError, partlyDone } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { closedSignal } from '../../../base/support/node-http.ts'
import { retry } from '../../../base/support/retry.ts'
import { LEADER_BACKOFF } from '../../../core/cluster/not-leader.ts'
import { incompleteErasure } from '../../../features/erasure/erase.ts'
import { sendJson } from '../http-error.ts'
import { parameterBytes } from '../key-json.ts'
import { booleanParameter, keyParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const { erase, eraseKeys, listErasable, describeErasure } = LogService.method

export async function eraseRoute(route: RouteCall): Promise<void> {
  const { topic, query, response, call } = route
  const parameters = parseQuery(query, ['key', 'prefix', 'keyEncoding', 'now'])
  const { prefix, keyEncoding } = parameters
  const now = booleanParameter(parameters, 'now')
  if (prefix === undefined) {
    const key = keyParameter(parameters)
    const { found } = await call(erase, { topic, key: parameterBytes(parameters, 'key', key), now })
    return sendJson(response, 202, { topic, key, keyEncoding, found })
  }
  if (parameters.key !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'parameters key and prefix: give only one of them')
  const erased = await eraseAll(route, parameterBytes(parameters, 'prefix', prefix), now)
  sendJson(response, 202, { topic, prefix, keyEncoding, erased })
}

export async function describeErasureRoute({ topic, query, response, call }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['key', 'keyEncoding'])
  const key = parameterBytes(parameters, 'key', keyParameter(parameters))
  sendJson(response, 200, erasureStatus(await call(describeErasure, { topic, key })))
}

async function eraseAll(route: RouteCall, prefix: Uint8Array, now: boolean): Promise<number> {
  const { context, topic, response, call } = route
  const ended = AbortSignal.any([closedSignal(response), context.stopping])
  const steps: ErasureSteps = {
    list: cursor => step(ended, () => call(listErasable, { topic, prefix, cursor })),
    erase: batch => writingStep(ended, () => call(eraseKeys, { topic, ...batch })),
    partlyDone: (cause, advice) => partlyDone(toMillraceError(cause), advice),
  }
  return await eraseInBatches(steps, now)
}

/** Fails with the outcome `unknown` if any attempt may have taken effect, even if the last one was refused. */
async function writingStep<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  let mayHaveWritten = false
  const noteOutcome = (cause: unknown): never => {
    mayHaveWritten ||= toMillraceError(cause).outcome === 'unknown'
    throw cause
  }
  try {
    return await step(signal, () => attempt().catch(noteOutcome))
  } catch (cause) {
    throw mayHaveWritten && toMillraceError(cause).outcome === 'not_stored' ? incompleteErasure(cause) : cause
  }
}

/** Repeats a step after a leader change or a rate limit, also if it may have taken effect. */
function step<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + ERASE_LIMIT_MS
  const mayRetry = (error: unknown): boolean => {
    const { code, retryable } = toMillraceError(error)
    const mayPass = retryable && (ERRORS[code].otherNodeMayHelp || code === 'THROTTLED' || code === 'REPLICA_BEHIND')
    return mayPass && !signal.aborted && performance.now() < deadline
  }
  return retry(attempt, { ...LEADER_BACKOFF, signal, mayRetry })
}
