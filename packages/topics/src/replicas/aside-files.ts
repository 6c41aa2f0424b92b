/** The files of replicas that are being rebuilt. The node never reads them again; an operator may. */

export interface SetAside {
  readonly group: number
  /** The id of the unfit replica. */
  readonly replica: number
  /** Whether the files may hold acknowledged records that no other replica has, so that they outlast the rebuild. */
  readonly isForked: boolean
}

export interface AsideFolder extends SetAside {
  readonly path: string
}

export interface AsideFiles {
  /** The folders as of the last change or `refresh`. */
  readonly folders: readonly AsideFolder[]
  /** Notices folders that an operator has deleted. */
  refresh(): Promise<void>
  /** Durably preserves the files of a closed replica, which may then be dropped. */
  add(replica: SetAside): Promise<void>
  /** Lets a folder outlast the rebuild, like that of a fork. */
  keep(folder: AsideFolder): Promise<void>
  /** Deletes a folder durably. */
  remove(folder: AsideFolder): Promise<void>
}
