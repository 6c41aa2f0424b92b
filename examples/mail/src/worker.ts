/** Sends mails through an HTTP API: `MAIL_API=http://127.0.0.1:8080 node src/worker.ts`. Start as many as you need. */
import type { GroupDelivery, ReceivedRecord } from 'millrace'
import { client, type Mail, mailer, mails } from './queue.ts'

const api = process.env.MAIL_API ?? 'http://127.0.0.1:8080'
const worker = mails.consume(mailer).run(send, {
  concurrency: 16,
  timeoutMs: 10_000,
  onFailure: (error, { record, attempt }) =>
    process.stderr.write(`${record.value.to}, attempt ${attempt}: ${String(error)}\n`),
})

/** A mail for which this throws is tried again. */
async function send({ value, partition, offset }: ReceivedRecord<Mail>, delivery: GroupDelivery<Mail>): Promise<void> {
  const response = await fetch(api, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': `${partition}-${offset}` },
    body: JSON.stringify(value),
    signal: delivery.signal,
  })
  const answer = `${response.status} ${await response.text()}`
  if (response.status === 422) delivery.park(answer)
  else if (!response.ok) throw new Error(answer)
}

// Waits for the mails that are being sent. Other workers get the rest.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void client.close())
await worker.finished
