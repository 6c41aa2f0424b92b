/** Sends one mail, and waits for the outcome: `node src/send.ts ann@example.com`. */
import { client, mailer, mails } from './queue.ts'

try {
  const job = await mails.append({ value: { to: process.argv[2]!, text: 'Your code is 4711' } })
  await client.groups.wait(mails.name, mailer.group, job, { timeoutMs: 30_000 })
  process.stdout.write('sent\n')
} catch (error) {
  process.stderr.write(`${String(error)}\n`)
  process.exitCode = 1
} finally {
  await client.close()
}
