/**
 * Remembers who has set the settings of a topic or a consumer group, and decides what a program's named settings change.
 * Pure. The catalogue's leader decides, and its command carries the resulting history.
 *
 * A value that a program has changed takes effect. A program that names the same value as before has merely restarted, and
 * must not undo what an operator has set since.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  BELOW_NAMED_SETTINGS_LEVEL,
  differingSettings,
  type SettingsComparison,
  type SettingTexts,
  settingsDiffer,
} from '@millrace/record'

export interface SettingsHistory {
  /** The value that a program named last for each setting. */
  readonly named: SettingTexts
  /** The settings whose current values an operator has set. */
  readonly altered: readonly string[]
  /** Whether the topic or group is older than its history, so that an operator may have set any value but a default. */
  readonly isIncomplete: boolean
}

const UNKNOWN_HISTORY: SettingsHistory = { named: {}, altered: [], isIncomplete: true }

export function historyAtCreation(named: SettingTexts): SettingsHistory {
  return { named, altered: [], isIncomplete: false }
}

/** The history after an operator has changed the settings from `before` to `after`. */
export function alteredHistory(
  known: SettingsHistory | undefined,
  before: SettingTexts,
  after: SettingTexts,
): SettingsHistory {
  const history = known ?? UNKNOWN_HISTORY
  return { ...history, altered: [...new Set([...history.altered, ...differingSettings(after, before)])] }
}

export interface NamedSettings extends SettingsComparison {
  readonly history: SettingsHistory | undefined
  /** The values that the topic or group would have if nobody had ever named one. */
  readonly defaults: SettingTexts
  /** Whether the feature level allows storing a history. */
  readonly isRemembered: boolean
  /** Whether the caller may change what an operator has set. */
  readonly mayManage: boolean
}

export interface SettingsDecision {
  /** The settings that get the named values. */
  readonly changed: readonly string[]
  /** The settings that keep another value, which an operator may have set before there was a history. */
  readonly presumedAltered: readonly string[]
  /** The history to store. Undefined if there is nothing to store or change. */
  readonly history: SettingsHistory | undefined
}

/** @throws MillraceError SETTINGS_DIFFER */
export function decideSettings(request: NamedSettings): SettingsDecision {
  const { wanted, current, defaults } = request
  const differing = differingSettings(wanted, current)
  if (!request.isRemembered) {
    if (differing.length > 0) throw settingsDiffer(request, differing, BELOW_NAMED_SETTINGS_LEVEL)
    return { changed: [], presumedAltered: [], history: undefined }
  }
  const known = request.history ?? UNKNOWN_HISTORY
  const isAltered = (name: string): boolean => known.altered.includes(name)
  const isRestart = (name: string): boolean => isAltered(name) && known.named[name] === wanted[name]
  const mayBeRestart = (name: string): boolean =>
    known.isIncomplete && known.named[name] === undefined && (isAltered(name) || current[name] !== defaults[name])
  const presumedAltered = differing.filter(mayBeRestart)
  const changed = differing.filter(name => !isRestart(name) && !mayBeRestart(name))
  const forbidden = request.mayManage ? [] : changed.filter(isAltered)
  if (forbidden.length > 0)
    throw settingsDiffer(request, forbidden, 'an operator has set this, so a change needs the permission manage')
  const history = {
    ...known,
    named: { ...known.named, ...wanted },
    altered: [...new Set([...known.altered, ...presumedAltered])].filter(name => !changed.includes(name)),
  }
  const isSame = changed.length === 0 && isDeepStrictEqual(history, known)
  return { changed, presumedAltered, history: isSame ? undefined : history }
}
