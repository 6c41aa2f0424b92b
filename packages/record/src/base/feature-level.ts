/**
 * The highest feature level that this version supports. A cluster's logs, states and snapshots contain only formats
 * that every version at the cluster's level can read. The level rises when all nodes support the next one.
 * docs/operate/upgrade.md lists what each level adds.
 */
export const FEATURE_LEVEL = 21

/** The feature level of the first release, whose formats every version can read. */
export const FIRST_FEATURE_LEVEL = 1
