/** A replica together with the hosts that do the leader's work for consumer groups, schedules, results and erasures. */

import type { GroupHandle } from '@millrace/raft-node'
import { ErasureHost, type ErasureHostOptions } from './erasure/erasure-host.ts'
import type { Partition } from './full-partition.ts'
import type { ConsumerGroups } from './groups/leader/consumer-groups.ts'
import type { PartitionGroups } from './groups/leader/partition-groups.ts'
import type { PartitionMachine } from './partition-machine.ts'
import { PartitionReplica, type PartitionReplicaOptions } from './partition-replica.ts'
import type { Results } from './results/leader/results.ts'
import type { ResultsHost } from './results/leader/results-host.ts'
import type { ScheduleHost } from './schedules/leader/schedule-host.ts'
import type { Schedules } from './schedules/leader/schedules.ts'

export interface HostedReplicaOptions extends PartitionReplicaOptions, ErasureHostOptions {
  readonly consumers: ConsumerGroups
  readonly schedules: Schedules
  readonly results: Results
}

export class HostedReplica extends PartitionReplica implements Partition {
  readonly groups: PartitionGroups
  readonly schedules: ScheduleHost
  readonly results: ResultsHost
  readonly erasures: ErasureHost

  constructor(
    topic: string,
    partition: number,
    machine: PartitionMachine,
    handle: GroupHandle,
    options: HostedReplicaOptions,
  ) {
    super(topic, partition, machine, handle, options)
    this.groups = options.consumers.open(this)
    this.schedules = options.schedules.open(this, this.groups)
    this.results = options.results.open(this, this.groups)
    this.erasures = new ErasureHost(this, options)
    this.staleTopicsRefusal = () => this.results.staleTopicsRefusal()
  }
}
