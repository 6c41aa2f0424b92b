/** Maps the user-facing names of a consumer group's ordering modes to their enum values. */
import { ConsumerOrder } from './gen/millrace/v1alpha1/groups_pb.ts'

export const CONSUMER_ORDERS: Readonly<Record<'key' | 'none' | 'partition', ConsumerOrder>> = {
  key: ConsumerOrder.UNSPECIFIED,
  none: ConsumerOrder.NONE,
  partition: ConsumerOrder.PARTITION,
}

/** Returns an ordering mode's name, or undefined if only a newer version knows the mode. */
export function orderName(order: ConsumerOrder): keyof typeof CONSUMER_ORDERS | undefined {
  const names = Object.keys(CONSUMER_ORDERS) as (keyof typeof CONSUMER_ORDERS)[]
  return names.find(name => CONSUMER_ORDERS[name] === order)
}
