/**
 * Tells the user when a command loses and regains its connection. Short outages, such as an election, are not reported.
 */

import type { ClientStatus } from '@millrace/client'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { Observable } from 'rxjs'

const REPORT_AFTER_MS = 2000

/** Prints connection problems until it is disposed of. */
export function noteConnectionProblems(
  status$: Observable<ClientStatus>,
  note: (line: string) => void,
  afterMs: number = REPORT_AFTER_MS,
): Disposable {
  let timer: NodeJS.Timeout | undefined
  let noted = false
  const settle = (): void => {
    clearTimeout(timer)
    timer = undefined
    if (noted) note('millrace: connected again')
    noted = false
  }
  const subscription = status$.subscribe(status => {
    if (status.state === 'connected') settle()
    if (status.state !== 'reconnecting' || timer !== undefined || noted) return
    timer = setTimeout(() => {
      timer = undefined
      noted = true
      note(`millrace: waiting for the cluster (${status.what}: ${status.reason})`)
    }, afterMs)
  })
  return {
    [Symbol.dispose]() {
      subscription.unsubscribe()
      clearTimeout(timer)
    },
  }
}
