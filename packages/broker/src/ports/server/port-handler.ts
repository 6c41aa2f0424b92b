/** Request handlers of the ports, which are open before the node serves. Until then it is live, but not ready. */

import { MillraceError } from '@millrace/record'
import type { NodeRequest, NodeResponse } from '../../base/support/node-http.ts'
import { SERVICE_PREFIX } from '../connect/connect-handler.ts'
import { sendJson } from '../http/http-error.ts'
import { isNavigation, sendErrorPage } from '../http/pages/error-page.ts'
import { splitUrl } from '../http/query.ts'
import { answerError } from '../http/records/event-stream.ts'
import { livezRoute } from '../http/routes/health.ts'
import { answerStreamError } from '../http/streams/stream-error.ts'
import { isStreamPath } from '../http/streams/stream-path.ts'
import { refuseCall } from './refused-call.ts'

export type PortHandler = (request: NodeRequest, response: NodeResponse) => void

/** A handler that can be replaced while its port is open. */
export class SwappableHandler {
  #current: PortHandler = answerNotReady('the node is starting')

  readonly handle: PortHandler = (request, response) => this.#current(request, response)

  notReady(reason: string): void {
    this.#current = answerNotReady(reason)
  }

  serve(handler: PortHandler): void {
    this.#current = handler
  }
}

/** Reload interval of the not-ready page, so that browsers open the console automatically once the node serves. */
const AGAIN_SECONDS = 2

function answerNotReady(reason: string): PortHandler {
  return (request, response) => {
    request.resume()
    const { path } = splitUrl(request.url ?? '/')
    if (path === '/livez') livezRoute(response)
    else if (path === '/readyz') sendJson(response, 503, { status: 'not ready', reasons: [reason] })
    else {
      const error = new MillraceError('NO_LEADER', `${reason}; try again`)
      if (path.startsWith(SERVICE_PREFIX)) refuseCall(response, error)
      else if (isNavigation(request)) sendErrorPage(response, error, {}, AGAIN_SECONDS)
      else if (isStreamPath(path)) answerStreamError(request, response, error)
      else answerError(request, response, error)
    }
  }
}
