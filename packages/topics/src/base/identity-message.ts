/** Converts identities to and from their protobuf messages, as requests and the catalogue's log contain them. */
import { create } from '@bufbuild/protobuf'
import { type Identity, IdentitySchema, Permission, PermissionSchema } from '@millrace/proto'
import { IDENTITY_LIMITS, MillraceError, mapFields } from '@millrace/record'
import type { GrantedPermission, IdentityInfo, NewIdentity } from './identity-info.ts'

const PERMISSIONS: Readonly<Record<GrantedPermission, Permission>> = {
  append: Permission.APPEND,
  read: Permission.READ,
  consume: Permission.CONSUME,
  manage: Permission.MANAGE,
  erase: Permission.ERASE,
  stream: Permission.STREAM,
  monitor: Permission.MONITOR,
  backup: Permission.BACKUP,
  administer: Permission.ADMINISTER,
}
const PERMISSION_NAMES = new Map(
  Object.entries(PERMISSIONS).map(([name, permission]) => [permission, name as GrantedPermission]),
)

export const GRANTED_PERMISSIONS: readonly GrantedPermission[] = [...PERMISSION_NAMES.values()]

export function wirePermission(permission: GrantedPermission): Permission {
  return PERMISSIONS[permission]
}

/** Undefined if the permission is unknown to this version, or is one that calls require but that cannot be granted. */
export function grantedPermission(permission: Permission): GrantedPermission | undefined {
  return PERMISSION_NAMES.get(permission)
}

/** Requests and commands omit `createTimeMs`: the timestamp of the log entry is used. */
export function identityMessage(
  identity: NewIdentity & Partial<Pick<IdentityInfo, 'createTimeMs' | 'lastUsedDay'>>,
): Identity {
  const {
    name,
    grants,
    limits,
    usesCertificate,
    signerKey = '',
    createTimeMs = 0,
    expireTimeMs,
    lastUsedDay,
  } = identity
  return create(IdentitySchema, {
    name,
    grants: grants.map(({ permission, topics }) => ({ permission: wirePermission(permission), topics })),
    limits: { ...limits, bytesPerSecond: BigInt(limits.bytesPerSecond) },
    usesCertificate,
    signerKey: Buffer.from(signerKey, 'hex'),
    createTime: BigInt(createTimeMs),
    ...(expireTimeMs !== undefined && { expireTime: BigInt(expireTimeMs) }),
    ...(lastUsedDay !== undefined && { lastUsedDay }),
  })
}

/** @throws MillraceError INVALID_ARGUMENT when a permission cannot be granted */
export function newIdentityOf({ name, grants, limits, usesCertificate, signerKey, expireTime }: Identity): NewIdentity {
  return {
    name,
    grants: grants.map(({ permission, topics }) => {
      const granted = grantedPermission(permission)
      if (granted === 'stream') return { permission: granted, topics }
      // Strip a trailing `/*` (all consumer groups). The bare topic pattern means the same, and can be stored at any
      // feature level.
      if (granted !== undefined) return { permission: granted, topics: topics.replace(/\/\*$/, '') }
      const known = GRANTED_PERMISSIONS.join(', ')
      const what = PermissionSchema.value[permission]?.name ?? permission
      throw new MillraceError('INVALID_ARGUMENT', `${what} cannot be granted: must be one of ${known}`)
    }),
    limits: mapFields(IDENTITY_LIMITS, name => Number(limits?.[name] ?? 0)),
    usesCertificate,
    ...(signerKey.length > 0 && { signerKey: Buffer.from(signerKey).toString('hex') }),
    ...(expireTime !== undefined && { expireTimeMs: Number(expireTime) }),
  }
}
