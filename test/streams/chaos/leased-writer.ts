/** Appends 0, 1, 2, … to a stream with a lease until it is killed, and sends each acknowledged number to its parent. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, json } from '@millrace/client'

const [topic = '', name = '', ...urls] = process.argv.slice(2)
process.once('disconnect', () => process.exit(1))
const stream = connect(urls, { appendTimeoutMs: 60_000 }).topic(topic, { value: json<number>() }).stream(name)
await stream.create({ leaseMs: 10_000 })
for (let number = 0; ; number++) {
  await stream.append(number)
  process.send!(number)
  await sleep(100)
}
