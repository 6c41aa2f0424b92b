/**
 * Replaces the timers and clocks of this process by ones that run as fast as the process can follow. Time stands still while the
 * process waits for a processor or a disk, so a busy machine changes how long a test takes, and not what happens in it.
 *
 * Must be imported before any product code, which saves the timers when it is loaded.
 */
import { subscribe } from 'node:diagnostics_channel'
import { syncBuiltinESMExports } from 'node:module'
import type { Socket } from 'node:net'
import os from 'node:os'
import { vi } from 'vitest'

const STEP_MS = 50
/** Turns of the event loop after each step. A message on loopback takes one or two. */
const TURNS = 6

const { setTimeout: setRealTimeout } = globalThis
vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'] })
os.uptime = () => performance.now() / 1_000
syncBuiltinESMExports()

// The system holds small writes back for 40 ms of real time, which are seconds of this clock.
for (const channel of ['net.server.socket', 'net.client.socket'])
  subscribe(channel, message => (message as { socket: Socket }).socket.setNoDelay())

const waitsForDisk = (): boolean => process.getActiveResourcesInfo().some(name => name.startsWith('FSReq'))

/** Lets the time run. @returns a function that stops it */
export function runClock(): () => void {
  let isRunning = true
  const run = async (): Promise<void> => {
    while (isRunning) {
      vi.advanceTimersByTime(STEP_MS)
      for (let turn = 0; turn < TURNS; turn++) {
        await new Promise(resolve => setImmediate(resolve))
        while (waitsForDisk()) await new Promise(resolve => setRealTimeout(resolve))
      }
    }
  }
  void run()
  return () => {
    isRunning = false
  }
}
