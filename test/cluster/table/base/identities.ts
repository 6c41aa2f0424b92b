/** Creates and revokes identities with single requests. The command would need a process for each. */
import { createHash } from 'node:crypto'
import type { Request, Stage } from './stage.ts'

const SERVICE = '/millrace.v1alpha1.AccessService'

export function tokenOf(name: string): string {
  return `millrace_${createHash('sha256').update(name).digest('base64url')}`
}

/** The identity may append to one topic, and do nothing else. */
export async function createIdentity(
  stage: Stage,
  node: number,
  name: string,
  topic: string,
  request: Request = {},
): Promise<void> {
  const identity = { name, grants: [{ permission: 'PERMISSION_APPEND', topics: topic }] }
  const tokenHash = createHash('sha256').update(tokenOf(name)).digest('base64')
  await stage.http(node, `${SERVICE}/CreateIdentity`, { ...request, json: { identity, tokenHash } })
}

export async function revokeIdentity(stage: Stage, node: number, name: string, request: Request = {}): Promise<void> {
  await stage.http(node, `${SERVICE}/RevokeIdentity`, { ...request, json: { name } })
}

export async function listIdentities(stage: Stage, node: number): Promise<string[]> {
  const [answer] = await stage.http<{ identities: { name: string }[] }>(node, `${SERVICE}/ListIdentities`, { json: {} })
  return answer!.identities.map(({ name }) => name)
}
