import { Controller, Inject, UseFilters } from '@nestjs/common'
import { Ctx, EventPattern, Payload } from '@nestjs/microservices'
import { lastValueFrom } from 'rxjs'
import { MillraceClient } from './millrace-client.ts'
import { MillraceFilter } from './millrace-filter.ts'
import type { MillraceContext } from './millrace-server.ts'

interface Order {
  readonly item: string
  readonly count: number
}

@Controller()
@UseFilters(MillraceFilter)
export class OrdersController {
  @Inject(MillraceClient)
  readonly events!: MillraceClient

  /** Announces a parcel for each order. Without `<string>`, the types of Nest allow no second parameter here. */
  @EventPattern<string>('orders')
  async pack(@Payload() { item, count }: Order, @Ctx() { delivery }: MillraceContext): Promise<void> {
    // Trying again would not help.
    if (count < 1) delivery.park(`${count} pieces`)
    else
      await lastValueFrom(
        this.events.emit('parcels', { key: delivery.record.key, value: { text: `${count} ${item}` } }),
      )
  }
}
