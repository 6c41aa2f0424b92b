/** Implements `PeerRecovery` with the vote file and the mark file. */
import type { PeerRecovery, UnfitCause, WitnessNumbers } from '../contract/peer-recovery.ts'
import type { VoteChange } from '../files/vote-file.ts'
import { CERTAIN, ReplicaState, type VoteSlot } from '../files/vote-slot.ts'
import type { SegmentedGroupLog } from '../log/segmented-group-log.ts'
import type { StoreContext } from '../log/store-context.ts'
import { afterAnyLoss } from '../recovery/recovery-table.ts'

export class StoredPeerRecovery implements PeerRecovery {
  readonly #context: StoreContext
  readonly #logs: ReadonlyMap<number, SegmentedGroupLog>

  constructor(context: StoreContext, logs: ReadonlyMap<number, SegmentedGroupLog>) {
    this.#context = context
    this.#logs = logs
  }

  get witnesses(): WitnessNumbers {
    return this.#context.mark.witnesses
  }

  unfitCause(group: number): UnfitCause | undefined {
    const slot = this.#context.votes.slotOf(group)
    return slot?.state === ReplicaState.created ? slot.unfit : undefined
  }

  unfitGroups(): readonly number[] {
    return this.#replicas(isUnfit).map(({ group }) => group)
  }

  allow(): void {
    const { witnesses } = this.#context.mark
    witnesses.isActive = true
    witnesses.changed()
  }

  async startFolder(generation: number): Promise<void> {
    const { mark, faults } = this.#context
    mark.witnesses.startFolder(generation)
    await faults.unlessHalted(mark.writeBothCopies())
  }

  lastReplica(group: number): number {
    const slot = this.#context.votes.slotOf(group)
    return slot === undefined || slot.state === ReplicaState.intended ? 0 : slot.replicaId
  }

  hasOtherOrigin(group: number, origin: number): boolean {
    const stored = this.#context.votes.slotOf(group)?.origin ?? 0
    return stored !== 0 && origin !== 0 && stored !== origin
  }

  hasHad(group: number): boolean {
    return this.#context.votes.slotOf(group) !== undefined
  }

  async markUnfit(groups: readonly number[], cause: UnfitCause): Promise<void> {
    const { faults, journal } = this.#context
    const marked = new Set(groups)
    await this.#change(
      ({ group }) => marked.has(group),
      () => ({ unfit: cause }),
    )
    await faults.unlessHalted(Promise.all(groups.map(group => this.#logs.get(group)?.idle())))
    await faults.unlessHalted(journal.drain())
  }

  async acceptOlderFolder(): Promise<readonly number[]> {
    if (this.unfitGroups().length === 0) return []
    const { mark, faults } = this.#context
    mark.witnesses.accept()
    await faults.unlessHalted(mark.writeBothCopies())
    return await this.#change(isUnfit, ({ term }) => ({ ...afterAnyLoss(term), unfit: undefined }))
  }

  async startCluster(): Promise<void> {
    const { mark, faults } = this.#context
    mark.witnesses.forgetPeers()
    await faults.unlessHalted(mark.writeBothCopies())
    await this.#change(isUnfit, () => ({ unfit: undefined }))
  }

  caughtUp(): void {
    this.#context.mark.witnesses.caughtUp()
  }

  acceptLostWrites(): Promise<readonly number[]> {
    return this.#change(
      ({ isDoubt }) => isDoubt === true,
      () => CERTAIN,
    )
  }

  #replicas(matches: (slot: VoteSlot) => boolean): VoteSlot[] {
    return [...this.#context.votes.slots()].filter(slot => slot.state === ReplicaState.created && matches(slot))
  }

  /** @returns the Raft groups whose slots were changed */
  async #change(matches: (slot: VoteSlot) => boolean, change: (slot: VoteSlot) => VoteChange): Promise<number[]> {
    const { votes, faults } = this.#context
    const slots = this.#replicas(matches)
    await faults.unlessHalted(Promise.all(slots.map(slot => votes.write(slot.group, change(slot)))))
    return slots.map(({ group }) => group).sort((a, b) => a - b)
  }
}

function isUnfit({ unfit }: VoteSlot): boolean {
  return unfit !== undefined
}
