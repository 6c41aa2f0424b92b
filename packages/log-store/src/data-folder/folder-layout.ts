/** Names of the subfolders of a node's data folder. */

export const LOG_FOLDER = 'log'
/** Folder of the snapshots, with a folder for each Raft group. */
export const SNAPSHOTS_FOLDER = 'snapshots'
