/**
 * Registers the first administrator. `init` creates and prints its token and stores the hash in the data folder. Once
 * the cluster runs, the hash is proposed to the catalogue, which accepts it only as the very first identity.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { AccessService, type CreateIdentityRequestSchema } from '@millrace/proto'
import { defaultsOf, IDENTITY_LIMITS } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { identityMessage, type NotesFile } from '@millrace/topics'
import { toMillraceError } from '../base/support/connect-error.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'

export const FIRST_IDENTITY = 'admin'

const RETRY_MS = 200

/** Resolves when the identity is in the catalogue, or there is none to add, or the node stops. */
export async function registerFirstIdentity(context: BrokerContext, notes: NotesFile): Promise<void> {
  const { log, stopping } = context
  const hash = (await notes.load())?.trim() ?? ''
  if (hash === '') return
  const request = firstIdentity(hash)
  for (let reported = ''; !stopping.aborted; await sleep(RETRY_MS, stopping)) {
    try {
      await context.call(AccessService.method.createIdentity, request)
      log.info({ identity: FIRST_IDENTITY }, 'the first administrator was added')
      return await notes.save('')
    } catch (reason) {
      const error = toMillraceError(reason)
      if (error.code === 'INVALID_ARGUMENT') {
        log.warn({ reason: error.message }, 'the token that init made was not registered')
        return await notes.save('')
      }
      // Keep retrying: a new cluster needs a few seconds to reach its feature level.
      if (error.message !== reported) log.info({ reason: error.message }, 'the first administrator cannot be added yet')
      reported = error.message
    }
  }
}

function firstIdentity(hash: string): MessageInitShape<typeof CreateIdentityRequestSchema> {
  const grants = [{ permission: 'administer', topics: '' }] as const
  const identity = identityMessage({
    name: FIRST_IDENTITY,
    grants,
    limits: defaultsOf(IDENTITY_LIMITS),
    usesCertificate: false,
  })
  return { identity, tokenHash: Buffer.from(hash, 'hex'), onlyFirst: true }
}
