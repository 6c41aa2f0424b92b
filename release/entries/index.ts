/** `millrace`: the SDK for Node. */
export * from '@millrace/client'
