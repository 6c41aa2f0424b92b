/** The mails to be sent, and how often each is tried. */
import { type Client, connect, json, type Topic } from 'millrace'

export interface Mail {
  readonly to: string
  readonly text: string
}

export const client: Client = connect(process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070', {
  token: () => process.env.MILLRACE_TOKEN,
  closeTimeoutMs: 25_000,
})
export const mails: Topic<Mail> = client.topic('mails', { value: json<Mail>() })
export const undelivered: Topic<Mail> = client.topic('undelivered', { value: json<Mail>() })
export const mailer = {
  group: 'mailer',
  order: 'none',
  attemptsMax: 5,
  backoffMinMs: 1_000,
  deadLetters: { topic: 'undelivered' },
} as const
