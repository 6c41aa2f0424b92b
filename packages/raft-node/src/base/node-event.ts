/** One line of a node's operational log, such as a role change, a halt or a repair. */
export interface NodeEvent {
  readonly level: 'info' | 'warn' | 'error'
  readonly message: string
  readonly group?: number
  readonly details?: Readonly<Record<string, string | number | boolean>>
}
