/**
 * Loaded in front of the chat's server with `--import`. While the file that `MODEL_GATE` names exists, the scripted model
 * counts slowly and withholds its last word, so a test can act during an answer however slow the machine is.
 */
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const LAST_WORD = 'Done.'
const POLL_MS = 20
const NUMBER_MS = 500

const gate = process.env.MODEL_GATE ?? ''
const from = ReadableStream.from.bind(ReadableStream)

async function* gated(parts: AsyncIterable<{ readonly delta?: string } | undefined>): AsyncGenerator<unknown> {
  for await (const part of parts) {
    while (part?.delta === LAST_WORD && existsSync(gate)) await sleep(POLL_MS)
    if (/^\d/.test(part?.delta ?? '') && existsSync(gate)) await sleep(NUMBER_MS)
    yield part
  }
}

// The model makes the stream of an answer with this function.
Object.assign(ReadableStream, { from: (parts: Parameters<typeof gated>[0]) => from(gated(parts)) })
