/**
 * Sends each record of the topic `emails` to an HTTP service. Processes with the same group share the records.
 *
 *     MILLRACE_URL=http://127.0.0.1:7070 SERVICE_URL=http://127.0.0.1:8080 node src/main.ts
 */
import { connect, type GroupDelivery, json, type ReceivedRecord } from 'millrace'

interface Email {
  readonly to: string
  readonly text: string
}

/** Handlers must end well before STOP_MS, so that a stopped process can finish them. */
const REQUEST_MS = 10_000
/** Kubernetes kills a pod 30 s after SIGTERM, unless it has another `terminationGracePeriodSeconds`. */
const STOP_MS = 25_000

const serviceUrl = variable('SERVICE_URL')
const client = connect(variable('MILLRACE_URL'), {
  closeTimeoutMs: STOP_MS,
  token: () => process.env.MILLRACE_TOKEN,
})
let state = 'idle'
client.status$.subscribe(status => {
  // Each attempt to reconnect comes here.
  if (status.state === state) return
  state = status.state
  process.stderr.write(`${state}${'reason' in status ? `: ${status.reason}` : ''}\n`)
})

const emails = client.topic('emails', { value: json<Email>() })
const worker = emails.consume({ group: 'mailer' }).run(send, { concurrency: 16, timeoutMs: REQUEST_MS })

for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, async () => {
    // Waits for running handlers. Other workers get the rest.
    await client.close()
    process.exit()
  })
}

// Rejects if the topic or group was deleted, which ends the process with exit code 1.
await worker.finished

/** An error that is thrown here is a failure: the record comes again. */
async function send({ value }: ReceivedRecord<Email>, delivery: GroupDelivery<Email>): Promise<void> {
  const response = await fetch(serviceUrl, {
    method: 'POST',
    // Never falls for a key: a service that refuses a lower one is safe from workers that were cut off and go on.
    headers: { 'content-type': 'application/json', 'x-fence': String(delivery.fence) },
    body: JSON.stringify(value),
    signal: delivery.signal,
  })
  const answer = `${response.status} ${await response.text()}`
  // Trying again would not help: the record is kept aside, and its key goes on.
  if (response.status === 422) delivery.park(answer)
  else if (!response.ok) throw new Error(answer)
}

function variable(name: string): string {
  const value = process.env[name]
  if (value === undefined) throw new Error(`${name} is not set`)
  return value
}
