/** The worker thread of lifeline.ts: stops this process when the pipe to its parent closes. */

import { Socket } from 'node:net'
import { workerData } from 'node:worker_threads'
import { setTimeout } from '@millrace/record/real-timers'
import type { LifelineOptions } from './lifeline.ts'

const { fd, graceMs } = workerData as LifelineOptions

let ending = false

function endProcess(): void {
  if (ending) return
  ending = true
  process.kill(process.pid, 'SIGTERM')
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), graceMs)
}

// A pipe error, like an orderly close, means that the parent has exited.
new Socket({ fd, readable: true, writable: false })
  .on('end', endProcess)
  .on('close', endProcess)
  .on('error', endProcess)
  .resume()
