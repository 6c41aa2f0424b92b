/** `millrace/opentelemetry`: traces of appends and handlers. */
export * from '@millrace/client/opentelemetry'
