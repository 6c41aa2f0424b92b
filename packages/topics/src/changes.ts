/** How topics, replicas and nodes change: the parts that the simulator runs. */
export { balancePlan, movedGroups } from './catalogue/balance-plan.ts'
export type { CatalogueCommand } from './catalogue/catalogue-command.ts'
export { CatalogueState } from './catalogue/catalogue-state.ts'
export { CHANGE_LEVEL, FeatureLevels } from './catalogue/feature-levels.ts'
export { desiredMembersByGroup, type ReplicaPlan, WantedReplicas } from './catalogue/wanted-replicas.ts'
export type { DesiredMembers } from './placement/desired-members.ts'
export { type NextChange, nextChange } from './replicas/next-member-change.ts'
