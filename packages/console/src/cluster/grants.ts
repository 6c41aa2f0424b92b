/** Parses, formats and inspects the permission grants of identities. */
import { nowMs } from '../base/time.ts'
import type { Answer } from '../base/wire.ts'

type Identity = Answer<'AccessService', 'listIdentities'>['identities'][number]
type Grant = Identity['grants'][number]

export function isLastAdministrator(
  name: string,
  identities: readonly Pick<Identity, 'name' | 'grants' | 'expireTime'>[],
): boolean {
  const administrators = identities.filter(
    ({ grants, expireTime }) =>
      (expireTime === undefined || Number(expireTime) > nowMs()) &&
      grants.some(({ permission }) => permission === 'PERMISSION_ADMINISTER'),
  )
  return administrators.length === 1 && administrators[0]!.name === name
}

/** Formats a grant in the syntax of `--allow`, such as `read:orders`. */
export function grantText({ permission, topics }: Grant): string {
  const name = permission.replace('PERMISSION_', '').toLowerCase()
  return topics === '' ? name : `${name}:${topics}`
}

export function words(text: string): string[] {
  return text.split(/[\s,]+/).filter(Boolean)
}

/** @returns undefined if there is no grant, or one is invalid */
export function parseGrants(text: string): Grant[] | undefined {
  const grants = words(text)
  const parsed = grants.flatMap(grant => {
    const [, name, topics = ''] =
      /^(append|read|consume|manage|erase|stream|monitor|backup|administer)(?::(\S+))?$/.exec(grant) ?? []
    return name === undefined ? [] : [{ permission: `PERMISSION_${name.toUpperCase()}`, topics }]
  })
  return parsed.length === grants.length && grants.length > 0 ? parsed : undefined
}
