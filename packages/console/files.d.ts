/** A file of the console, as browsers get it. */
export interface ConsoleFile {
  readonly type: string
  readonly gzip: Uint8Array
}

export interface ConsoleFiles {
  readonly page: ConsoleFile
  /** The console's assets, by content-hashed file name. */
  readonly files: ReadonlyMap<string, ConsoleFile>
}

export declare function consoleFiles(): Promise<ConsoleFiles>
