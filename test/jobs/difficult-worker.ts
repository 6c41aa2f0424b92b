/**
 * A member whose handler does what its job says: `block` keeps the event loop for a while, `exit` ends the process.
 * Its events are `start NAME`, `lost NAME` and `done NAME`.
 */
import { json } from '@millrace/client'
import { joinRun } from '../../packages/testkit/src/chaos/in-worker.ts'
import { TOPIC } from './jobs.ts'

export interface DifficultJob {
  readonly name: string
  readonly block?: number
  readonly exit?: boolean
}

export interface DifficultSettings {
  readonly group: string
}

const { settings, connect, record } = joinRun<DifficultSettings, string>()

connect()
  .topic(TOPIC, { value: json<DifficultJob>() })
  .consume({ group: settings.group })
  .run(
    async ({ value }, { signal }) => {
      record(`start ${value.name}`)
      signal.addEventListener('abort', () => record(`lost ${value.name}`))
      if (value.exit === true) process.exit(1)
      for (const end = performance.now() + (value.block ?? 0); performance.now() < end; );
      // Whatever has arrived meanwhile is heard.
      await new Promise(resolve => setTimeout(resolve, 1_000))
      if (!signal.aborted) record(`done ${value.name}`)
    },
    { concurrency: 32 },
  )
