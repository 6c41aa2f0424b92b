/** Compares the settings that a request names with those of a consumer group. */
import { create } from '@bufbuild/protobuf'
import { type GroupOptions, type GroupSettings as GroupSettingsMessage, GroupSettingsSchema } from '@millrace/proto'
import { differingSettings, groupTexts, namedGroupTexts, type SettingTexts, settingsDiffer } from '@millrace/record'
import { decideSettings, type SettingsDecision, type TopicInfo } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { keepsHistories, orderOf, settingTexts } from './group-message.ts'

/** Whether CreateGroup would store nothing and succeed, as far as this node knows. */
export function isUpToDate(
  context: BrokerContext,
  group: ConsumerGroupInfo,
  options: GroupOptions | undefined,
): boolean {
  if (group.kafkaUseMs !== undefined) return false
  const wanted = wantedBy(options)
  if (Object.keys(wanted).length === 0) return true
  const { order: _, ...changeable } = wanted
  const { named = {}, altered = [] } = group.history ?? {}
  const isRecorded = !keepsHistories(context) || differingSettings(changeable, named).length === 0
  return isRecorded && differingSettings(wanted, settingTexts(group)).every(name => altered.includes(name))
}

/** @throws MillraceError SETTINGS_DIFFER */
export function decide(
  { topic, group }: { readonly topic: TopicInfo; readonly group: ConsumerGroupInfo },
  options: GroupOptions | undefined,
  rights: { readonly isRemembered: boolean; readonly mayManage: boolean },
): SettingsDecision {
  const { order = group.order, ...wanted } = wantedBy(options)
  const comparison = { topic: topic.name, group: group.name, wanted, current: settingTexts(group) }
  if (order !== group.order)
    throw settingsDiffer({ ...comparison, wanted: { order } }, ['order'], 'the order of a group cannot change')
  return decideSettings({ ...comparison, ...rights, history: group.history, defaults: groupTexts({}) })
}

/** The order `key` is also what a request without an order has, so it counts only with `namesOrder`. */
export function wantedBy(options: GroupOptions | undefined): SettingTexts {
  if (options === undefined) return {}
  const namesOrder = options.namesOrder || options.order !== 0
  return namedGroupTexts({ ...options.settings, order: namesOrder ? orderOf(options.order) : undefined })
}

export function onlySettings(options: GroupOptions | undefined, names: readonly string[]): GroupSettingsMessage {
  const entries = Object.entries(options?.settings ?? {}).filter(([name]) => names.includes(name))
  return create(GroupSettingsSchema, Object.fromEntries(entries))
}
