/** A worker that fails each job whose number ends in 0. `MILLRACE_URL` names its cluster. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, text } from '@millrace/client'

connect(process.env.MILLRACE_URL!)
  .topic('charges', { value: text })
  .consume({ group: 'pay' })
  .run(
    async ({ value }) => {
      await sleep(10)
      if (value.endsWith('0')) throw new Error('declined')
    },
    { concurrency: 16, logFailures: false },
  )
