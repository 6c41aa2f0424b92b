/**
 * Loaded in front of the chat's server with `--import`. While the file that `MODEL_GATE` names exists, the scripted model
 * counts slowly and withholds its last word, so a test can act during an answer however slow the machine is.
 */
import { existsSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'

const LAST_WORD = 'Done.'
const POLL_MS = 20
const NUMBER_MS = 500

const gate = process.env.MODEL_GATE ?? ''
const sleep = timers.setTimeout

async function gated(ms: number, part?: { readonly delta?: string }, options?: object): Promise<unknown> {
  while (part?.delta === LAST_WORD && existsSync(gate)) await sleep(POLL_MS, undefined, options)
  return await sleep(/^\d/.test(part?.delta ?? '') && existsSync(gate) ? NUMBER_MS : ms, part, options)
}

// The model passes each part of an answer through this function.
Object.assign(timers, { setTimeout: gated })
syncBuiltinESMExports()
