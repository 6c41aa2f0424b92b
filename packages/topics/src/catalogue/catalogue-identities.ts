/**
 * The identities of the cluster and its revoked accounts, as the catalogue has them. Changed by committed commands only.
 *
 * Invariant: ids only increase, so the next one tells how many identities, or revocations, there have ever been.
 */
import { MillraceError } from '@millrace/record'
import type { RevokedAccount } from '../base/account-name.ts'
import type { IdentityInfo } from '../base/identity-info.ts'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import type { CatalogueCommand } from './catalogue-command.ts'
import type { CatalogueKey, CatalogueResult } from './catalogue-result.ts'

export interface CatalogueIdentityEntry {
  readonly info: IdentityInfo
  /** SHA-256 of the token in hexadecimal digits; '' for a signer, and for an identity that uses a certificate. */
  readonly tokenHash: string
}

export interface CatalogueRevocationEntry {
  /** Revocation ids are never reused. */
  readonly id: number
  readonly account: RevokedAccount
}

export interface IdentitiesContents {
  readonly identities: readonly CatalogueIdentityEntry[]
  readonly nextIdentity: number
  /** When the tracking of identity use began, in milliseconds since 1970. Absent until then. */
  readonly usesSinceMs?: number | undefined
  readonly revocations: readonly CatalogueRevocationEntry[]
  readonly nextRevocation: number
}

export class CatalogueIdentities {
  #nextId: number
  #nextRevocation: number
  #usesSinceMs: number | undefined
  readonly #byId = new Map<number, CatalogueIdentityEntry>()
  readonly #byName = new Map<string, IdentityInfo>()
  readonly #byTokenHash = new Map<string, IdentityInfo>()
  readonly #revocationsById = new Map<number, CatalogueRevocationEntry>()
  readonly #revocationsByName = new Map<string, CatalogueRevocationEntry>()
  readonly #onChange: (key: CatalogueKey) => void

  constructor(contents: IdentitiesContents | undefined, onChange: (key: CatalogueKey) => void) {
    this.#nextId = contents?.nextIdentity ?? 1
    this.#nextRevocation = contents?.nextRevocation ?? 1
    this.#usesSinceMs = contents?.usesSinceMs
    this.#onChange = onChange
    for (const entry of contents?.identities ?? []) this.#add(entry)
    for (const entry of contents?.revocations ?? []) this.#addRevocation(entry)
  }

  get nextId(): number {
    return this.#nextId
  }

  get nextRevocation(): number {
    return this.#nextRevocation
  }

  get usesSinceMs(): number | undefined {
    return this.#usesSinceMs
  }

  /** How many identities and revocations were ever added, plus how many were removed: rises with every change. */
  get changes(): number {
    const added = this.#nextId - 1 + (this.#nextRevocation - 1)
    return added + (added - this.#byId.size - this.#revocationsById.size)
  }

  get isEmpty(): boolean {
    return this.#byId.size === 0
  }

  get(id: number): CatalogueIdentityEntry | undefined {
    return this.#byId.get(id)
  }

  named(name: string): IdentityInfo | undefined {
    return this.#byName.get(name)
  }

  withTokenHash(tokenHash: string): IdentityInfo | undefined {
    return this.#byTokenHash.get(tokenHash)
  }

  entries(): IterableIterator<CatalogueIdentityEntry> {
    return this.#byId.values()
  }

  /** The identities, sorted by name. */
  list(): readonly IdentityInfo[] {
    return [...this.#byName.values()].sort(byName)
  }

  revocation(id: number): CatalogueRevocationEntry | undefined {
    return this.#revocationsById.get(id)
  }

  revocations(): IterableIterator<CatalogueRevocationEntry> {
    return this.#revocationsById.values()
  }

  revokedAccount(name: string): RevokedAccount | undefined {
    return this.#revocationsByName.get(name)?.account
  }

  /** The revoked accounts, sorted by name. */
  revokedAccounts(): readonly RevokedAccount[] {
    return Array.from(this.revocations(), ({ account }) => account).sort(byName)
  }

  /** @param createTimeMs timestamp of the entry with the command */
  create(command: CatalogueCommand & { type: 'createIdentity' }, createTimeMs: number): CatalogueResult {
    const { identity, tokenHash, onlyFirst } = command
    const { name } = identity
    if (onlyFirst && this.#nextId > 1)
      return refused(`identity ${name} cannot be the first one: the cluster has, or had, another one`)
    if (this.#byName.has(name)) return refused(`identity ${name} exists: revoke it first, or choose another name`)
    if (this.#byTokenHash.has(tokenHash)) return refused(`identity ${name}: its token is in use: make a new one`)
    if (this.#byId.size >= TOPIC_LIMITS.identitiesMax) {
      const limit = `the cluster has ${this.#byId.size} identities, the limit (identitiesMax)`
      return refused(`identity ${name}: ${limit}: revoke one first`)
    }
    const info = { ...identity, id: this.#nextId++, createTimeMs }
    this.#add({ info, tokenHash })
    this.#onChange({ type: 'counters' })
    this.#onChange({ type: 'identity', id: info.id })
    return { type: 'identity', identity: info }
  }

  revoke(name: string): CatalogueResult {
    const info = this.#byName.get(name)
    if (info === undefined) return refused(`there is no identity ${name}`)
    const { id } = info
    this.#byTokenHash.delete(this.#byId.get(id)!.tokenHash)
    this.#byName.delete(name)
    this.#byId.delete(id)
    this.#onChange({ type: 'identity', id })
    return { type: 'deleted' }
  }

  /** @param revokeTimeMs timestamp of the entry with the command; an account that is revoked already keeps its time */
  revokeAccount(name: string, revokeTimeMs: number): CatalogueResult {
    if (this.#revocationsByName.has(name)) return { type: 'noted' }
    const { size } = this.#revocationsById
    if (size >= TOPIC_LIMITS.revokedAccountsMax) {
      const limit = `the cluster has ${size} revoked accounts, the limit (revokedAccountsMax)`
      return refused(`account ${name} is not revoked: ${limit}: first readmit one that its provider has disabled`)
    }
    const id = this.#nextRevocation++
    this.#addRevocation({ id, account: { name, revokeTimeMs } })
    this.#onChange({ type: 'counters' })
    this.#onChange({ type: 'revocation', id })
    return { type: 'noted' }
  }

  readmitAccount(name: string): CatalogueResult {
    const entry = this.#revocationsByName.get(name)
    if (entry === undefined) return refused(`account ${name} is not revoked: millrace tokens list shows those that are`)
    this.#revocationsByName.delete(name)
    this.#revocationsById.delete(entry.id)
    this.#onChange({ type: 'revocation', id: entry.id })
    return { type: 'deleted' }
  }

  /** Filters `ids` to the existing identities with no recorded use on or after `day`. */
  unusedOn(day: number, ids: readonly number[]): readonly number[] {
    return ids.filter(id => {
      const entry = this.#byId.get(id)
      return entry !== undefined && (entry.info.lastUsedDay ?? -1) < day
    })
  }

  /** @param timeMs timestamp of the entry with the command */
  noteUses({ day, identities }: CatalogueCommand & { type: 'noteUses' }, timeMs: number): CatalogueResult {
    for (const id of this.unusedOn(day, identities)) {
      const { info, tokenHash } = this.#byId.get(id)!
      this.#add({ info: { ...info, lastUsedDay: day }, tokenHash })
      this.#onChange({ type: 'identity', id })
    }
    if (this.#usesSinceMs === undefined) {
      this.#usesSinceMs = timeMs
      this.#onChange({ type: 'counters' })
    }
    return { type: 'noted' }
  }

  #add(entry: CatalogueIdentityEntry): void {
    const { info, tokenHash } = entry
    this.#byId.set(info.id, entry)
    this.#byName.set(info.name, info)
    if (tokenHash !== '') this.#byTokenHash.set(tokenHash, info)
  }

  #addRevocation(entry: CatalogueRevocationEntry): void {
    this.#revocationsById.set(entry.id, entry)
    this.#revocationsByName.set(entry.account.name, entry)
  }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1
}

function refused(message: string): CatalogueResult {
  return { type: 'refused', error: new MillraceError('INVALID_ARGUMENT', message) }
}
