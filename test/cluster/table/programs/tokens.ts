/**
 * A shop appends with a token that allows nothing else. Guests are created, use their token at once at another node, and every
 * second one is revoked. A token that was revoked at the start does not count at the end.
 */
import { MillraceError } from '@millrace/client'
import { type Finding, finding, type Span, since } from '../base/findings.ts'
import { createIdentity, listIdentities, revokeIdentity, tokenOf } from '../base/identities.ts'
import type { Feature } from '../base/program.ts'
import { named, topicOf } from '../base/records.ts'
import { NODES, type Request, until } from '../base/stage.ts'
import { runsEarlierVersion } from '../events/upgrade.ts'

const TOPIC = 'guarded'

export const tokens: Feature = async program => {
  const { stage } = program
  await program.createTopic(TOPIC)
  for (const name of ['shop', 'former']) await createIdentity(stage, 1, name, TOPIC)
  await revokeIdentity(stage, 1, 'former')

  /** @throws unless the node has decided */
  async function counts(name: string, node: number, request: Request = {}, route: string = ''): Promise<boolean> {
    try {
      await stage.http(node, `/v1/topics/${TOPIC}${route}`, { ...request, token: tokenOf(name) })
      return true
    } catch (error) {
      if (error instanceof MillraceError && ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(error.code)) return false
      throw error
    }
  }

  const shop = topicOf(stage.connect({ token: tokenOf('shop') }), TOPIC)
  program.repeat('appends of the shop', number => {
    const value = named(`sale-${number}`)
    return program.append(value.name, () => shop.append({ key: value.name, value }))
  })

  program.repeatUnretried('refusals', async (_, node, signal) => {
    if (await counts('shop', node, { signal }, '/records?max=1'))
      program.findings.push(finding('wrong', `node ${node} lets the shop read`))
  })

  /** Those whose last call was answered. */
  const guests = new Map<string, Span & { readonly exists: boolean }>()
  program.repeatUnretried('guests', async (number, node, signal) => {
    const [name, fromMs] = [`guest-${number}`, Date.now()]
    await createIdentity(stage, node, name, TOPIC, { signal })
    const next = (node % NODES.length) + 1
    // The earlier version refuses a new token for good while the catalogue has no leader.
    if (!runsEarlierVersion(stage.cluster, next) && !(await counts(name, next, { signal }).catch(() => true)))
      program.findings.push(finding('UNAUTHENTICATED', `node ${next} refuses the new token of ${name}`, since(fromMs)))
    if (number % 2 === 1) await revokeIdentity(stage, node, name, { signal })
    guests.set(name, { exists: number % 2 === 0, ...since(fromMs) })
  })

  return async () => {
    const { findings } = await program.compare(TOPIC)
    const listed = new Set(await until('the identities', () => listIdentities(stage, stage.victim.node)))
    const undone = [...guests].flatMap(([name, guest]): Finding[] =>
      listed.has(name) === guest.exists ? [] : [finding('lost', `the last change of ${name} is undone`, guest)],
    )
    // Only here, since nodes delay their answers to wrong tokens.
    for (const node of NODES) {
      const [isAccepted] = await until('an answer', async () => [await counts('former', node)])
      if (isAccepted) findings.push(finding('wrong', `node ${node} accepts a revoked token`))
    }
    return [...findings, ...undone]
  }
}
