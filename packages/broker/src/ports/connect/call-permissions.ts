/** Permission checks for Connect calls: on each request, each incoming stream message, and each streamed response. */
import { create, type DescMethod, type Message } from '@bufbuild/protobuf'
import { type ContextKey, createContextKey, type HandlerContext, type Interceptor } from '@connectrpc/connect'
import { GroupService, Permission, StreamService } from '@millrace/proto'
import type { CallAccess } from '../../access/call-access.ts'
import { countCarriedRecords } from '../../access/named-topics.ts'
import { checksEachWrite, needOf, needToBegin, showsState } from '../../access/needs.ts'
import { toConnectError } from '../../base/support/connect-error.ts'
import { within } from '../../base/support/timing.ts'
import { CALLS } from '../../calls/call-table.ts'
import { checkRequest, sizeOf } from '../../calls/check-request.ts'

/**
 * Streaming methods that need heartbeats while throttled, because their clients abandon a silent node. A consumer group
 * member would then lose the records that it is processing.
 */
const NEED_HEARTBEATS: ReadonlySet<DescMethod> = new Set([GroupService.method.consume, StreamService.method.readStream])
/** Heartbeat interval while a stream is being throttled. */
const HEARTBEAT_MS = 1_000

/** Context key of the caller's access, which is set for every call. */
export const CALL_ACCESS: ContextKey<CallAccess | undefined> = createContextKey<CallAccess | undefined>(undefined)

/** @throws Error for a call that did not come through the client port */
export function accessOf({ values }: Pick<HandlerContext, 'values'>): CallAccess {
  const access = values.get(CALL_ACCESS)
  if (access === undefined) throw new Error('a call came without its access')
  return access
}

/**
 * Authenticates the caller before connect-es reads the body.
 * @throws ConnectError with the errors of `CallAccess.require`
 */
export function checkCaller(call: HandlerContext): void {
  try {
    const access = accessOf(call)
    const { needForState } = access
    access.require(
      needForState !== Permission.KNOWN && showsState(call.method) ? needForState : needToBegin(call.method),
    )
  } catch (error) {
    throw toConnectError(error)
  }
}

/** Interceptor that authorises streaming methods and Append. The call table authorises all other methods. */
export const checkPermissions: Interceptor = next => async request => {
  const { method } = request
  if (method.methodKind === 'unary' && CALLS.has(method)) return next(request)
  const access = accessOf({ values: request.contextValues })
  if (request.stream) {
    const response = await next({ ...request, message: checkedMessages(access, method, request.message) })
    if (!response.stream) return response
    const size = (answer: Message) => sizeOf(access, method, answer)
    return { ...response, message: whileAllowed(access, method, response.message, size, create(method.output)) }
  }
  checkRequest(access, method, request.message)
  access.countRequest()
  return next(request)
}

async function* checkedMessages<T extends Message>(
  access: CallAccess,
  method: DescMethod,
  messages: AsyncIterable<T>,
): AsyncGenerator<T> {
  for await (const message of messages) {
    checkRequest(access, method, message)
    countCarriedRecords(access, message)
    yield message
  }
}

/**
 * Ends a response stream when its caller loses permission, and throttles it to the caller's rate limits.
 *
 * @param empty an empty response, used as a heartbeat
 * @throws MillraceError THROTTLED and the errors of `CallAccess.require`
 */
export function whileAllowed<T>(
  access: CallAccess,
  method: DescMethod,
  answers: AsyncIterable<T>,
  size: (answer: T) => number,
  empty: T,
): AsyncIterable<T> {
  // Do not recheck permissions for each response if authentication is off, or the method authorises each write itself.
  if (access.caller.type === 'anyone' || checksEachWrite(method)) return answers
  const needsHeartbeats = NEED_HEARTBEATS.has(method) && access.isLimited
  return checkedAnswers(access, answers, size, needsHeartbeats ? empty : undefined)
}

async function* checkedAnswers<T>(
  access: CallAccess,
  answers: AsyncIterable<T>,
  size: (answer: T) => number,
  heartbeat: T | undefined,
): AsyncGenerator<T> {
  using _read = access.openRead()
  for await (const answer of answers) {
    access.recheck()
    yield answer
    const paced = access.pace(size(answer))
    if (heartbeat !== undefined) {
      const ended = Promise.allSettled([paced])
      while (!(await within(HEARTBEAT_MS, ended))) yield heartbeat
    }
    await paced
  }
}

/** Audits a response stream at its first message, since the caller may leave with the data before the stream ends. */
export async function* auditedAnswers<T>(
  access: CallAccess,
  method: DescMethod,
  answers: AsyncGenerator<T>,
): AsyncGenerator<T> {
  try {
    const first = await access.audited(needOf(method), `${method.parent.name}/${method.name}`, {}, () => answers.next())
    if (first.done === true) return
    yield first.value
    yield* answers
  } finally {
    await answers.return(undefined)
  }
}
