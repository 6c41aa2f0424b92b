/** Converts consumer groups to messages and back. */
import { create } from '@bufbuild/protobuf'
import {
  CONSUMER_ORDERS,
  type ConsumerGroup,
  ConsumerGroupSchema,
  ConsumerGroupSettingsSchema,
  type ConsumerOrder,
  type DeadLetters,
  type GroupSettings as GroupSettingsMessage,
  orderName,
} from '@millrace/proto'
import {
  checkField,
  defaultsOf,
  type Field,
  fieldsIn,
  GROUP_FIELDS,
  groupTexts,
  MillraceError,
  numbersOf,
  type SettingTexts,
} from '@millrace/record'
import { historyAtCreation, type SettingsHistory, type TopicInfo } from '@millrace/topics'
import type { ConsumerGroupInfo, GroupSettings, ConsumerOrder as Order } from '@millrace/topics/consumers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

const NUMBERS = numbersOf(GROUP_FIELDS)

/** Default settings of a consumer group. */
export const GROUP_DEFAULTS: GroupSettings = { ...defaultsOf(NUMBERS), isPaused: GROUP_FIELDS.paused.fallback }

export function orderOf(order: ConsumerOrder): Order {
  const name = orderName(order)
  if (name === undefined) throw new MillraceError('UNSUPPORTED', `order: ${order} is not known to this version`)
  return name
}

export function groupMessage(topic: TopicInfo, group: ConsumerGroupInfo): ConsumerGroup {
  return create(ConsumerGroupSchema, {
    topic: topic.name,
    group: group.name,
    id: BigInt(group.id),
    order: CONSUMER_ORDERS[group.order],
    settings: {
      ...fieldsIn(NUMBERS, group),
      paused: group.isPaused,
      passParked: group.passParked === true,
      deadLetters: group.deadLetters ?? {},
    },
  })
}

export function settingTexts(group: ConsumerGroupInfo): SettingTexts {
  return groupTexts({ ...group, paused: group.isPaused })
}

/** Whether the feature level allows storing who has set a consumer group's settings. */
export function keepsHistories({ topics }: BrokerContext): boolean {
  return topics.level.allows(ConsumerGroupSettingsSchema.field.history)
}

/** The field `history` of a new consumer group, if the feature level allows it. */
export function firstHistory(context: BrokerContext, named: SettingTexts): { readonly history?: SettingsHistory } {
  return keepsHistories(context) ? { history: historyAtCreation(named) } : {}
}

/** @throws MillraceError INVALID_ARGUMENT naming the setting */
export function changedSettings(
  order: Order,
  settings: GroupSettings,
  change: GroupSettingsMessage | undefined,
): GroupSettings {
  const named = fieldsIn(NUMBERS, change ?? {})
  // A consumer group's duration settings are not range-checked here: only the SDK and the HTTP routes reject a duration
  // of 0.
  for (const [name, value] of Object.entries(named)) {
    const field: Field = NUMBERS[name as keyof typeof NUMBERS]
    if (field.kind === 'number') checkField(name, field, value)
  }
  const changed = { ...fieldsIn(NUMBERS, settings), ...named }
  const { backoffMinMs, backoffMaxMs } = changed
  if (backoffMinMs > backoffMaxMs) {
    throw new MillraceError('INVALID_ARGUMENT', `backoffMinMs: ${backoffMinMs} is above backoffMaxMs, ${backoffMaxMs}`)
  }
  checkKeyLimits(order, changed)
  const deadLetters = change?.deadLetters === undefined ? settings.deadLetters : letterSettings(change.deadLetters)
  const passParked = change?.passParked ?? settings.passParked === true
  return { ...changed, isPaused: change?.paused ?? settings.isPaused, deadLetters, passParked }
}

function letterSettings({ topic, drop }: DeadLetters): GroupSettings['deadLetters'] {
  if (topic !== '') return { topic, drop }
  if (drop) throw new MillraceError('INVALID_ARGUMENT', 'deadLetters.drop: needs a topic')
  return undefined
}

function checkKeyLimits(order: Order, { keyConcurrency = 0, keyRatePerSecond = 0 }: Partial<GroupSettings>): void {
  if (keyConcurrency > 0 && order !== 'none') {
    const why = `with the order ${order}, records of one key are handled one at a time`
    throw new MillraceError('INVALID_ARGUMENT', `keyConcurrency: needs a group with the order none; ${why}`)
  }
  if (keyRatePerSecond > 0 && order === 'partition') {
    const why = 'with the order partition, a key that waits would hold up all others'
    throw new MillraceError('INVALID_ARGUMENT', `keyRatePerSecond: needs a group with the order key or none; ${why}`)
  }
}
