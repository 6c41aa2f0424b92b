/** A worker that dies, without a word, of the record `deadly`. Its first argument is the address of the broker. */
import { connect, text } from '@millrace/client'

const jobs = connect(process.argv[2]!).topic('jobs', { value: text })
const isQuick = process.argv[3] === 'quick'
jobs.consume({ group: 'billing' }).run(
  ({ value }) => {
    if (value === 'deadly') process.kill(process.pid, 'SIGKILL')
    // The others are still being handled when it dies.
    return isQuick ? undefined : new Promise(resolve => setTimeout(resolve, 50))
  },
  { concurrency: 5 },
)
