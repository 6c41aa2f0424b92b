/** Sends mails through an HTTP API: `MAIL_API=http://127.0.0.1:8080 node src/worker.ts`. Start as many as you need. */
import type { GroupDelivery, ReceivedRecord } from 'millrace'
import { client, type Mail, mailer, mails, undelivered } from './queue.ts'

const POSTMASTER = 'postmaster@example.com'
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

// Each mail that is given up gets one letter, even if its workers died. Ending the letter and adding the notice is one step.
const notifier = undelivered.consume({ group: 'notifier' }).run(({ value, failure }, delivery) => {
  const notice = { to: POSTMASTER, text: `A mail to ${value.to} was not sent: ${failure?.error}` }
  return delivery.ack({ append: value.to === POSTMASTER ? [] : [mails.record({ value: notice })] })
})

// Waits for the mails that are being sent. Other workers get the rest.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void client.close())
await Promise.all([worker.finished, notifier.finished])
