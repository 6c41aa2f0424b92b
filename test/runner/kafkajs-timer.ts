/**
 * Corrects a defect of kafkajs 2.2.4. After each response, its request queue sets a timer for the end of a throttling, also
 * when there is none. The delay is then negative, so Node prints a warning, and each open connection wakes every millisecond.
 */
import { createRequire } from 'node:module'

interface RequestQueue {
  readonly pending: readonly unknown[]
  scheduleCheckPendingRequests(): void
}

const { prototype }: { prototype: RequestQueue } = createRequire(import.meta.url)('kafkajs/src/network/requestQueue')
const { scheduleCheckPendingRequests } = prototype

prototype.scheduleCheckPendingRequests = function (this: RequestQueue): void {
  if (this.pending.length > 0) scheduleCheckPendingRequests.call(this)
}
