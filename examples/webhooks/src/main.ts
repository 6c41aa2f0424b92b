/** The service and its commands. An application would call {@link Webhooks} from its own routes instead. */
import { connect } from 'millrace'
import { type Outside, Webhooks } from './webhooks.ts'

const USAGE = 'usage: main.ts work | enable CUSTOMER/ENDPOINT URL OWNER | send CUSTOMER/ENDPOINT JSON | erase CUSTOMER'

const outside: Outside = {
  async post(url, event, id, signal) {
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'idempotency-key': id },
      body: JSON.stringify(event),
      redirect: 'manual',
      signal: AbortSignal.any([signal, AbortSignal.timeout(10_000)]),
    })
    await response.body?.cancel()
    if (!response.ok) throw new Error(`HTTP ${response.status}`)
  },
  // Send a mail here, with the id as its idempotency key.
  async tell({ owner, url, failure }) {
    process.stdout.write(`to ${owner}: ${url} is disabled: ${failure}\n`)
  },
}

await using client = connect(process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070', {
  token: () => process.env.MILLRACE_TOKEN,
  closeTimeoutMs: 25_000,
})
const webhooks = await Webhooks.open(client)
const [command, name, argument, owner] = process.argv.slice(2)
if (command === 'work') {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void client.close())
  await webhooks.work(outside, error => process.stderr.write(`${String(error)}\n`))
} else if (command === 'enable' && name && argument && owner) await webhooks.enable(name, { url: argument, owner })
else if (command === 'send' && name && argument) await webhooks.send(name, JSON.parse(argument))
else if (command === 'erase' && name) await webhooks.erase(name)
else {
  process.stderr.write(`${USAGE}\n`)
  process.exitCode = 2
}
