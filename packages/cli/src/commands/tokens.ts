/** `millrace tokens`: manages a cluster's identities and their permissions. */
import { fromJson } from '@bufbuild/protobuf'
import { parseTime } from '@millrace/broker/text'
import { hashToken, newToken, signerKeyFrom } from '@millrace/credentials'
import { AccessService, type Identity, IdentityLimitsSchema, Permission, type RevokedAccount } from '@millrace/proto'
import { defaultsOf, IDENTITY_LIMITS, LIMIT_MEANINGS, mapFields } from '@millrace/record'
import { Command, Option } from 'commander'
import { ask, change } from '../cluster/node-api.ts'
import { addClusterOptions, clusterCommand, clusterOf, type JsonFlags, jsonOption } from '../options/common-options.ts'
import { addFieldOptions, namedFields } from '../options/field-options.ts'
import { grantText, parseGrant } from '../options/grants.ts'
import {
  namesAccount,
  parseAccountName,
  parseIdentityName,
  parseIdentityOrAccountName,
} from '../options/identity-name.ts'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatBytes, parseDuration } from '../terminal/quantities.ts'
import { left, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { printTokenCommand } from './sign-in/print-token.ts'
import { readSignerKey, withNewSignerKey } from './signer-files.ts'

const { createIdentity, listIdentities, readmitAccount, revokeIdentity } = AccessService.method

interface ListFlags extends JsonFlags {
  readonly revoked?: boolean
}

interface RevokeFlags extends JsonFlags {
  readonly force?: boolean
}

interface CreateFlags extends JsonFlags {
  readonly admin?: boolean
  readonly allow: readonly string[]
  readonly certificate?: boolean
  readonly signer?: string
  readonly newSigner?: string
  readonly expires?: Date
}

export function tokensCommand(terminal: Terminal): Command {
  return new Command('tokens')
    .description('manage identities, their tokens and permissions')
    .addCommand(createCommand(terminal))
    .addCommand(listCommand(terminal))
    .addCommand(printTokenCommand(terminal))
    .addCommand(revokeCommand(terminal))
    .addCommand(readmitCommand(terminal))
}

function createCommand(terminal: Terminal): Command {
  const command = new Command('create')
    .description('add an identity, and print its token')
    .argument('<NAME>', 'name of the identity', parseIdentityName)
    .addOption(
      new Option(
        '--allow <GRANT>',
        'append, read, consume, manage or erase with topics, as in append:orders, read:orders.* or, for one group, consume:orders/billing; stream with streams, as in stream:chats/* or stream:chats/user-7/*; monitor; or backup; repeatable',
      )
        .argParser((text: string, before: readonly string[]) => [...before, text])
        .default([], 'none'),
    )
    .option('--admin', 'allow everything')
    .option('--certificate', 'authenticate with a client certificate of this name instead of a token')
    .addOption(
      new Option(
        '--signer <FILE>',
        'create no token: the identity signs tokens for streams; the file has its public Ed25519 key, in PEM',
      ).conflicts(['admin', 'certificate']),
    )
    .addOption(
      new Option(
        '--new-signer <FILE>',
        'as --signer, with a new key pair: writes the private key to this file',
      ).conflicts(['admin', 'certificate', 'signer']),
    )
    .option('--expires <WHEN>', 'expiry of the identity: a time, or a duration such as 90d (default: never)', parseEnd)
    .addOption(jsonOption())
  addFieldOptions(command, IDENTITY_LIMITS, LIMIT_MEANINGS, true)
  return addClusterOptions(command).action((name: string, flags: CreateFlags) => createToken(terminal, name, flags))
}

async function createToken(terminal: Terminal, name: string, flags: CreateFlags): Promise<void> {
  const { allow, admin = false, certificate = false, signer, newSigner, expires, json = false } = flags
  const allowed = await Promise.all(allow.map(parseGrant))
  const grants = admin ? [{ permission: Permission.ADMINISTER, topics: '' }] : allowed
  const isSigner = signer !== undefined || newSigner !== undefined
  const example = isSigner ? "--allow 'stream:chats/*'" : '--allow read:orders, or --admin'
  if (grants.length === 0) throw new CliError(`${name} needs a permission, such as ${example}`, EXIT.usage)
  const limits = { ...defaultsOf(IDENTITY_LIMITS), ...namedFields(IDENTITY_LIMITS, flags) }
  const token = certificate || isSigner ? undefined : newToken()
  const identity = {
    name,
    grants,
    limits: fromJson(IdentityLimitsSchema, limits),
    usesCertificate: certificate,
    // Omit `expireTime` if unset, because an older node rejects unknown fields.
    ...(expires !== undefined && { expireTime: BigInt(expires.getTime()) }),
  }
  const create = (signerKey?: Uint8Array): Promise<unknown> =>
    change(clusterOf(flags), createIdentity, {
      identity: { ...identity, ...(signerKey !== undefined && { signerKey }) },
      ...(token !== undefined && { tokenHash: hashToken(token) }),
    })
  if (newSigner !== undefined) await withNewSignerKey(newSigner, create)
  else await create(signer === undefined ? undefined : readSignerKey(signer))
  const texts = grants.map(grantText)
  const end = expires?.toISOString()
  if (json)
    return terminal.print(
      JSON.stringify({ name, grants: texts, limits, ...(end && { expireTime: end }), token: token ?? null }),
    )
  terminal.note(`${name} is created: ${texts.join(', ')}${end === undefined ? '' : `; it ends at ${end}`}`)
  if (newSigner !== undefined) terminal.note(`${newSigner} has its private key: keep it like a password`)
  if (isSigner)
    terminal.note(`the private key signs tokens: signStreamToken({ key, signer: '${name}', topic, prefix, allow })`)
  else if (token === undefined)
    terminal.note(`it authenticates with a client certificate: millrace certs create-client ${name}`)
  else printToken(terminal, `the token of ${name}`, token)
}

/** Prints only the token on stdout, so that a script can capture it. */
export function printToken(terminal: Terminal, what: string, token: string): void {
  terminal.note(`${what}, for --token and MILLRACE_TOKEN, is shown only now: keep it like a password`)
  terminal.print(token)
}

function listCommand(terminal: Terminal): Command {
  const command = clusterCommand('list', 'list all identities with their permissions, and revoked accounts')
  command.option('--revoked', 'only the revoked accounts; without it, --json has only the identities')
  return command.action(async (flags: ListFlags) => {
    const { identities, usesSinceTime, revokedAccounts } = await ask(clusterOf(flags), listIdentities, {})
    if (flags.revoked === true) return printRevoked(terminal, revokedAccounts, flags)
    const json = (identity: Identity): object => identityJson(identity, usesSinceTime)
    if (flags.json === true) return terminal.print(JSON.stringify(identities.map(json)))
    if (identities.length === 0) terminal.note('no identities yet; millrace tokens create NAME --admin makes one')
    else for (const line of identityTable(identities, usesSinceTime, new Date())) terminal.print(line)
    if (revokedAccounts.length === 0) return
    terminal.print('')
    printRevoked(terminal, revokedAccounts, flags)
  })
}

function printRevoked(terminal: Terminal, accounts: readonly RevokedAccount[], { json = false }: JsonFlags): void {
  const shown = accounts.map(({ name, revokeTime }) => ({
    name,
    revokeTime: new Date(Number(revokeTime)).toISOString(),
  }))
  const rows = shown.map(({ name, revokeTime }) => [name, revokeTime])
  if (json) terminal.print(JSON.stringify(shown))
  else if (rows.length === 0) terminal.note('no account is revoked')
  else for (const line of tableLines(left('revoked account', 'since'), rows)) terminal.print(line)
}

function revokeCommand(terminal: Terminal): Command {
  const command = new Command('revoke')
    .description(
      'remove an identity, which invalidates its token, certificate or signed tokens, even on open connections; or lock an account out until it is readmitted',
    )
    .argument(
      '<NAME>',
      'name of the identity, or ISSUER#SUB of an account, where SUB is the claim sub and not a user name',
      parseIdentityOrAccountName,
    )
    .option('--force', 'allow revoking the last administrator')
    .addOption(jsonOption())
  return addClusterOptions(command).action(async (name: string, flags: RevokeFlags) => {
    const target = clusterOf(flags)
    if (flags.force !== true && isLastAdministrator(name, (await ask(target, listIdentities, {})).identities)) {
      const remedy = 'make another one first with millrace tokens create NAME --admin, or use --force'
      throw new CliError(`${name} is the last administrator: ${remedy}`, EXIT.usage)
    }
    await change(target, revokeIdentity, { name })
    if (flags.json === true) terminal.print(JSON.stringify({ revoked: name }))
    else terminal.note(`${name} is revoked`)
    if (!namesAccount(name)) return
    await ask(target, listIdentities, {}).then(
      ({ revokedAccounts }) => checkRevoked(terminal, name, revokedAccounts),
      // The revocation has succeeded; only the check for a mistyped account name failed, for example because users
      // revoked their own account.
      (error: unknown) => terminal.note(`the name cannot be checked: ${describeError(error)}`),
    )
  })
}

/**
 * Warns if a revoked account's `sub` looks wrong; the cluster has no account list to validate it against.
 * @throws CliError if it is a user name
 */
function checkRevoked(terminal: Terminal, name: string, revoked: readonly RevokedAccount[]): void {
  const { isSeen = false, likelyMeant = '' } = revoked.find(account => account.name === name) ?? {}
  if (likelyMeant !== '' && !revoked.some(account => account.name === likelyMeant))
    throw new CliError(
      `that probably locks nobody out: the part after # is the user name of ${likelyMeant}, which is not revoked`,
    )
  if (!isSeen)
    terminal.note(
      'this node has not seen it lately: the part after # must be the claim sub, as in "who" of the audit log, and not a user name',
    )
  terminal.note('after millrace tokens readmit, its unexpired tokens are valid again')
}

function readmitCommand(terminal: Terminal): Command {
  return clusterCommand('readmit', 'readmit a revoked account; its unexpired tokens become valid again')
    .argument('<NAME>', 'ISSUER#SUB of the account', parseAccountName)
    .action(async (name: string, flags: JsonFlags) => {
      await change(clusterOf(flags), readmitAccount, { name })
      if (flags.json === true) terminal.print(JSON.stringify({ readmitted: name }))
      else terminal.note(`${name} is readmitted: its unexpired tokens are valid again, including earlier ones`)
    })
}

function isLastAdministrator(name: string, identities: readonly Identity[]): boolean {
  const administrators = identities.filter(
    identity =>
      !isOver(identity, new Date()) && identity.grants.some(({ permission }) => permission === Permission.ADMINISTER),
  )
  return administrators.length === 1 && administrators[0]?.name === name
}

function identityTable(identities: readonly Identity[], usesSinceTime: bigint | undefined, now: Date): string[] {
  const columns = left('name', 'with', 'created', 'ends', 'last used', 'may', 'limits')
  const rows = identities.map(identity => {
    const { name, grants, limits, createTime, expireTime } = identity
    const end = expireTime === undefined ? 'never' : dateOf(expireTime)
    return [
      name,
      knownBy(identity),
      dateOf(createTime),
      isOver(identity, now) ? `${end}, over` : end,
      lastUseText(identity, usesSinceTime),
      grants.map(grantText).join(' '),
      limitTexts(limits).join(', '),
    ]
  })
  return tableLines(columns, rows)
}

function knownBy({ usesCertificate, signerKey }: Identity): string {
  if (signerKey.length > 0) return 'signed tokens'
  return usesCertificate ? 'certificate' : 'token'
}

function isOver({ expireTime }: Identity, now: Date): boolean {
  return expireTime !== undefined && Number(expireTime) <= now.getTime()
}

/** Formats a timestamp as a UTC date. */
function dateOf(timeMs: bigint | number): string {
  return new Date(Number(timeMs)).toISOString().slice(0, 10)
}

const DAY_MS = 86_400_000

/** Formats an identity's last use. Says "never" only if usage has been tracked since the identity was created. */
function lastUseText({ lastUsedDay, createTime }: Identity, usesSinceTime: bigint | undefined): string {
  if (lastUsedDay !== undefined) return dateOf(lastUsedDay * DAY_MS)
  if (usesSinceTime === undefined) return 'not known'
  if (createTime >= usesSinceTime) return 'never'
  return `not since ${new Date(Number(usesSinceTime)).toISOString().slice(0, 16)}Z`
}

/** Formats an identity's limits, such as `1.0 MiB/s` or `3 reads`. */
function limitTexts(limits: Identity['limits']): string[] {
  return Object.entries(limitsIn(limits)).flatMap(([name, limit]) => {
    if (limit === 0) return []
    return name === 'bytesPerSecond' ? `${formatBytes(limit)}/s` : `${limit} ${name.replace('PerSecond', '/s')}`
  })
}

function limitsIn(limits: Identity['limits']): Readonly<Record<keyof typeof IDENTITY_LIMITS, number>> {
  return mapFields(IDENTITY_LIMITS, name => Number(limits?.[name] ?? 0))
}

/**
 * The JSON form of an identity. A limit of 0 means unlimited. `lastUsed` is a date, or null if the identity was not
 * used since `usesKnownSince`; if that is null too, usage is unknown. Only signers have `signerKey`, their public key
 * in PEM.
 */
function identityJson(identity: Identity, usesSinceTime: bigint | undefined): object {
  const { name, grants, limits, usesCertificate, signerKey, createTime, expireTime, lastUsedDay } = identity
  return {
    name,
    grants: grants.map(grantText),
    limits: limitsIn(limits),
    usesCertificate,
    ...(signerKey.length > 0 && { signerKey: signerKeyFrom(signerKey).export({ type: 'spki', format: 'pem' }) }),
    createTime: new Date(Number(createTime)).toISOString(),
    expireTime: expireTime === undefined ? null : new Date(Number(expireTime)).toISOString(),
    lastUsed: lastUsedDay === undefined ? null : dateOf(lastUsedDay * DAY_MS),
    usesKnownSince: usesSinceTime === undefined ? null : new Date(Number(usesSinceTime)).toISOString(),
  }
}

/** Parses `--expires`: an absolute time, or a duration from now. */
function parseEnd(text: string): Date {
  const now = new Date()
  const isDuration = /^\d+(\.\d+)?[a-z]+$/i.test(text)
  const endMs = isDuration ? now.getTime() + parseDuration(text) : parseTime(text)
  const end = new Date(endMs ?? Number.NaN)
  if (Number.isNaN(end.getTime()))
    throw new CliError(
      `--expires: "${text}" is neither a time such as 2026-11-21T08:00:00Z nor a duration such as 90d`,
      EXIT.usage,
    )
  if (end > now) return end
  throw new CliError(`--expires: ${end.toISOString()} is in the past`, EXIT.usage)
}
