/** Names in the data folder of a node. */

/** Folder of the log store. */
export const LOG_FOLDER = 'log'
/** Folder of the snapshots, with a folder for each Raft group. */
export const SNAPSHOTS_FOLDER = 'snapshots'
