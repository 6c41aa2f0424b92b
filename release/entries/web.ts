/** `millrace/web`: the SDK for browsers. */
export * from '@millrace/client/web'
