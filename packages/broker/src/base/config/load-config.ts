/**
 * Builds the configuration of a node from one file, MILLRACE_* variables and flags; the later take precedence. An
 * unknown name and an invalid value are errors that name their source, and the setting that was probably meant.
 */

import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { mayBeSecret } from '@millrace/credentials'
import { checkOptions } from '@millrace/record'
import * as v from 'valibot'
import { parse as parseYaml } from 'yaml'
import { StartError } from '../support/start-error.ts'
import { describeOtherText, likelyEncoding } from '../text/likely-encoding.ts'
import { variableText } from '../text/plain-value.ts'
import { TextError } from '../text/text-error.ts'
import { toUtf8 } from '../text/utf8-input.ts'
import { serviceVariables } from './kubernetes-variables.ts'
import { nearestName } from './nearest-name.ts'
import type { NodeConfig } from './node-config.ts'
import { certificateOwner } from './node-tls.ts'
import { providerProblem } from './openid-settings.ts'
import { SETTINGS, type Setting } from './settings.ts'
import { checkTls } from './tls-rules.ts'

/** The sources of a node's settings. Flags override variables, and variables override the file. */
export interface ConfigSources {
  /** Path of a YAML or JSON file. Default: the variable MILLRACE_CONFIG, else no file. */
  readonly file?: string | undefined
  /** Environment variables. Default: none; pass `process.env` to read MILLRACE_* variables. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined
  /** Settings by dotted name: `{ 'listen.client': '127.0.0.1:0' }`. Undefined values are ignored. */
  readonly flags?: Readonly<Record<string, unknown>> | undefined
}

/** MILLRACE_* environment variables that are not node settings. */
const OTHER_VARIABLES: readonly string[] = [
  'MILLRACE_CONFIG',
  'MILLRACE_URL',
  'MILLRACE_URLS',
  'MILLRACE_CA',
  'MILLRACE_CERT',
  'MILLRACE_CERT_KEY',
  'MILLRACE_TOKEN',
  'MILLRACE_PROVIDER_CA',
  'MILLRACE_LOGIN_DIR',
]

interface Given {
  readonly value: unknown
  /** Origin of the value, for error messages: `millrace.yaml: listen.client`. */
  readonly where: string
}

/**
 * Reads and validates a node's settings, and applies their defaults.
 *
 * @throws StartError CONFIG_INVALID naming the setting, its source, its rule and the nearest valid name
 */
export function loadConfig(sources: ConfigSources = {}): NodeConfig {
  checkOptions('loadConfig()', sources, ['file', 'env', 'flags'])
  const given = new Map<string, Given>()
  const file = sources.file ?? sources.env?.MILLRACE_CONFIG
  if (file !== undefined) readFile(variableText(file), given)
  readVariables(sources.env ?? {}, given)
  for (const [name, value] of Object.entries(sources.flags ?? {})) {
    if (value !== undefined)
      put(given, name, typeof value === 'string' ? settingText(name, value) : value, `flag ${name}`)
  }
  return assemble(given)
}

function readFile(file: string, given: Map<string, Given>): void {
  let tree: unknown
  try {
    tree = parseYaml(readText(file))
  } catch (error) {
    const reason = error instanceof Error ? error.message.split('\n')[0] : String(error)
    // Omit the parser's error as cause: it quotes lines of the file, which may contain a private key.
    throw new StartError('CONFIG_INVALID', `cannot read the config file ${file}: ${reason}`)
  }
  if (tree === null || tree === undefined) return
  if (!isTree(tree)) throw new StartError('CONFIG_INVALID', `${file}: must be a map of settings`)
  flatten(tree, '', (name, value) => put(given, name, value, `${file}: ${name}`))
}

/** @throws TextError if the file is not UTF-8, because names in it would be silently misread */
function readText(file: string): string {
  const bytes = toUtf8(readFileSync(file))
  if (!isUtf8(bytes)) throw new TextError(`${describeOtherText(likelyEncoding(bytes))}; save it as UTF-8`)
  // YAML accepts a lone CR as a line break, but the parser does not.
  return Buffer.from(bytes).toString().replace(/\r\n?/g, '\n')
}

function readVariables(env: Readonly<Record<string, string | undefined>>, given: Map<string, Given>): void {
  const byVariable = new Map(SETTINGS.map(setting => [setting.variable, setting.name]))
  const ofServices = serviceVariables(env)
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith('MILLRACE_') || value === undefined || OTHER_VARIABLES.includes(variable)) continue
    const name = byVariable.get(variable)
    if (name === undefined && ofServices.has(variable)) continue
    if (name === undefined) throw unknownName('variable', variable, [...byVariable.keys()])
    put(given, name, settingText(name, value), variable)
  }
}

/** Strips the line ending and quotes that a script or env file left on the value of a flag or variable. */
function settingText(name: string, value: string): string {
  // Keep quotes and newlines in `dataDir` if a folder of exactly that name exists: an earlier version, which did not
  // strip them, may have created it.
  return name === 'dataDir' && existsSync(value) ? value : variableText(value)
}

function put(given: Map<string, Given>, name: string, value: unknown, where: string): void {
  const names = SETTINGS.map(setting => setting.name)
  if (!names.includes(name)) throw unknownName('setting', where, names, name)
  given.set(name, { value, where })
}

function unknownName(what: string, where: string, names: readonly string[], name = where): StartError {
  const whole = SETTINGS.find(setting =>
    name.startsWith(what === 'variable' ? `${setting.variable}_` : `${setting.name}.`),
  )
  if (whole?.kind === 'providers') {
    const form =
      what === 'variable' ? `${whole.variable} has all its parts, as JSON` : `write it as a part of ${whole.name}`
    return new StartError('CONFIG_INVALID', `unknown ${what} ${where}: ${form}`)
  }
  const nearest = nearestName(name, names) ?? nearestName(name.split('.').at(-1)!, names)
  const hint = nearest === undefined ? 'see docs/reference/settings.md' : `did you mean ${nearest}?`
  // Unindented lines of a pasted private key parse as setting names and must not be echoed.
  const shown = mayBeSecret(where) ? `${where.slice(0, where.indexOf(':') + 1)} (it is not shown)` : where
  return new StartError('CONFIG_INVALID', `unknown ${what} ${shown}: ${hint}`)
}

/** Calls `leaf` for every setting. A map whose own name is a setting is the value of that setting. */
function flatten(
  tree: Readonly<Record<string, unknown>>,
  prefix: string,
  leaf: (name: string, value: unknown) => void,
) {
  for (const [key, value] of Object.entries(tree)) {
    const name = prefix + key
    const isSetting = SETTINGS.some(setting => setting.name === name)
    const isSection = SETTINGS.some(setting => setting.name.startsWith(`${name}.`))
    if (isTree(value) && !isSetting && isSection) flatten(value, `${name}.`, leaf)
    else if (value === null && isSection) continue
    else leaf(name, value)
  }
}

function isTree(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function assemble(given: ReadonlyMap<string, Given>): NodeConfig {
  const config: Record<string, unknown> = {}
  for (const setting of SETTINGS) {
    const [section, name] = setting.name.split('.') as [string, string | undefined]
    const value = checkedValue(setting, given.get(setting.name))
    if (name === undefined) config[section] = value
    else {
      config[section] ??= {}
      ;(config[section] as Record<string, unknown>)[name] = value
    }
  }
  // config.test.ts checks that NodeConfig has exactly the names of the table of settings.
  const complete = config as unknown as NodeConfig
  checkTogether(complete)
  checkTls(complete, given.has('tls.mode'))
  return given.has('node') ? complete : { ...complete, node: certificateOwner(complete.tls)?.node ?? complete.node }
}

/** Validates constraints between pairs of settings. */
function checkTogether({ raft, auth }: NodeConfig): void {
  if (auth.openid.length > 0 && !auth.enabled)
    throw new StartError('CONFIG_INVALID', 'auth.openid has no effect without authentication: set auth.enabled')
  if (raft.electionTimeoutMinMs >= 2 * raft.heartbeatMs) return
  throw new StartError(
    'CONFIG_INVALID',
    `raft.electionTimeoutMinMs: ${raft.electionTimeoutMinMs} ms must be at least twice raft.heartbeatMs, ${raft.heartbeatMs} ms`,
  )
}

function checkedValue(setting: Setting, given: Given | undefined): unknown {
  if (given === undefined) return setting.fallback
  const result = v.safeParse(setting.schema, given.value)
  if (result.success) return result.output
  const issue = result.issues[0]
  if (setting.kind === 'providers')
    throw new StartError('CONFIG_INVALID', `${given.where}${providerProblem(issue, given.value)}`)
  const path = issue.path === undefined ? '' : ` at ${issue.path.map(item => String(item.key)).join('.')}`
  const isSecret = setting.name === 'tls.key' || mayBeSecret(JSON.stringify(given.value) ?? '')
  const found = isSecret ? 'the given value, which is not shown' : show(given.value)
  throw new StartError('CONFIG_INVALID', `${given.where}${path}: ${issue.message}, not ${found}`)
}

function show(value: unknown): string {
  const text = JSON.stringify(value) ?? String(value)
  return text.length > 80 ? `${text.slice(0, 77)}...` : text
}
