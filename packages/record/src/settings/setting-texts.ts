/** Settings of topics and consumer groups as text, in which they are compared, remembered and shown. */
import { definedOnly, fieldsIn, mapFields, type ValuesOf } from '../base/fields.ts'
import { GROUP_FIELDS } from '../base/group-fields.ts'
import { OMITTED_SETTINGS, TOPIC_FIELDS, type TopicSettings } from '../base/topic-fields.ts'

/** Values by the name of their setting. The catalogue stores these texts, so their form must not change. */
export type SettingTexts = Readonly<Record<string, string>>

export interface GroupValues extends ValuesOf<typeof GROUP_FIELDS> {
  /** An empty topic means no dead letters. */
  readonly deadLetters?: { readonly topic: string; readonly drop: boolean } | undefined
}

/** The text of a setting that is turned off. */
export const NO_SETTING = 'none'

/** The settings of a consumer group that a caller has named. */
export function namedGroupTexts(named: GroupValues): SettingTexts {
  const { deadLetters } = named
  return textsOf({ ...fieldsIn(GROUP_FIELDS, named), deadLetters: deadLetters && lettersText(deadLetters) })
}

/** All settings of a consumer group, with defaults for absent ones. */
export function groupTexts(group: GroupValues): SettingTexts {
  const defaults = mapFields(GROUP_FIELDS, name => GROUP_FIELDS[name].fallback)
  return { ...textsOf(defaults), deadLetters: NO_SETTING, ...namedGroupTexts(group) }
}

/** The settings of a topic that a caller has named. `retention: 'consumed'` stands for its limits of 0. */
export function namedTopicTexts(named: TopicSettings): SettingTexts {
  const limits = named.retention === 'consumed' && { retentionMs: undefined, retentionBytes: undefined }
  return textsOf({ ...fieldsIn(TOPIC_FIELDS, named), ...limits })
}

/** All settings of a topic. A topic that removes consumed records matches no limit of age or size, not even 0. */
export function topicTexts(settings: TopicSettings): SettingTexts {
  const { retention } = settings
  const limits = retention === 'consumed' && { retentionMs: retention, retentionBytes: retention }
  return textsOf({ retention: NO_SETTING, ...OMITTED_SETTINGS, ...settings, ...limits })
}

/** The names of the settings in `wanted` that have another value in `current`. */
export function differingSettings(wanted: SettingTexts, current: SettingTexts): readonly string[] {
  return Object.keys(wanted).filter(name => wanted[name] !== current[name])
}

/** Describes differences, as in `partitions 3, not 6`. */
export function differencesText(names: readonly string[], wanted: SettingTexts, current: SettingTexts): string {
  return names.map(name => differenceText(name, wanted[name], current[name])).join('; ')
}

function differenceText(name: string, wanted: string | undefined, current: string | undefined): string {
  // `topicTexts` gives these limits the text `consumed`, which is not a value that a user can set for them.
  const isLimit = name === 'retentionMs' || name === 'retentionBytes'
  if (isLimit && current === 'consumed') return `retention until records are consumed, not ${name} ${wanted}`
  return `${name} ${current}, not ${wanted}`
}

function lettersText({ topic, drop }: NonNullable<GroupValues['deadLetters']>): string {
  if (topic === '') return NO_SETTING
  return drop ? `to ${topic} with drop` : `to ${topic}`
}

function textsOf(values: object): SettingTexts {
  return Object.fromEntries(Object.entries(definedOnly(values)).map(([name, value]) => [name, String(value)]))
}
