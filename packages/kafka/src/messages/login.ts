/** Schemas of Kafka's SASL authentication APIs. */
import { api, bytes, errorCode, int64, list, text, textOrNull } from './fields.ts'

const saslHandshake = api({
  key: 17,
  name: 'SaslHandshake',
  versions: [0, 1],
  flexibleSince: Number.POSITIVE_INFINITY,
  request: { mechanism: text() },
  answer: { errorCode: errorCode(), mechanisms: list(text()) },
})

const saslAuthenticate = api({
  key: 36,
  name: 'SaslAuthenticate',
  versions: [0, 2],
  flexibleSince: 2,
  request: { authBytes: bytes() },
  answer: {
    errorCode: errorCode(),
    errorMessage: textOrNull(),
    authBytes: bytes(),
    sessionLifetimeMs: int64({ since: 1 }),
  },
})

export const LOGIN = { saslHandshake, saslAuthenticate } as const
